package model

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// ApplyFirst is Apply for the first entry of a restored cluster.
func (l *Log) ApplyFirst(e api.Entry, batches []api.Batch) []Done {
	l.next(e.Stamp, e.Raise)
	if e.Lineage != l.Lineage {
		l.Lineage, l.Op = e.Lineage, max(l.Op+1<<32, e.MinOp)
		for _, id := range slices.Clone(l.open) {
			l.end(id)
		}
		for of := range l.nodes {
			l.nodes.set(l.Index, of, node{gone: true})
			l.boots.set(l.Index, of.node, 0)
		}
		l.retired = nil
		for _, t := range []*table{&l.kept, &l.fences} {
			t.removeIf(l.Index, func(*row) bool { return true })
		}
		if l.traits.Succeed != nil {
			l.traits.Succeed(l.Context())
		}
	}
	return l.finish(batches)
}
