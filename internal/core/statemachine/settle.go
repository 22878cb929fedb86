package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
)

// What became of a request, and how it is settled.

// fate is what is known of a request, as of Point.
func (s *State) fate(id api.RequestID) api.Fate {
	switch {
	case id.Session != 0:
		return s.fateInSession(id)
	case id.Node != 0:
		return s.fateWithRetries(nodeRequestOf(id))
	}
	return s.fateOfKey(keyID{id.Scope, id.Key})
}

func (s *State) fateOfKey(id keyID) api.Fate {
	if row, found := s.keyRow(id); found {
		return row.fate()
	}
	if slot, number := s.slotOf(id); number > 0 {
		fate, _ := s.fateInSlot(slot, number)
		return fate
	}
	if original, found := s.originalOf(id); found {
		fate, _ := s.fateOfOriginal(original)
		return fate
	}
	return api.Fate{State: api.FateAbsent}
}

func (s *State) fateInSession(id api.RequestID) api.Fate {
	session := s.clients.find(id.Session, id.Scope)
	switch _, open := btree.Get(&s.clients.rows, id.Session); {
	case session == nil && open && s.rules.ScopedRequestIDs:
		return api.Fate{State: api.FateForeign}
	case session == nil && id.Session > s.point.Op:
		return api.Fate{State: api.FateAbsent} // no session has that id yet
	case session == nil || id.Seq <= session.acked:
		return api.Fate{State: api.FateForgotten}
	}
	row := session.find(id.Seq)
	if row == nil {
		return api.Fate{State: api.FateAbsent}
	}
	return row.fate()
}

// fateAtNode never says that a request is absent after it came out: its result is still there or
// was kept, or it is known that its node's stream has gone past it.
func (s *State) fateAtNode(id nodeRequest) api.Fate {
	if api.IsOldBoot(id.boot, s.point.Lineage) {
		return api.Fate{State: api.FateForgotten} // the old cluster may have applied it
	}
	if s.isForeign(id) {
		return api.Fate{State: api.FateForeign}
	}
	session := s.nodes.find(id.node, id.boot)
	switch fate, _ := s.storedFate(id); {
	case fate.State != api.FateAbsent:
		return fate
	case s.fences.has(id):
		return api.Fate{State: api.FateFenced}
	case session == nil && s.nodes.admit(id.node, id.boot, 1) == BatchForgotten:
		return api.Fate{State: api.FateForgotten} // the session is gone, or can't come to be any more
	case session != nil && id.serial <= session.serial():
		return api.Fate{State: api.FateForgotten}
	}
	return api.Fate{State: api.FateAbsent}
}

// fenceRequest executes a FenceRequest: whatever is not known to have been applied is fenced, and
// so can never be.
func (s *State) fenceRequest(r *api.Request) (reply []byte, code api.Code) {
	id, err := api.DecodeRequestID(r.Command)
	if err != nil || s.isItself(r, id) {
		return nil, api.CodeBadCommand
	}
	fate := s.fate(id)
	switch {
	case fate.State == api.FateForeign:
		return nil, api.CodeForbidden
	case fate.State == api.FateAbsent:
		if code := s.fence(id); code != "" {
			return nil, code
		}
		fate.State = api.FateFenced
	case fate.State == api.FateRefused && s.rules.RetriesByID && !s.fences.has(nodeRequestOf(id)):
		if code := s.fence(id); code != "" { // a retry could still be executed
			return nil, code
		}
	case fate.State == api.FateApplied:
		// Its result is asked for next, and may be gone with this very batch.
		if atNode, _ := s.names(id); atNode.node != 0 && !s.isForeign(atNode) {
			if stored, print := s.storedFate(atNode); stored.State == api.FateApplied {
				s.keepFate(atNode, stored, print)
			}
		}
	}
	s.point.Op++
	return encodeSettled(fate), ""
}

// names returns the node-assigned ID and the key that id stands for. Each is zero if there is none.
// Only the ID of an original and the key of its retries stand for both.
func (s *State) names(id api.RequestID) (atNode nodeRequest, key keyID) {
	switch {
	case id.Key != "":
		key = keyID{id.Scope, id.Key}
		if original, found := s.originalOf(key); found {
			atNode = original
		}
	case id.Node != 0:
		if atNode = nodeRequestOf(id); s.rules.RetriesByID {
			key = atNode.key()
		}
	}
	return atNode, key
}

// encodeSettled encodes the reply to a FenceRequest or FreeRequest. It leaves out the reply of the
// request that it is about, which may be large: every replica holds this until its node knows it,
// and a thousand may be asked for at once. A RequestQuery returns that reply.
func encodeSettled(f api.Fate) []byte {
	f.Result.Reply = nil
	return api.EncodeFate(nil, f)
}

// isItself says whether a request to settle another one names itself. It is being executed, so it
// cannot be fenced. And if it had that key, its own reply would be stored where the other's is
// looked for.
func (s *State) isItself(r *api.Request, id api.RequestID) bool {
	atNode, key := s.names(id)
	return key.key != "" && key == keyID{r.Identity.Scope, r.Identity.Key} ||
		atNode.node == s.batch.Node && atNode.boot == s.batch.Boot && atNode.serial == r.Serial
}

// fence stores a fence, for the op that comes next.
func (s *State) fence(id api.RequestID) (refused api.Code) {
	switch {
	case id.Session != 0:
		session := s.clients.find(id.Session, id.Scope)
		switch {
		case session == nil:
			return api.CodeSessionExpired
		case session.beyond(id.Seq):
			return api.CodeWindowFull
		case !s.room(rowBytes):
			return api.CodeTableFull
		}
		s.storeInSession(id.Session, &sessionReply{
			seq: id.Seq, fenced: true, index: s.point.Index, op: s.point.Op + 1,
		})
	case id.Node != 0:
		request := nodeRequestOf(id)
		if !s.fences.add(request, s.point.LogTime, s.fenceOver) {
			return api.CodeTooManyFences
		}
		s.hasScopedIDs = s.hasScopedIDs || id.Scope != ""
		if s.rules.RetriesByID {
			s.settledOriginal(request)
		}
	default:
		key := keyID{id.Scope, id.Key}
		if !s.room(s.keyNeeds(key)) {
			return api.CodeTableFull
		}
		s.keys.store(key, s.newRow(api.FateFenced, s.point.Op+1), body{})
	}
	s.reportResolved(id)
	return ""
}

// freeRequest executes a FreeRequest. A fence stays: what it promised is for the whole retention.
func (s *State) freeRequest(r *api.Request) (reply []byte, code api.Code) {
	id, err := api.DecodeRequestID(r.Command)
	if err != nil || id.Session != 0 || s.isItself(r, id) {
		return nil, api.CodeBadCommand
	}
	fate := s.fate(id)
	if fate.State == api.FateForeign {
		return nil, api.CodeForbidden
	}
	atNode, key := s.names(id)
	if key.key != "" && fate.State == api.FateApplied {
		s.freeKey(key)
	}
	if row := s.kept.byID[atNode]; row != nil && row.state != api.FateFenced {
		s.kept.remove(row)
	}
	s.point.Op++
	return encodeSettled(fate), ""
}
