package keyspace

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// Four indexes find the jobs with a unique name: among a list's waiting items, its parked jobs and
// its delayed items, and among all leases. An index is changed only by the functions that add a job
// to the sums or subtract it. Every way out of a stack passes through them, so a name cannot stay
// behind in an index. The indexes are neither stored nor hashed: a restore rebuilds them.
//
// A key has the name, the job's ID and the job's location, so a name can have several jobs, and the
// oldest comes first.

const (
	nameBytes      = 32            // the payload of a job's key in an index, besides the name
	nameIndexBytes = 256           // the overhead of a nameIndex
	nameCost       = 8 * TouchCost // the cost of adding a name, besides its bytes
)

// namePayload returns the bytes that a job's unique name adds to the payload (quota.go). They are
// the same in every state of the job.
func (j *Job) namePayload() int {
	if j.Unique == "" {
		return 0
	}
	return len(j.Unique) + nameBytes
}

// nameIndex is an index of unique names within one List. It is nil while it has no keys.
type nameIndex struct {
	keys    persistent.Packed
	payload uint64
}

func (n *nameIndex) fork() *nameIndex {
	if n == nil {
		return nil
	}
	return &nameIndex{n.keys.Fork(), n.payload}
}

func (n *nameIndex) len() int {
	if n == nil {
		return 0
	}
	return n.keys.Len()
}

// count adds a job with a unique name if times is 1, and removes it if times is -1. It returns the
// index to use from then on, which is nil if it is empty. n may be nil.
func (n *nameIndex) count(job Job, location []byte, times int) *nameIndex {
	if n == nil {
		n = &nameIndex{}
	}
	key := appendOrdered(namePrefix(job.Unique), job.ID)
	setOrDelete(&n.keys, string(append(key, location...)), nil, times)
	n.payload += uint64(times * job.namePayload())
	if n.keys.Len() == 0 {
		return nil
	}
	return n
}

// find returns the location of the oldest job of a name.
func (n *nameIndex) find(name string) (location []byte, found bool) {
	if n == nil {
		return nil, false
	}
	rest, found := findByPrefix(&n.keys, namePrefix(name))
	if !found {
		return nil, false
	}
	return rest[1+rest[0]:], true
}

// countNames adds an index to the sums if times is 1, and subtracts it if times is -1. n may be
// nil.
func (c *stacks) countNames(n *nameIndex, times int) {
	if n != nil {
		c.bytes += uint64(times) * (nameIndexBytes + n.payload)
		c.overhead += uint64(times * nameIndexBytes)
		c.extended += times
	}
}

func namePrefix(name string) []byte { return codec.AppendString(make([]byte, 0, 64), name) }

// appendOrdered appends the length of n in bytes, and then n in big-endian order without leading
// zeros. These encodings sort like the numbers.
func appendOrdered(dst []byte, n uint64) []byte {
	length := (bits.Len64(n) + 7) / 8
	return append(append(dst, byte(length)), idKey(n)[8-length:]...)
}

// findByPrefix returns the rest of the first key that has a prefix.
func findByPrefix(m *persistent.Packed, prefix []byte) (rest []byte, found bool) {
	for key := range m.From(string(prefix)) {
		return bytes.CutPrefix(key, prefix)
	}
	return nil, false
}

// WaitingNames returns how many waiting items have a unique name, not counting parked jobs.
func (l *List) WaitingNames() int {
	if l.jobs == nil {
		return 0
	}
	return l.jobs.names.len()
}

// UniqueAt returns the unique name of the item at an end of a list that is not empty, or "".
func (l *List) UniqueAt(end End) string {
	if l.WaitingNames() == 0 {
		return ""
	}
	return l.detailsAt(end).Unique
}

// waitingJob returns the oldest waiting job with a unique name. The job's location in the index is
// either the key of a return slot, or a position as a varint. A varint is shorter, so the length
// tells them apart.
func (l *List) waitingJob(name string) (JobStatus, bool) {
	if l.jobs == nil {
		return JobStatus{}, false
	}
	location, found := l.jobs.names.find(name)
	if !found {
		return JobStatus{}, false
	}
	if len(location) == slotBytes {
		item, _ := btree.Get(&l.returns, string(location))
		return JobStatus{item.details.Job, JobWaiting, item.deliveries}, true
	}
	position, _ := binary.Varint(location)
	row, _ := l.jobAt(uint64(position))
	return JobStatus{row.Job, JobWaiting, row.deliveries}, true
}

// delayedJob returns the oldest delayed job with a unique name. The job's location in the index is
// the ID of its delay.
func (l *List) delayedJob(name string) (Delayed, bool) {
	if l.delays == nil {
		return Delayed{}, false
	}
	location, found := l.delays.names.find(name)
	if !found {
		return Delayed{}, false
	}
	id, _ := binary.Uvarint(location)
	clock, at, _ := l.findDelayed(id)
	d := l.delays.get(clock, at)
	d.Job.ID = cmp.Or(d.Job.ID, id)
	return d, true
}

func leaseNamePrefix(stack, name string) []byte {
	return codec.AppendString(namePrefix(stack), name)
}

// countLeaseName adds a reserved job with a unique name to stacks.leaseNames if times is 1, and
// removes it if times is -1. Jobs that hold their name while reserved (Job.Keeps) sort first.
func (c *stacks) countLeaseName(stack string, lease uint64, job Job, times int) {
	head := codec.AppendBool(leaseNamePrefix(stack, job.Unique), !job.Keeps)
	key := string(appendOrdered(head, job.ID)) + idKey(lease)
	if times > 0 {
		c.leaseNames.Set(key, nil)
	} else {
		c.leaseNames.Delete(key)
	}
	c.bytes += uint64(times * (len(stack) + job.namePayload()))
	c.overhead += uint64(times * len(stack))
}

// reservedJob returns a reserved job with a unique name. If there are several, it prefers those
// with Job.Keeps, and among them the oldest.
func (k *Keyspace) reservedJob(stack, name string) (JobStatus, bool) {
	if k.stacks.leaseNames.Len() == 0 {
		return JobStatus{}, false
	}
	rest, found := findByPrefix(&k.stacks.leaseNames.Packed, leaseNamePrefix(stack, name))
	if !found {
		return JobStatus{}, false
	}
	lease, _ := k.Lease(stack, binary.BigEndian.Uint64(rest[len(rest)-8:]))
	return JobStatus{lease.Job, JobReserved, lease.Deliveries}, true
}
