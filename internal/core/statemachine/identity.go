package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
)

// What is stored under a request's identity: by its key, or by its number in a client session.

// recall decides about a request by what is stored under its identity, if that is enough: a repeat
// gets the reply of its first execution.
func (s *State) recall(r *api.Request, print fingerprint) (settled api.Result, found bool) {
	if id := &r.Identity; id.Session != 0 {
		return s.recallInSession(r, print, s.useSession(id.Session, id.Scope, id.Ack, id.Seq))
	}
	if r.Identity.Key == "" {
		return api.Result{}, false
	}
	// A slot's key may be fenced, or have a reply from before there were slots.
	id := keyID{r.Identity.Scope, r.Identity.Key}
	if row, found := s.keyRow(id); found {
		return s.repeat(r, row.fate(), row.print == print), true
	}
	if slot, number := s.slotOf(id); number > 0 {
		if settled, found = s.recallInSlot(r, print, slot, number); found {
			return settled, true
		}
	}
	return s.recallUnscoped(r, print)
}

func (s *State) recallInSession(
	r *api.Request,
	print fingerprint,
	session *clientSession,
) (settled api.Result, found bool) {
	id := &r.Identity
	switch {
	case session == nil:
		return s.refuse(r, api.CodeSessionExpired), true
	case id.Key != "" || id.Seq == 0 || r.Kind > api.SettingsCommand && r.Kind != api.CommandList:
		return s.refuse(r, api.CodeBadCommand), true
	case id.Seq <= session.acked:
		return s.refuse(r, api.CodeReplyForgotten), true
	case session.beyond(id.Seq):
		return s.refuse(r, api.CodeWindowFull), true
	}
	row := session.find(id.Seq)
	if row == nil {
		return api.Result{}, false
	}
	return s.repeat(r, row.fate(), row.print == print), true
}

// repeat answers a request whose identity has a fate.
func (s *State) repeat(r *api.Request, f api.Fate, sameCommand bool) api.Result {
	switch {
	case f.State == api.FateFenced:
		return s.refuse(r, api.CodeFenced)
	case !sameCommand:
		return s.refuse(r, api.CodeKeyReused)
	}
	f.Result.Serial = r.Serial
	return f.Result
}

// roomFor says whether the request's reply may be stored.
func (s *State) roomFor(r *api.Request) bool {
	switch {
	case r.Identity.Session != 0:
		return s.room(rowBytes)
	case r.Identity.Key != "":
		id := keyID{r.Identity.Scope, r.Identity.Key}
		if slot, number := s.slotOf(id); number > 0 {
			return s.roomInSlot(slot)
		}
		limit := s.keysLimit()
		if r.MaxReply > api.SmallReply { // a few large replies must not shut out all small ones
			limit = s.settings.MaxRequestsBytes / 4 * 3
		}
		return s.roomWithin(s.keyNeeds(id), limit)
	}
	return true
}

// remember stores the reply of the op that was just executed under the request's identity, as its
// result has it.
func (s *State) remember(r *api.Request, print fingerprint, reply body) {
	id := &r.Identity
	switch {
	case id.Session != 0:
		s.storeInSession(id.Session, &sessionReply{
			seq: id.Seq, print: print, index: s.point.Index, op: s.point.Op, reply: reply.outlasting(),
		})
	case id.Key != "":
		key, row := keyID{id.Scope, id.Key}, s.newRow(api.FateApplied, s.point.Op)
		row.print = print
		if slot, number := s.slotOf(key); number > 0 {
			row.number = number
			s.slots.store(slot, row, reply)
		} else {
			s.keys.store(key, row, reply)
		}
	default:
		return
	}
	s.reportResolved(id.RequestID())
}

func (s *State) storeInSession(id uint64, reply *sessionReply) {
	session, found := btree.Get(&s.clients.rows, id)
	assert(found, "a reply for a session that is gone")
	s.clients.change(session, s.epoch, func(own *clientSession) { own.add(reply) })
}
