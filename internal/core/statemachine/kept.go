package statemachine

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/core/api"
)

// nodeRequest is a request as its node calls it, in the scope that owns it or asks for it.
type nodeRequest struct {
	node, boot, serial uint64
	scope              string
}

func nodeRequestOf(id api.RequestID) nodeRequest {
	return nodeRequest{id.Node, id.Boot, id.Serial, id.Scope}
}

func (id nodeRequest) hash() uint64 {
	h := Mix(Mix(Mix(mixA, id.node), id.boot), id.serial)
	if id.scope != "" {
		h = HashString(h, id.scope)
	}
	return h
}

func compareNodeRequests(a, b nodeRequest) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.boot, b.boot),
		cmp.Compare(a.serial, b.serial), cmp.Compare(a.scope, b.scope))
}

// keep keeps results of a session's batches whose callers do not know them.
func (s *State) keep(session *nodeSession, serials []uint64) {
	for _, serial := range serials {
		if result, print := session.find(serial); result != nil {
			owner, _ := session.owner(serial)
			s.keepFate(nodeRequest{session.node, session.boot, serial, owner}, fateOf(result), print)
		}
	}
}

func (s *State) keepFate(id nodeRequest, f api.Fate, print shortPrint) {
	row := &keptRow{
		rowFields: rowFields{
			state: f.State, storedAt: s.point.LogTime, index: f.Result.Index, op: f.Result.Op,
		},
		id: id, code: f.Result.Code, reply: bodyOf(&f.Result).outlasting(),
	}
	row.setShortPrint(print)
	s.kept.store(row)
}

// storedFate returns the status and the fingerprint of a request whose result is in the batch that
// is being applied, in its node session or in the kept table. Any other request is absent.
func (s *State) storedFate(id nodeRequest) (api.Fate, shortPrint) {
	if b := s.batch; b != nil && b.Node == id.node && b.Boot == id.boot {
		if result, print := findResult(s.results, s.fingerprints, id.serial); result != nil {
			return fateOf(result), print
		}
	}
	if session := s.nodes.find(id.node, id.boot); session != nil {
		if result, print := session.find(id.serial); result != nil {
			return fateOf(result), print
		}
	}
	if row := s.kept.find(id, s.point.LogTime, s.settings.RequestRetentionMs); row != nil {
		return row.fate(), row.shortPrint()
	}
	return api.Fate{State: api.FateAbsent}, 0
}

// fateOf is what a result says of its request.
func fateOf(r *api.Result) api.Fate {
	switch {
	case r.Outcome == api.Applied:
		return api.Fate{State: api.FateApplied, Result: *r}
	case r.Code == api.CodeFenced:
		return api.Fate{State: api.FateFenced}
	}
	return api.Fate{State: api.FateRefused, Result: *r}
}
