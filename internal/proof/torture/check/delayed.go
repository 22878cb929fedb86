package check

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// The check gives each delayed item the earliest time at which it may become due. It cannot use the
// exact time, because clients see neither log time nor the jitter of a backoff.

// wallClockSlack is how far the cluster's wall clock may be ahead of the clients'.
const wallClockSlack = time.Second

// withoutWallClock returns an operation's arguments, in which a push's wall-clock time (At) is
// converted to the shortest delay that it allows. It adds no delay if the push turned out not to be
// delayed: At may already have passed, and the response has no IDs of delayed items. began is the
// start of the run.
func (a *act) withoutWallClock(began time.Time) *history.Args {
	args := a.op.Args
	if args.At != "" {
		at, _ := time.Parse(time.RFC3339, args.At) // history.Read has checked it
		earliest := int64(at.Add(-wallClockSlack).Sub(began))
		if r := a.deeds()[0].result; r == nil || len(r.IDs) > 0 || earliest > a.ret {
			args.DelayMs = int(max(1, earliest/1e6-a.call/1e6))
		}
	}
	return &args
}

// minBackoffMs returns the shortest delay after a lease fails, or 0 if it has no backoff.
func minBackoffMs(l model.Lease) uint64 {
	limit := cmp.Or(l.Backoff.MaxMs, uint64(time.Hour.Milliseconds()))
	whole := min(l.Backoff.Ms, limit)
	for range l.Deliveries - 1 {
		whole = min(2*whole, limit)
	}
	return (whole + 1) / 2
}

// removeJitter removes the random part of each backoff that a nack in request r has started, which
// leaves the shortest possible backoff. before and t are the states before and after r. It changes
// only stacks that r has replaced, and so none that t shares with before.
func (t things) removeJitter(before things, r *request) {
	for _, d := range r.deeds() {
		was, _ := before[d.args.Stack].(*model.Stack)
		now, _ := t[d.args.Stack].(*model.Stack)
		if d.do != history.Nack || d.args.DelayMs > 0 || was == nil || now == nil || now == was {
			continue
		}
		l := slices.IndexFunc(was.Leases, func(l model.Lease) bool { return l.Number == d.args.Lease })
		i := slices.IndexFunc(now.Delayed, func(x model.Delayed) bool { return x.ID == d.args.Lease })
		if l >= 0 && i >= 0 {
			now.Delayed[i].At = r.context.LogTime + minBackoffMs(was.Leases[l])
		}
	}
}

// delivered returns the states that can follow t when one delayed item of s enters its stack. There
// is one state for each item that can be due at or before the time `by`. The values of one push
// have consecutive IDs, and must become due in that order.
func (t things) delivered(name string, s *model.Stack, by, version uint64) (all []things) {
	for _, d := range s.Delayed {
		if d.At <= by && (d.Returns || !slices.ContainsFunc(s.Delayed, func(x model.Delayed) bool {
			return !x.Returns && x.At == d.At && x.ID+1 == d.ID
		})) {
			next := maps.Clone(t)
			next[name] = s.Deliver(model.NewContext(&statemachine.Context{Version: version}), name, d.ID)
			all = append(all, next)
		}
	}
	return all
}

// explainDelayed reports whether the list of delayed items that the client received (told) matches
// the model's rows, in any order. An item has a placeholder ID if the push or reserve that would
// have returned its ID got no response. explainDelayed then stores the real ID in t.
func (t things) explainDelayed(name string, rows []execution.Row, told []history.Item) bool {
	for _, item := range told {
		i := slices.IndexFunc(rows, func(r execution.Row) bool {
			return string(r.Value) == item.Value && int(r.Deliveries) == item.Deliveries &&
				(r.Number == item.ID || r.Number >= unknownOp) &&
				item.Job == wantedJob(r.Job, item.Job) &&
				(item.Job == 0 || r.Error == "" || r.Error == item.Error) // see dropUnobserved
		})
		if i < 0 {
			return false
		}
		if s, ok := t[name].(*model.Stack); ok && rows[i].Number != item.ID {
			known := *s
			known.Delayed, t[name] = slices.Clone(s.Delayed), &known
			for j, d := range known.Delayed {
				if d.ID == rows[i].Number {
					known.Delayed[j].ID = item.ID
				}
			}
		}
		rows = slices.Delete(rows, i, i+1)
	}
	return len(rows) == 0
}
