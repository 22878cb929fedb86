package execution

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Taken holds the metadata of the values that a Redis pop has removed. If the values reach no
// client, the node needs this metadata to put them back as they were.
type Taken struct {
	Expires uint64     // the key's deadline as it was stored; 0: it had none
	Emptied bool       // the key had a deadline, and this pop has removed its last element
	Jobs    []TakenJob // sorted by Index; only the items with job metadata or deliveries
}

// TakenJob holds the job metadata and the delivery count of one popped item. An item has these if
// it has been delayed or reserved before, or has a unique name.
type TakenJob struct {
	Index      uint64 // the item's position among the popped items
	Deliveries uint64
	keyspace.Job
}

// IsZero reports whether the values alone are enough to put the items back.
func (t *Taken) IsZero() bool { return t.Expires == 0 && !t.Emptied && len(t.Jobs) == 0 }

// Record encodes or decodes the metadata.
func (t *Taken) Record(r *codec.Record) {
	r.Uvarint(&t.Expires)
	r.Bool(&t.Emptied)
	codec.List(r, &t.Jobs)
}

// Bytes estimates the memory that the jobs take. t may be nil.
func (t *Taken) Bytes() (sum int) {
	if t == nil {
		return 0
	}
	for i := range t.Jobs {
		sum += t.Jobs[i].Bytes()
	}
	return sum
}

// Record encodes or decodes the job.
func (j *TakenJob) Record(r *codec.Record) {
	r.Uvarint(&j.Index)
	r.Uvarint(&j.Deliveries)
	j.Job.Record(r)
}

// Bytes estimates the memory that the job takes, which is more than the size of its encoding.
func (j *TakenJob) Bytes() int { return 2*keyspace.TouchCost + len(j.Error) + len(j.Unique) }
