package logmodel

import "github.com/drystone-store/drystone/internal/core/api"

// An original is a request without an idempotency key or a session. From cluster version
// api.RetryByIDSince on, its node-assigned ID also serves as the idempotency key of its retries.

// mark records that a stream (one boot of a node) has lost results early: results with serials up
// to serial were evicted before their retention had ended.
type mark struct {
	serial   uint64
	storedAt uint64 // the log time at which the newest evicted result was stored
}

// names returns the two forms of id: the node-assigned ID, and the idempotency key. Either may be
// zero.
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

// stored returns the result of the request with a node-assigned ID if replicas still have that
// result, and otherwise nil.
func (l *Log) stored(m *Moment, id api.RequestID) *row {
	if l.isForeign(m, id) {
		return nil
	}
	if l.Known(id, m.Index) != nil {
		return l.came[unscoped(id)].row()
	}
	return l.kept.find(m, id)
}

// lookupOriginal returns the status of the original, the request without an idempotency key, whose
// node-assigned ID is id. It is used when a retry has id as its key, and the deduplication table
// has no row for that key.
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

// lookupWithRetries returns the status of the request with a node-assigned ID, taking into account
// the retries that use this ID as their idempotency key. If the request itself was applied, or
// belongs to another scope, its own status counts. Otherwise a retry's status counts if that retry
// was applied, or if the request is absent.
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

// decideOriginal handles a request without an idempotency key that may have been overtaken by its
// retry, whose key is the request's ID. If an equal retry was applied, it returns that retry's
// result. Otherwise it returns CodeFenced if the key has been used in the request's scope, and zero
// values if not.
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

// decideRetry handles a retry whose idempotency key is id, the ID of the original request, and is
// not in the deduplication table. It returns the result or the refusal that follows from the
// original's status. It returns zero values if the retry counts as a new request.
func (l *Log) decideRetry(r *api.Request, id api.RequestID) (api.Result, api.Code) {
	x, own := l.lookupOriginal(&l.Moment, id), true
	if x == absent {
		// The original may have been sent without a token, and so without a scope.
		x, own = l.lookupOriginal(&l.Moment, unscoped(id)), false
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

// evictKept drops the oldest kept result to free space, even if its retention has not ended.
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
