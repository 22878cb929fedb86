package logmodel

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// owner records which scope owns a range of a stream's request IDs. A stream is the requests of one
// boot of a node. The range begins at serial, and ends where the next owner begins.
type owner struct {
	serial, batch uint64
	scope         string
}

// rememberedOwners is how many of its newest owner records a stream retains at least.
const rememberedOwners = 1024

func unscoped(id api.RequestID) api.RequestID {
	id.Scope = ""
	return id
}

func (a *arrival) scoped(id api.RequestID) api.RequestID {
	id.Scope = a.scope
	return id
}

// scopeOf returns the scope that owns the node-assigned ID of a request that arrives now.
func (l *Log) scopeOf(r *api.Request) string {
	if l.Version < api.OwnersSince {
		return ""
	}
	return r.Identity.Scope
}

func (n *node) noteOwner(o owner) {
	if len(n.owners) == 0 {
		n.owners = []owner{{}}
	}
	if o.serial != 0 && o.scope != n.owners[len(n.owners)-1].scope {
		n.owners = append(n.owners, o)
	}
}

// forgetOwners drops the oldest owner records while there are more than rememberedOwners. It drops
// a record only if the batch in which the next record begins is acknowledged. ack is the number of
// the last acknowledged batch.
func (n *node) forgetOwners(ack uint64) {
	n.ackedBatch = max(n.ackedBatch, ack)
	for len(n.owners) > rememberedOwners && n.owners[1].batch <= n.ackedBatch {
		n.owners = n.owners[1:]
	}
}

// owner returns the scope that owns a node-assigned ID, and whether replicas have that scope on
// record at the moment m.
func (l *Log) owner(m *Moment, id api.RequestID) (scope string, known bool) {
	if l.Known(id, m.Index) != nil {
		return l.came[unscoped(id)].scope, true
	}
	n := l.nodes.At(m.Index, stream{id.Node, id.Boot})
	for _, o := range slices.Backward(n.owners) {
		if o.serial <= id.Serial {
			return o.scope, id.Serial <= n.serial
		}
	}
	return "", false
}

func (l *Log) isForeign(m *Moment, id api.RequestID) bool {
	owner, known := l.owner(m, id)
	return known && owner != id.Scope
}

// HasUnscopedFence reports whether a node-assigned ID had a fence that holds in all scopes once the
// entry at index was applied.
func (l *Log) HasUnscopedFence(id api.RequestID, index uint64) bool {
	return l.fenceOf(l.moment(index), unscoped(id)) != nil
}

// fenceOf returns the fence of a node-assigned ID, or nil. An unscoped fence holds in all scopes.
func (l *Log) fenceOf(m *Moment, id api.RequestID) *row {
	if x := l.fences.past.At(m.Index, id); x != nil {
		return x
	}
	return l.fences.past.At(m.Index, unscoped(id))
}
