package replica

import "github.com/drystone-store/drystone/internal/core/api"

// awaitsFirstEntry reports whether this is a restored cluster whose first entry this node has not
// applied. Until then its state is the old cluster's, or empty, and it answers no read from it.
func (r *Replica) awaitsFirstEntry() bool { return r.lineage != r.config.Lineage }

// owesFirstEntry reports whether this leader's next entry must be the first entry of a restored
// cluster. A leader proposes only after it has applied the entries of earlier terms, so the log
// never has two such entries.
func (r *Replica) owesFirstEntry() bool { return r.awaitsFirstEntry() && r.lead.last == 0 }

// makeFirstEntry makes e the first entry of a restored cluster. The leader writes its wall-clock
// time into it, so that all nodes raise the op to the same number.
func (r *Replica) makeFirstEntry(e *api.Entry) {
	e.Lineage = r.config.Lineage
	if c := &r.calendar; c.known {
		e.MinOp = 1000 * uint64(max(0, c.zero+int64(r.now)))
	}
}
