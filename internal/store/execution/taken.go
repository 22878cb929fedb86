package execution

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Taken is what a Redis pop has removed from the store besides the values in its reply. If those
// reach no client, the node needs it to put them back as they were.
type Taken struct {
	Expires uint64     // the key's deadline in log time; 0: it had none
	Emptied bool       // the key had a deadline, and has ended with this pop
	Jobs    []TakenJob // by ascending Index; a plain item has none
}

// TakenJob describes an item that has been delayed or reserved before.
type TakenJob struct {
	Index      uint64 // among the items of the pop
	Deliveries uint64
	keyspace.Job
}

// IsZero reports whether the values alone are enough to put the items back.
func (t *Taken) IsZero() bool { return t.Expires == 0 && !t.Emptied && len(t.Jobs) == 0 }

// Record is its encoding.
func (t *Taken) Record(r *codec.Record) {
	r.Uvarint(&t.Expires)
	r.Bool(&t.Emptied)
	codec.List(r, &t.Jobs)
}

// Bytes returns about the memory of the jobs. t may be nil.
func (t *Taken) Bytes() (sum int) {
	if t == nil {
		return 0
	}
	for i := range t.Jobs {
		sum += t.Jobs[i].Bytes()
	}
	return sum
}

// Record is its encoding.
func (j *TakenJob) Record(r *codec.Record) {
	r.Uvarint(&j.Index)
	r.Uvarint(&j.Deliveries)
	j.Job.Record(r)
}

// Bytes returns about the memory of the job, which is more than its encoding.
func (j *TakenJob) Bytes() int { return 2*keyspace.TouchCost + len(j.Error) + len(j.Unique) }
