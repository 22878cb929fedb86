package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
)

// executeList executes the commands of an api.CommandList, and returns the list of their replies.
//
// The list is checked before its first command runs, and the machine refuses no command, so all of
// them are executed or none. Each has an op of its own, by which an External machine resumes after
// a crash in the middle of the list.
func (s *State) executeList(list []byte) (replies []byte, code api.Code) {
	if !s.traits.Lists || !s.rules.CommandLists || api.CountList(list) == 0 {
		return nil, api.CodeBadCommand
	}
	withheld := false
	s.inMachine = true
	for command := range api.ListItems(list) {
		s.point.Op++
		ctx := s.newContext()
		outcome := s.machine.Apply(ctx, command)
		assert(outcome.Refusal == NotRefused, "a machine refuses no command of a list")
		s.point.Op += outcome.ExtraOps
		s.collectOffers(outcome.Offers)
		if !withheld {
			replies = codec.AppendBytes(replies, outcome.Reply)
			withheld = len(replies) > api.MaxListReplyBytes
		}
	}
	s.inMachine = false
	if withheld {
		return nil, ""
	}
	return replies, ""
}
