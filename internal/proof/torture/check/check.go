// Package check decides whether a history is correct: there must be an order of all operations that
// fits their times, and in which a store of one process would have given the same answers
// (linearizability). Things that no transaction connects are checked each by itself.
//
// It merges all requests that share an idempotency key into one operation, which lasts from the
// first call to the first response. Then it checks:
//
//   - exactly once: Each acknowledged value is in its stack at the end, or was taken exactly once.
//     A rejected value never appears, and one with an unknown outcome at most once. A pop with an
//     unknown outcome excuses as many missing values as it requested. A counter is the sum of its
//     increments, and a decision has one proposed value.
//   - repeats: All requests with one idempotency key have the same command and get the same
//     response. A request without a key is never answered as a duplicate.
//   - monotone: Every HTTP response has a log index, and an operation that begins after another has
//     returned reflects no lower index. A revision of a key has one value. The lease IDs of a stack
//     rise.
//   - watched: The watcher receives each change once and in order, and no change that no client
//     made.
//   - returned: An item popped by a client that disconnects is never both delivered and stored, nor
//     stored twice, and it keeps its score. It may be missing only if the pop got no reply, and
//     either the client did not read to the end, or its node was killed or took the full 4 s to
//     stop.
//   - linearizable: There is an order of all operations in which each takes effect between its call
//     and its response, the commands of a pipeline keep their order, and all responses are correct.
//     An operation with an unknown outcome may take effect at any time after its call, or never.
//     Porcupine searches for that order, which can take exponential time.
//
// Package model, a reference implementation of the store, defines the correct responses. Expiry
// follows log time, which clients do not see. So the check finds a TTL, lease or delay that ends
// early, but not one that ends late.
//
// The checker's own tests alter real histories, one response at a time, and require the checker to
// reject each altered history (internal/proof/torture/torture_test.go: tamper).
package check

import (
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// The properties.
const (
	Once         = "exactly once" // acknowledged: there once; refused: never; unknown: at most once
	Repeats      = "repeats"      // under one key there is one answer
	Monotone     = "monotone"     // what begins later reflects no earlier index
	Watched      = "watched"      // whoever watches keys hears each change once, in their order
	Returned     = "returned"     // a client that leaves during a pop loses no item, and doubles none
	Linearizable = "linearizable" // some order that fits the times explains all answers
)

// Problem is a property that a history breaks.
type Problem struct {
	Property string
	Thing    string // a stack, key or decision that it is about; "" for none
	Text     string // a sentence without a full stop
}

func (p Problem) String() string { return p.Property + ": " + p.Text }

// Report is the result of a check, with how much was checked.
type Report struct {
	Problems  []Problem
	Undecided []string // stacks, keys and decisions for which no order was found in time

	Ops, Acted, Pushes, Repeated int // requests; operations; acknowledged values; repeats
	Events                       int // that were heard by who watches keys
	Stacks, Keys, Decisions      int
	Collections                  int // hashes, sets, sorted sets and streams
	Parts, Longest               int // checked each by itself; most operations in one
	Open                         int // operations of unknown outcome
	Unread                       int // stacks that could not be read completely at the end
	Unanswered                   int // departures with a pop whose reply was not written
	LostInKills                  int // items of those that are missing because of a kill
	Took                         time.Duration

	history *history.History
	parts   []*part
}

// OK reports whether every property holds. An undecided stack counts as a failure.
func (r *Report) OK() bool { return len(r.Problems) == 0 && len(r.Undecided) == 0 }

// Quick checks everything but linearizability. Its time is proportional to the size of the history.
func Quick(h *history.History) *Report {
	began := time.Now()
	r := &Report{history: h, Ops: len(h.Ops), Events: len(h.Events)}
	acts, problems := actsOf(h)
	r.Problems = problems
	r.parts = partsOf(acts)
	r.Acted, r.Repeated, r.Parts = len(acts), len(h.Ops)-len(acts), len(r.parts)
	for _, a := range acts {
		if a.fate == open {
			r.Open++
		}
	}
	for _, p := range r.parts {
		p.version = h.Header.ClusterVersion
		p.began, _ = time.Parse(time.RFC3339, h.Header.Began) // without it, no time has passed
		r.Longest = max(r.Longest, len(p.acts))
	}
	deeds := deedsOf(acts)
	r.once(deeds)
	r.departures(h)
	r.watched(h.Events, deeds)
	r.Problems = append(r.Problems, monotone(acts)...)
	r.Took = time.Since(began)
	return r
}

// All checks every property. Parts for which it finds no order within limit are undecided. Without
// a limit the search could take any time, and it uses more memory the longer it takes.
func All(h *history.History, limit time.Duration) *Report {
	r := Quick(h)
	began := time.Now()
	deadline := began.Add(limit)
	verdicts := make([]porcupine.CheckResult, len(r.parts))
	var next, mu = 0, sync.Mutex{}
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for {
				mu.Lock()
				i := next
				next++
				mu.Unlock()
				if i >= len(r.parts) {
					return
				}
				left := max(time.Until(deadline), time.Millisecond) // 0 would mean no limit
				verdicts[i] = porcupine.CheckOperationsTimeout(linear, operations(r.parts[i]), left)
			}
		})
	}
	workers.Wait()
	for i, p := range r.parts {
		switch verdicts[i] {
		case porcupine.Ok:
		case porcupine.Illegal:
			r.Problems = append(r.Problems, Problem{Linearizable, p.things[0], fmt.Sprintf("%s: no order "+
				"of %d operations is consistent with both their timing and their responses", p, len(p.acts))})
		default:
			r.Undecided = append(r.Undecided, p.String())
		}
	}
	r.Took += time.Since(began)
	return r
}
