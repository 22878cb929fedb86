package statemachine

import (
	"math"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A machine bounds what one command costs, but an entry holds the commands of many clients. So from
// cluster version 4 on, each batch has a budget. Once the batch has spent it, only cheap commands
// are executed, and the others are refused with CodeOverload. The first command of a node that has
// no replies outstanding is always executed, so a retry gets through.
//
// These constants decide what an entry does: changing one needs a cluster version.
const (
	// batchBudget is spent by Outcome.Cost, and by the long replies of the node's earlier batches
	// that it has not acknowledged.
	batchBudget = 32 << 20

	// cheapCost is what a command may cost past the budget, besides twice its own length.
	cheapCost = 64 << 10

	// entrySteps is spent by the scripts of an entry, also by those that are undone. After that,
	// requests with scripts are refused with CodeOverload. A request with MaxReply is a trial: if its
	// scripts need more than a few steps, it is refused with CodeLongScript. From cluster version
	// api.RefusalsSince on, all this holds for plain Redis commands too, unless they are cheap.
	entrySteps = 10_000_000
)

// meters reports whether the costs of the machine's commands are bounded as of this entry.
func (s *State) meters() bool {
	return s.traits.Metering.isEnabled() && s.point.Version >= api.MeteredSince
}

// allowance returns Context.Allowance for the next request of the batch, and the code with which
// the request is refused if it costs more.
func (s *State) allowance(r *api.Request) (int, api.Code) {
	switch own := 2 * len(r.Command); {
	case !s.meters():
	case s.spent >= batchBudget && (r.MaxReply == 0 || r.MaxReply > cheapCost):
		return cheapCost + own, api.CodeOverload
	case r.MaxReply > 0:
		return int(r.MaxReply) + own, api.CodeLargeReply
	}
	return 0, ""
}

// charge adds a command's steps to the entry, and its cost to the batch. The cost of a command that
// one of these two budgets has stopped does not count.
func (s *State) charge(outcome *Outcome) {
	s.steps += outcome.Steps
	if outcome.Refusal == NotRefused || outcome.Refusal == OverQuota {
		s.spent += outcome.Cost
	}
}

// mayRunLong reports whether a command can take many steps when it is not a trial.
func (s *State) mayRunLong(command []byte) bool {
	mayRunLong := s.traits.Metering.MayRunLong
	return mayRunLong != nil && s.point.Version >= api.RefusalsSince && mayRunLong(command)
}

// Shorten returns a request with a part of its command. The part keeps the allowance of the whole,
// which grows with the command's length.
func Shorten(r api.Request, part []byte) api.Request {
	if r.MaxReply > 0 {
		r.MaxReply = min(r.MaxReply+2*uint64(len(r.Command)-len(part)), math.MaxInt32)
	}
	r.Command = part
	return r
}

// longBytes sums the long replies of a batch. A duplicate shares the reply that is stored.
func longBytes(results []api.Result) (sum int) {
	for i := range results {
		if n := bodyOf(&results[i]).len(); n > longReply && !results[i].Replayed {
			sum += n
		}
	}
	return sum
}

// outstanding sums the long replies that a node's session holds once ack has been applied.
func (n *nodeSession) outstanding(ack uint64) int {
	if n == nil {
		return 0
	}
	sum := n.long
	for number := n.acked + 1; sum > 0 && number <= min(ack, n.number); number++ {
		sum -= deque.At(&n.results, int(number-n.acked-1)).long
	}
	return sum
}
