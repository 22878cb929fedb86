package redis

import "github.com/drystone-store/drystone/internal/base/codec"

// StepList is the content of a transaction or a pipeline. Package dispatch executes it as an Exec.
type StepList struct {
	NoFields
	Watched []Watch
	Steps   [][]byte // encoded commands and queries; none is an Exec
	// Pipelined lets the request end before a step whose reply or cost is large, so the reply may have
	// fewer values than there are steps. The caller then sends the remaining steps again.
	Pipelined bool
}

// MaxExecSteps bounds the steps of an Exec.
const MaxExecSteps = 1 << 17

// Watch is a key that a client has given to WATCH. The transaction runs only if the key has not
// changed since Op, the number of the last request executed before the WATCH.
type Watch struct {
	Name     string
	Op       uint64
	Database uint64 // encoded by StepList.Record, not by Watch.Record
}

// Record encodes or decodes the watch.
func (w *Watch) Record(r *codec.Record) {
	r.String(&w.Name)
	r.Uvarint(&w.Op)
}

// Record encodes or decodes the list.
func (c *StepList) Record(r *codec.Record) {
	codec.List(r, &c.Watched)
	r.Values(&c.Steps)
	r.Bool(&c.Pipelined)
	databases := make([]*uint64, len(c.Watched))
	for i := range c.Watched {
		databases[i] = &c.Watched[i].Database
	}
	r.Tail(databases...)
}
