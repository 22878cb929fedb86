package statemachine

import (
	"math"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A machine bounds the work of one command, but an entry holds the commands of many clients. Two
// counters bound the total work: State.batchCost in bytes, and State.stepsInEntry in steps. Once a
// counter has reached its limit, only cheap commands run, and the others are refused with
// api.CodeOverload. A later entry has new budgets, so a retry can succeed.
//
// These constants decide what an entry does, so changing one needs a new cluster version.
const (
	// batchBudget limits the sum of Outcome.Cost over a batch. Long replies of earlier batches count
	// too until the batch's node acknowledges them, because every replica holds them in memory.
	batchBudget = 32 << 20

	// Once the batch's budget is spent, a command may still cost cheapCost plus twice its own length.
	cheapCost = 64 << 10

	// entrySteps limits the sum of Outcome.Steps over an entry, including refused commands. The
	// commands after that limit get Context.EntryFull.
	entrySteps = 10_000_000
)

// isMetered reports whether the current entry limits the cost of the machine's commands.
func (s *State) isMetered() bool { return s.rules.Metering && s.traits.Metering.isEnabled() }

// allowance returns Context.Allowance for the next request of the batch, and the code with which
// the request is refused if it costs more.
func (s *State) allowance(r *api.Request) (int, api.Code) {
	if !s.isMetered() {
		return 0, ""
	}
	commandCost := 2 * len(r.Command)
	if s.batchCost >= batchBudget && (r.MaxReply == 0 || r.MaxReply > cheapCost) {
		return cheapCost + commandCost, api.CodeOverload
	}
	if r.MaxReply > 0 {
		return int(r.MaxReply) + commandCost, api.CodeLargeReply
	}
	return 0, ""
}

// charge adds a command's steps to the entry, and its cost to the batch. The cost does not count if
// the command was refused for its cost or its steps.
func (s *State) charge(outcome *Outcome) {
	s.stepsInEntry += outcome.Steps
	if outcome.Refusal == NotRefused || outcome.Refusal == OverQuota {
		s.batchCost += outcome.Cost
	}
}

// mayRunLong reports whether a command can take many steps when it is not a trial.
func (s *State) mayRunLong(command []byte) bool {
	mayRunLong := s.traits.Metering.MayRunLong
	return mayRunLong != nil && s.rules.LongCommands && mayRunLong(command)
}

// Shorten returns r with its command replaced by part, such as the first steps of a pipeline. A
// shorter command would get a lower limit on its cost (Context.Allowance), so Shorten raises
// MaxReply to keep that limit the same.
func Shorten(r api.Request, part []byte) api.Request {
	if r.MaxReply > 0 {
		r.MaxReply = min(r.MaxReply+2*uint64(len(r.Command)-len(part)), math.MaxInt32)
	}
	r.Command = part
	return r
}

// longReplyBytes returns the total length of a batch's long replies. Duplicates do not count,
// because they share the memory of the stored reply.
func longReplyBytes(results []api.Result) (sum int) {
	for i := range results {
		if n := bodyOf(&results[i]).len(); n > longReply && !results[i].Replayed {
			sum += n
		}
	}
	return sum
}

// unacknowledgedBytes returns the total length of the long replies that a node session still holds
// after the batches up to number ack are acknowledged.
func (n *nodeSession) unacknowledgedBytes(ack uint64) int {
	if n == nil {
		return 0
	}
	sum := n.long
	for number := n.acked + 1; sum > 0 && number <= min(ack, n.number); number++ {
		sum -= deque.At(&n.results, int(number-n.acked-1)).long
	}
	return sum
}
