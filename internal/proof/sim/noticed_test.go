package sim

import (
	"maps"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

// TestAlsoNotices breaks more properties, by hand.
func TestAlsoNotices(t *testing.T) {
	for name, c := range map[string]struct {
		property string
		sabotage func(w *world, l, f *server)
	}{
		"a vote for nobody that stands": {oneVote, func(w *world, l, f *server) {
			hard := raft.HardState{CurrentTerm: 1 << 20, VotedFor: l.id}
			w.check.ready(f, &replica.Effects{Ready: raft.Ready{
				Append: raft.Append{Seq: f.seen.seq + 1, Hard: hard},
			}})
		}},
		"a match that falls": {monotony, func(w *world, l, f *server) {
			was := append([]raft.Progress(nil), l.seen.status.Progress...)
			was[1].Match++
			w.check.matches(l, was)
		}},
		"a match that falls beside a new member": {monotony, func(w *world, l, f *server) {
			was := append([]raft.Progress(nil), l.seen.status.Progress...)
			was[1].Match++
			w.check.matches(l, was[1:])
		}},
		"another result": {rightAnswer, func(w *world, l, f *server) {
			ownBatch(w, l, api.Request{Command: popOther}, &api.Result{
				Outcome: api.NotApplied, Code: api.CodeExpired, Index: w.truth.Index + 1, Serial: 1 << 20,
			})
		}},
		"a batch that was not its session's next": {rightAnswer, func(w *world, l, f *server) {
			w.truth.results(l, &statemachine.EntryDone{Index: 7, Batches: []statemachine.BatchDone{{
				Number: 1 << 20, Status: statemachine.BatchApplied,
			}}})
		}},
		"another draw on another replica": {equalDraws, func(w *world, l, f *server) {
			op := acknowledgedWrite(t, w).done.Op
			w.draws.of[op]++
			w.draws.drew(op, w.draws.of[op]-1)
			w.draws.check()
		}},
		"one draw for two requests": {equalDraws, func(w *world, l, f *server) {
			firstOp := slices.Min(slices.Collect(maps.Keys(w.draws.of)))
			w.draws.drew(1<<40, w.draws.of[firstOp])
			w.draws.check()
		}},
		"one that is no voter stands": {votersOnly, func(w *world, l, f *server) {
			w.check.first.Voters = []raft.NodeID{l.id}
			f.seen.status.Role = raft.PreCandidate
			w.check.stands(f)
		}},
		"another directory of its number stands": {votersOnly, func(w *world, l, f *server) {
			f.record, f.seen.status.Role = &record{node: f.id}, raft.Candidate
			w.check.stands(f)
		}},
		"a leader that is removed leads on": {votersOnly, func(w *world, l, f *server) {
			l.seen.status.Members.Voters = []raft.NodeID{f.id}
			w.check.leads(l)
		}},
		"a voter that is silent": {votersOnly, func(w *world, l, f *server) {
			f.seen.since, f.seen.stirred = 1, false
			f.ticks = 1000
			f.writer.busy = false
			w.check.stands(f)
		}},
		"a log with another end than its disk": {logMatching, func(w *world, l, f *server) {
			m := &f.record.handed
			m.terms[len(m.terms)-1]--
			w.check.observe(f)
		}},
		"a wiped one is met": {oldDirectory, func(w *world, l, f *server) {
			w.check.met(l, w.incarnation())
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w, l, f := ended(t)
			breaks(t, c.property, func() { c.sabotage(w, l, f) })
		})
	}
}

// ownBatch lets the log have another batch of a node, which says that it came to this result.
func ownBatch(w *world, h *server, r api.Request, said *api.Result) {
	b := api.Batch{Node: uint64(h.id), Boot: h.identity.Boot, Requests: []api.Request{r}}
	for done := false; !done; {
		b.Number++
		all := w.truth.Apply(0, 0, []api.Batch{b})
		w.truth.done = append(w.truth.done, all)
		done = all[0].Status == statemachine.BatchApplied
	}
	done := statemachine.BatchDone{
		Number: b.Number, Status: statemachine.BatchApplied, Results: []api.Result{*said},
	}
	w.truth.results(h, &statemachine.EntryDone{
		Index: w.truth.Index, Batches: []statemachine.BatchDone{done},
	})
}

// attemptOn finds the attempt by which an operation was executed.
func (c *clients) attemptOn(op *operation) *attempt {
	for i := range c.attempts {
		a := &c.attempts[i]
		r := c.world.truth.Result(a.named)
		if &c.ops[a.op] == op && r != nil && r.Outcome == api.Applied {
			return a
		}
	}
	return nil
}

// indexOf finds an operation.
func (c *clients) indexOf(op *operation) int {
	for i := range c.ops {
		if &c.ops[i] == op {
			return i
		}
	}
	return -1
}
