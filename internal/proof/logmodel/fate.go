package logmodel

import "github.com/drystone-store/drystone/internal/core/api"

// Fate returns what a replica knows of a request that has applied the log up to an entry.
func (l *Log) Fate(id api.RequestID, index uint64) api.Fate {
	return l.lookup(l.moment(index), id).fate
}

// fateOf returns the fate of a request that has this result.
func fateOf(r *api.Result) api.Fate {
	f := api.Fate{State: api.FateRefused, Result: *r}
	f.Result.Serial = 0
	switch {
	case r.Outcome == api.Applied:
		f.State, f.Result.Replayed = api.FateApplied, true
	case r.Code == api.CodeFenced:
		return api.Fate{State: api.FateFenced}
	}
	return f
}

func (l *Log) lookup(m *Moment, id api.RequestID) *row {
	var x *row
	switch {
	case id.Node != 0:
		return l.lookupWithRetries(m, id)
	case id.Session != 0:
		c, open := l.session(m, id.Session, id.Scope)
		switch {
		case !open && c.open && m.Version >= api.OwnersSince:
			return foreign
		case !open && id.Session > m.Op:
			return absent // no session has that id yet
		case !open || id.Seq <= c.acked:
			return forgotten
		}
		x = l.numbers.past.At(m.Index, id)
	default:
		if x = l.keys.find(m, id); x != nil {
			return x
		}
		if original, _ := m.names(id); original.Node != 0 {
			return l.lookupOriginal(m, original)
		}
		return l.lookupInSlot(m, id)
	}
	if x == nil {
		return absent
	}
	return x
}

// lookupInSlot looks at the last request of a slot: those before it are forgotten.
func (l *Log) lookupInSlot(m *Moment, id api.RequestID) *row {
	slot, number := m.slotOf(id)
	x := l.slots.find(m, slot)
	switch {
	case x == nil || number == 0 || number > x.number:
		return absent
	case number < x.number:
		return forgotten
	}
	return x
}

// Result returns what came of a request, by its node's name; nil: the log does not have it.
func (l *Log) Result(id api.RequestID) *api.Result {
	if x := l.came[unscoped(id)]; x != nil {
		return &x.result
	}
	return nil
}

// Known returns the same as of an entry, until the node has acknowledged it.
func (l *Log) Known(id api.RequestID, index uint64) *api.Result {
	n := l.nodes.At(index, stream{id.Node, id.Boot})
	if x := l.came[unscoped(id)]; x != nil && x.index <= index && !n.gone && id.Serial > n.acked {
		return &x.result
	}
	return nil
}

func (l *Log) lookupAtNode(m *Moment, id api.RequestID) *row {
	if api.IsOldBoot(id.Boot, m.Lineage) {
		return forgotten
	}
	if l.isForeign(m, id) {
		return foreign
	}
	if x := l.stored(m, id); x != nil {
		return x
	}
	if x := l.fenceOf(m, id); x != nil {
		return x
	}
	n := l.nodes.At(m.Index, stream{id.Node, id.Boot})
	if n.last > 0 && id.Serial <= n.serial || n.last == 0 && id.Boot < l.boots.At(m.Index, id.Node) {
		return forgotten
	}
	return absent
}

// keep keeps a result for whoever asks later.
func (l *Log) keep(id api.RequestID, x *row) {
	l.kept.store(l.Index, &row{id: id, request: x.request, fate: x.fate, storedAt: l.LogTime})
}

// settle executes a request that is about another one.
func (l *Log) settle(b *api.Batch, r *api.Request) (reply []byte, code api.Code) {
	id, err := api.DecodeRequestID(r.Command)
	atNode, key := l.names(id)
	itself := key.Key != "" && key.Key == r.Identity.Key && key.Scope == r.Identity.Scope ||
		unscoped(atNode) == stream{b.Node, b.Boot}.name(r.Serial)
	if err != nil || itself || r.Kind == api.FreeRequest && id.Session != 0 {
		return nil, api.CodeBadCommand
	}
	f := l.Fate(id, l.Index)
	switch {
	case f.State == api.FateForeign:
		return nil, api.CodeForbidden
	case r.Kind == api.FreeRequest:
		l.free(id, f.State)
	case f.State == api.FateAbsent:
		if code := l.fence(id); code != "" {
			return nil, code
		}
		f.State = api.FateFenced
	case f.State == api.FateRefused && key.Key != "" && l.fenceOf(&l.Moment, id) == nil:
		if code := l.fence(id); code != "" { // against its retries
			return nil, code
		}
	case f.State == api.FateApplied && atNode.Node != 0:
		if x := l.stored(&l.Moment, atNode); x != nil && x.fate.State == api.FateApplied {
			l.keep(atNode, x)
		}
	}
	l.Op++
	f.Result.Reply = nil
	return api.EncodeFate(nil, f), ""
}

// free drops what is stored of a request, unless that is a fence. The numbers before it in its slot
// stay forgotten.
func (l *Log) free(id api.RequestID, state api.FateState) {
	atNode, id := l.names(id)
	l.kept.removeIf(l.Index, func(x *row) bool {
		return x.id == atNode && x.fate.State != api.FateFenced
	})
	if id.Key == "" || state != api.FateApplied {
		return
	}
	if x := l.keys.find(&l.Moment, id); x != nil {
		if x.fate.State == api.FateApplied {
			l.keys.remove(l.Index, x)
		}
		return
	}
	slot, number := l.slotOf(id)
	if number == 0 {
		return
	}
	l.slots.remove(l.Index, l.slots.find(&l.Moment, slot))
	if number > 1 {
		l.slots.store(l.Index,
			&row{id: slot, number: number - 1, fate: forgotten.fate, storedAt: l.LogTime})
	}
}

// maxFences is how many requests may be fenced by their nodes' names.
const maxFences = 4096

// fence makes sure that a request is never executed.
func (l *Log) fence(id api.RequestID) (refused api.Code) {
	limit, t := l.Settings.MaxRequestsBytes, &l.keys
	switch {
	case id.Node != 0:
		l.fences.removeIf(l.Index, func(x *row) bool { return l.LogTime >= l.fenceEnds(x) })
		if len(l.fences.rows) >= maxFences {
			return api.CodeTooManyFences
		}
		t = &l.fences
	case id.Session != 0:
		if _, open := l.session(&l.Moment, id.Session, id.Scope); !open {
			return api.CodeSessionExpired
		}
		if l.beyond(id) {
			return api.CodeWindowFull
		}
		if !l.room(absent.bytes(), limit) {
			return api.CodeTableFull
		}
		t = &l.numbers
	case !l.room(l.keyNeeds(id), limit):
		return api.CodeTableFull
	}
	t.store(l.Index, &row{id: id, fate: api.Fate{State: api.FateFenced}, storedAt: l.LogTime})
	return ""
}

// fenceEnds is the log time at which a fence by a node's name may be dropped.
func (l *Log) fenceEnds(x *row) uint64 {
	return x.storedAt + max(l.Settings.RequestRetentionMs, 61_000)
}
