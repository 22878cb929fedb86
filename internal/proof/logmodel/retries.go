package logmodel

import "github.com/drystone-store/drystone/internal/core/api"

// From cluster version api.RetryByIDSince on, the node-assigned ID of a request without a key or
// session, the original, is also the key of its retries.

// mark says that kept results of a stream, up to a serial, were dropped before their time.
type mark struct {
	serial   uint64
	storedAt uint64 // of the newest of them
}

// names returns the node-assigned ID and the key that id stands for; either may be zero.
func (m *Moment) names(id api.RequestID) (atNode, key api.RequestID) {
	retries := m.Version >= api.RetryByIDSince
	switch spelled := api.ParseRequestID(id.Scope, id.Key); {
	case id.Node != 0 && retries:
		return id, api.RequestID{Scope: id.Scope, Key: id.String()}
	case id.Node != 0:
		return id, key
	case spelled.Node != 0 && retries:
		return spelled, id
	case id.Key != "":
		return atNode, id
	}
	return atNode, key
}

func (l *Log) isOriginal(r *api.Request) bool {
	return l.Version >= api.RetryByIDSince && r.Identity.Key == "" && r.Identity.Session == 0 &&
		r.Serial != 0
}

// stored returns the result of a node-assigned ID that replicas still have, or nil.
func (l *Log) stored(m *Moment, id api.RequestID) *row {
	if l.isForeign(m, id) {
		return nil
	}
	if l.Known(id, m.Index) != nil {
		return l.came[unscoped(id)].row()
	}
	return l.kept.find(m, id)
}

// lookupOriginal returns what a key without a row stands for, if it spells id.
func (l *Log) lookupOriginal(m *Moment, id api.RequestID) *row {
	switch x := l.stored(m, id); {
	case l.isForeign(m, id):
	case x != nil && x.fate.State != api.FateRefused:
		return x
	case l.fenceOf(m, id) != nil:
		return l.fenceOf(m, id)
	case x == nil && id.Serial <= l.marks.At(m.Index, stream{id.Node, id.Boot}).serial:
		return forgotten
	}
	return absent
}

// lookupWithRetries returns what is known of a node-assigned ID, or else of its retries.
func (l *Log) lookupWithRetries(m *Moment, id api.RequestID) *row {
	x := l.lookupAtNode(m, id)
	_, key := m.names(id)
	retry := l.keys.find(m, key)
	switch {
	case retry == nil, x == foreign, x.fate.State == api.FateApplied:
	case retry.fate.State == api.FateApplied, x == absent:
		return retry
	}
	return x
}

// decideOriginal decides about an original by its retries. It returns zero values if there is none.
func (l *Log) decideOriginal(r *api.Request, named api.RequestID) (api.Result, api.Code) {
	_, key := l.names(named)
	own := l.keys.find(&l.Moment, key)
	x := own
	if own == nil {
		x = l.keys.find(&l.Moment, unscoped(key))
	}
	switch {
	case x != nil && x.fate.State == api.FateApplied && l.same(x.request, r):
		return x.fate.Result, ""
	case own != nil:
		return api.Result{}, api.CodeFenced
	}
	return api.Result{}, ""
}

// decideRetry decides about a request whose key has no row, by its original. It returns zero values
// if the key is a new one.
func (l *Log) decideRetry(r *api.Request, id api.RequestID) (api.Result, api.Code) {
	x, own := l.lookupOriginal(&l.Moment, id), true
	if x == absent {
		x, own = l.lookupOriginal(&l.Moment, unscoped(id)), false // it may have had no token
	}
	applied := x.fate.State == api.FateApplied
	switch {
	case x == forgotten, applied && x.request == nil:
		return api.Result{}, api.CodeReplyForgotten
	case applied && l.same(x.request, r):
		return x.fate.Result, ""
	case applied && own:
		return api.Result{}, api.CodeKeyReused
	case own:
		return api.Result{}, api.CodeFenced
	}
	return api.Result{}, ""
}

// evictKept drops the oldest kept result before its time.
func (l *Log) evictKept() {
	x := l.kept.rows[0]
	l.kept.remove(l.Index, x)
	if l.Version >= api.RetryByIDSince && !l.due(x.storedAt) {
		of := stream{x.id.Node, x.id.Boot}
		l.marks.Set(l.Index, of, mark{max(x.id.Serial, l.marks.At(l.Index, of).serial), x.storedAt})
	}
}

func (l *Log) expireMarks() {
	// Any order will do: each mark expires on its own.
	for of := range l.marks {
		if m := l.marks.At(l.Index, of); m.serial != 0 && l.due(m.storedAt) {
			l.marks.Set(l.Index, of, mark{})
		}
	}
}
