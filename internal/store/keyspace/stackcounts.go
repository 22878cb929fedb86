package keyspace

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// JobCounts counts how the leases of a stack have ended. The counts are a row beside the List, so
// a stack without workers pays nothing for them, and an ack need not change the list.
type JobCounts struct{ Done, Failed uint64 }

// countsBytes is the size of a row of JobCounts. It is fixed, so the data grows only when a stack's
// row is created.
const countsBytes = 16

func splitCounts(row []byte) JobCounts {
	return JobCounts{binary.BigEndian.Uint64(row), binary.BigEndian.Uint64(row[8:])}
}

// JobCounts returns the counts of a stack.
func (k *Keyspace) JobCounts(stack string) JobCounts {
	if k.stacks.counts.Len() > 0 {
		if row, found := k.stacks.counts.Get(stack); found {
			return splitCounts(row)
		}
	}
	return JobCounts{}
}

// StacksWithJobCounts returns the names of the stacks on which a lease has ended, in order, and at
// most limit of them.
func (k *Keyspace) StacksWithJobCounts(limit int) (names []string) {
	for name := range k.stacks.counts.All() {
		if len(names) == limit {
			break
		}
		names = append(names, string(name))
	}
	return names
}

func (e *Editor) addCounts(stack string, n JobCounts) {
	if e.Rules.JobCounts {
		old := e.JobCounts(stack)
		e.stacks.replaceCounts(stack, old, JobCounts{old.Done + n.Done, old.Failed + n.Failed})
	}
}

// replaceCounts changes the row of a stack. Counts of zero have no row.
func (c *stacks) replaceCounts(stack string, from, to JobCounts) {
	if from == to {
		return
	}
	c.sumCounts(stack, from, -1)
	c.sumCounts(stack, to, 1)
	if to == (JobCounts{}) {
		c.counts.Delete(stack)
		return
	}
	row := binary.BigEndian.AppendUint64(make([]byte, 0, countsBytes), to.Done)
	c.counts.Set(stack, binary.BigEndian.AppendUint64(row, to.Failed))
}

// sumCounts adds a row of counts to the sums if times is 1, and subtracts it if times is -1. The
// row counts only as overhead and adds nothing to Editor.Cost, so that it never makes an ack or a
// nack fail.
func (c *stacks) sumCounts(stack string, n JobCounts, times int) {
	if n == (JobCounts{}) {
		return
	}
	bytes := uint64(times * (len(stack) + countsBytes + rowBytes))
	c.bytes += bytes
	c.overhead += bytes
	seed := statemachine.HashString(c.counts.seed, stack)
	c.hash += uint64(times) * statemachine.Mix(statemachine.Mix(seed, n.Done), n.Failed)
}

func writeCounts(k *Keyspace, w *codec.Writer, _ byte) { k.stacks.counts.write(w, countsRow) }

func readCounts(e *Editor, r *codec.Reader, stack string, _ byte) {
	row := r.Bytes()
	if _, found := e.stacks.byName.Get(stack); !found || len(row) != countsBytes {
		r.Fail(errContradiction)
		return
	}
	e.stacks.replaceCounts(stack, JobCounts{}, splitCounts(row))
}
