package faults

import (
	"flag"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var freezes = flag.Int("freezes", 5, "SIGSTOPs of the leader in TestFreeze")

// TestFreeze: the leader is paused again and again, each time for half an election timeout up to
// twenty of them. Reads from all nodes are linearizable, and a client that goes from node to node
// never sees an older state than before.
//
// It runs alone, because its election timeout is short.
func TestFreeze(t *testing.T) {
	const election = 150 * time.Millisecond
	c := proc.Start(t, proc.Options{Nodes: 3, Flags: append([]string{
		"--election", election.String(), "--heartbeat", "30ms",
	}, e2e.ShortLogFlags...)})
	b := newBook(t, c)
	b.patience = 4 * election // a client that waits for a paused node for long checks little
	const readers, writers, pause = 6, 3, 15 * time.Millisecond
	for i := range readers {
		b.reader(i, from1(3), pause)
	}
	for i := range writers {
		b.writer(t, readers+i, from1(3), pause)
	}
	terms := map[uint64]bool{}
	frozen := time.Duration(0)
	for range *freezes {
		leader := c.WaitLeader()
		if s, ok := e2e.StatusOf(leader.URL()); ok {
			terms[s.Term] = true
		}
		// Half of the pauses are shorter than about three timeouts, and half are longer.
		d := time.Duration(float64(election) * 0.5 * math.Pow(40, rand.Float64()))
		leader.Pause()
		time.Sleep(d)
		leader.Resume()
		frozen += d
	}
	c.WaitReady()
	poll.Eventually(t, "each node answers a read", func() bool { return len(b.reads()) == 3 })
	b.stop.Store(true)
	b.wait.Wait()
	e2e.WaitEqual(t, c.URLs())
	r := b.judge(t)
	t.Logf("%d stops of %v in all, %d terms led; %d requests, %v reads by node, %d stacks, the "+
		"longest of %d operations, %d open; judged in %v", *freezes, frozen.Round(time.Millisecond),
		len(terms), r.Ops, b.reads(), r.Stacks, r.Longest, r.Open, r.Took.Round(time.Millisecond))
}

// reads counts the reads that were answered, by node.
func (b *book) reads() map[int]int {
	b.mu.Lock()
	defer b.mu.Unlock()
	reads := map[int]int{}
	for _, op := range b.ops {
		if op.Outcome == history.Applied && op.Op != history.Push && op.Op != history.Pop {
			reads[op.Node]++
		}
	}
	return reads
}
