package logmodel

import (
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// ApplyFirst is Apply for the first entry of a restored cluster.
func (l *Log) ApplyFirst(e api.Entry, batches []api.Batch) []Done {
	l.next(e.Stamp, e.Raise)
	if e.Lineage != l.Lineage {
		l.Lineage = e.Lineage
		switch {
		case l.Version < api.ClockOpsSince:
			l.Op = max(l.Op+1<<32, e.MinOp)
		case l.Op < e.MinOp:
			l.Op = e.MinOp
		default:
			l.Op += 1 << 32
		}
		for _, id := range slices.Clone(l.open) {
			l.end(id)
		}
		l.keepOnlyOriginals()
		// Any order will do: every node is reset to the same values.
		for of := range l.nodes {
			l.nodes.Set(l.Index, of, node{gone: true})
			l.boots.Set(l.Index, of.node, 0)
		}
		l.retired = nil
		l.fences.removeIf(l.Index, func(*row) bool { return l.Version < api.RetryByIDSince })
		if l.traits.Succeed != nil {
			l.traits.Succeed(l.Context())
		}
	}
	return l.finish(batches)
}

// keepOnlyOriginals keeps the results of the old cluster's originals, which are its requests
// without an idempotency key or a session. A retry may still ask for such a result by its request
// ID (see retries.go). All other kept results are dropped.
func (l *Log) keepOnlyOriginals() {
	stays := func(id api.RequestID, x *row) bool {
		return x.request != nil && api.IsOldBoot(id.Boot, l.Lineage)
	}
	l.kept.removeIf(l.Index, func(x *row) bool { return !stays(x.id, x) })
	for _, id := range slices.SortedFunc(maps.Keys(l.came), func(a, b api.RequestID) int {
		return slices.Compare([]uint64{a.Node, a.Boot, a.Serial}, []uint64{b.Node, b.Boot, b.Serial})
	}) {
		if x := l.came[id]; l.Known(id, l.Index) != nil && stays(id, x.row()) {
			l.keep(x.scoped(id), x.row())
		}
	}
}
