package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
)

// AnswerWithin answers a query of any kind, as of Point. If the reply would be longer than maxReply
// bytes, the outcome has the refusal OverAllowance; 0 means no limit. The caller owns the reply.
func (s *State) AnswerWithin(kind api.QueryKind, query []byte, maxReply uint64) Outcome {
	switch kind {
	case api.MachineQuery:
		return s.queryMachine(query, maxReply)
	case api.WaitQuery:
		s.reportsWakeUps = true
		return Outcome{Reply: codec.AppendBool(nil, s.mustWait(query))}
	case api.SettingsQuery:
		return Outcome{Reply: s.encodedSettings()}
	case api.ViewQuery:
		return Outcome{View: s.View()}
	case api.DuplicateQuery:
		return s.encodeRequestStatus(s.duplicate(query), maxReply)
	}
	id, err := api.DecodeRequestID(query)
	if err != nil {
		return Outcome{}
	}
	status := s.fate(id)
	if kind == api.PendingQuery && status.State == api.FateAbsent {
		status.State = api.FatePending
	}
	isUnapplied := status.State == api.FateAbsent || status.State == api.FateFenced
	if kind == api.ExpiryQuery && isUnapplied && s.mayHaveExpired(keyID{id.Scope, id.Key}) {
		status.State = api.FateForgotten
	}
	return s.encodeRequestStatus(status, maxReply)
}

// Answer returns the reply to a query of any kind, without a limit on its length.
func (s *State) Answer(kind api.QueryKind, query []byte) []byte {
	return s.AnswerWithin(kind, query, 0).Reply
}

// Query returns the machine's reply to a query, without a limit on its length.
func (s *State) Query(query []byte) []byte { return s.Answer(api.MachineQuery, query) }

// queryMachine passes a query to the machine. A machine with Metering stops before it has built a
// reply that is too long.
func (s *State) queryMachine(query []byte, maxReply uint64) Outcome {
	ctx := s.newContext()
	ctx.Allowance = int(maxReply)
	outcome := s.machine.Query(ctx, query)
	if outcome.Refusal != NotRefused || exceedsLimit(len(outcome.Reply), maxReply) {
		return Outcome{Refusal: OverAllowance}
	}
	outcome.Reply = clone(outcome.Reply)
	return outcome
}

// encodeRequestStatus returns the status of a request, with its stored reply, as a query's outcome.
func (s *State) encodeRequestStatus(status api.Fate, maxReply uint64) Outcome {
	if exceedsLimit(bodyOf(&status.Result).len(), maxReply) {
		return Outcome{Refusal: OverAllowance}
	}
	deliver := s.delivery()
	status.Result = deliver.result(status.Result)
	return Outcome{Reply: api.EncodeFate(nil, status)}
}

// exceedsLimit reports whether a reply is longer than maxReply bytes; 0 means no limit.
func exceedsLimit(replyBytes int, maxReply uint64) bool {
	return maxReply > 0 && uint64(replyBytes) > maxReply
}

// SetReadTime sets Context.ReadTime and Context.ReadCalendar for the queries until the next entry.
func (s *State) SetReadTime(logTime, calendar uint64) {
	s.context.ReadTime = logTime
	s.context.ReadCalendar = calendar
}

// View returns the machine's Traits.View as of Point, or nil if it has none.
func (s *State) View() any {
	if s.traits.View == nil {
		return nil
	}
	return s.traits.View(s.point)
}
