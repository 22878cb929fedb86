package sim

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/raft"
)

// breaks demands that f breaks a property.
func breaks(t *testing.T, property string, f func()) {
	t.Helper()
	defer func() {
		t.Helper()
		broken, ok := recover().(failure)
		switch {
		case !ok:
			t.Errorf("%s: not noticed", property)
		case broken.property != property:
			t.Errorf("%s: taken for %s: %s", property, broken.property, broken.detail)
		case broken.detail == "" || strings.Contains(broken.detail, "%!"):
			t.Errorf("%s: said as %q", property, broken.detail)
		}
	}()
	f()
}

// ended is a run that went well, with its leader and a follower.
func ended(t *testing.T) (w *world, leader, follower *server) {
	t.Helper()
	w = scripted(3, 3)
	mustHold(t, w, "the run")
	for _, h := range w.hosts {
		if h.seen.status.Role == raft.Leader {
			leader = h
		} else {
			follower = h
		}
	}
	if leader == nil || follower == nil {
		t.Fatal("the run ended without a leader")
	}
	return w, leader, follower
}

// TestCheckerNotices breaks each property of the logs once, by hand.
func TestCheckerNotices(t *testing.T) {
	for property, sabotage := range map[string]func(w *world, l, f *server){
		electionSafety: func(w *world, l, f *server) {
			f.seen.status.Hard.CurrentTerm = l.seen.status.Hard.CurrentTerm
			w.check.elected(f)
		},
		leaderAppendOnly: func(w *world, l, f *server) {
			m := &l.record.handed
			w.check.ready(l, &replica.Effects{Ready: raft.Ready{Append: raft.Append{
				Seq: l.seen.seq + 1, Hard: m.hard,
				Entries: []raft.Entry{{Index: m.last(), Term: m.lastTerm()}},
			}}})
		},
		logMatching: func(w *world, l, f *server) {
			m := &f.record.handed
			m.terms = m.terms[:len(m.terms)-1]
			f.seen.status.Commit = 0
			w.check.ready(f, &replica.Effects{Ready: raft.Ready{Append: raft.Append{
				Seq: f.seen.seq + 1, Hard: m.hard,
				Entries: []raft.Entry{{Index: m.last() + 1, Term: m.lastTerm(), Data: []byte("?")}},
			}}})
		},
		leaderCompleteness: func(w *world, l, f *server) {
			f.record.handed.terms = f.record.handed.terms[:len(f.record.handed.terms)-1]
			f.seen.status.Hard.CurrentTerm++
			w.check.elected(f)
		},
		stateMachineSafety: func(w *world, l, f *server) {
			at := raft.Index(len(w.check.committed))
			w.check.applying(f, &raft.Entry{
				Index: at, Term: w.check.committed[at-1].term, Data: []byte("?"),
			})
		},
		committedOnQuorum: func(w *world, l, f *server) {
			for _, h := range w.hosts[1:] {
				h.record.durable.terms = nil
			}
			w.check.onQuorum(l)
		},
		durableFirst: func(w *world, l, f *server) {
			w.check.leaves(f, &raft.Message{
				From: f.id, To: l.id, Term: f.record.durable.hard.CurrentTerm + 1,
				Body: raft.AppendReply{},
			})
		},
		honestAcks: func(w *world, l, f *server) {
			m := &f.record.handed
			m.terms = append(m.terms, m.lastTerm())
			w.check.leaves(f, &raft.Message{
				From: f.id, To: l.id, Term: m.hard.CurrentTerm,
				Body: raft.AppendReply{Success: true, MatchIndex: m.last()},
			})
		},
		ownTerm: func(w *world, l, f *server) {
			l.seen.status.Hard.CurrentTerm++
			w.check.counted(l, 0)
		},
		oneVote: func(w *world, l, f *server) {
			f.record.durable.hard = raft.HardState{CurrentTerm: 1 << 20, VotedFor: l.id}
			w.check.voted(f, 1<<20, l.id)
			f.record.durable.hard.VotedFor = f.id
			w.check.voted(f, 1<<20, f.id)
		},
		monotony: func(w *world, l, f *server) {
			w.check.ready(f, &replica.Effects{Ready: raft.Ready{
				Apply: []raft.Entry{{Index: f.seen.applied + 2}},
			}})
		},
		equalState: func(w *world, l, f *server) {
			w.check.committed[f.state.Point().Index-1].hash++
			w.check.applied(f, f.state)
		},
		durability: func(w *world, l, f *server) {
			d := &f.record.durable
			found := raft.Restored{Hard: d.hard}
			for i := raft.Index(1); i < d.last(); i++ {
				term, _ := d.term(i)
				found.Entries = append(found.Entries, raft.Entry{Index: i, Term: term})
			}
			w.check.restored(f, &found)
		},
	} {
		w, l, f := ended(t)
		breaks(t, property, func() { sabotage(w, l, f) })
	}
}

// acknowledgedWrite is a write of the run that its client was told of.
func acknowledgedWrite(t *testing.T, w *world) *operation {
	t.Helper()
	for i := range w.clients.ops {
		if op := &w.clients.ops[i]; op.outcome == api.Applied && op.key != "" &&
			op.scope == "" && op.kind == api.MachineCommand {
			return op
		}
	}
	t.Fatal("no write under a key was acknowledged")
	return nil
}

// TestOracleNotices tells clients something wrong, once in every way.
func TestOracleNotices(t *testing.T) {
	// open opens an attempt, which came to the log as another one of the operation.
	open := func(w *world, h *server, op int) replica.Ticket {
		named := w.clients.attemptOn(&w.clients.ops[op]).named
		w.clients.attempts = append(w.clients.attempts,
			attempt{op: op, node: h.index, boot: h.boot, named: named})
		return replica.Ticket(len(w.clients.attempts))
	}
	fate := func(w *world, h *server, key string, s api.FateState) {
		w.clients.checkFate(h, api.RequestID{Key: key}, api.EncodeFate(nil, api.Fate{State: s}),
			w.truth.Index)
	}
	executed := func(w *world, op *operation, index uint64) {
		a := w.clients.attemptOn(op)
		r := api.Request{Serial: a.named.Serial, Identity: a.identity, Command: op.command}
		b := api.Batch{Node: a.named.Node, Boot: a.named.Boot}
		w.clients.executed(&b, &r, &api.Result{Index: index})
	}
	for name, c := range map[string]struct {
		property string
		sabotage func(w *world, h *server, op *operation)
	}{
		"acknowledged, never committed": {exactlyOnce, func(w *world, h *server, op *operation) {
			ticket, result := open(w, h, w.clients.indexOf(op)), op.result
			w.clients.attempts[ticket-1].named.Serial = 1 << 20
			w.clients.onAnswer(h, ticket, &result)
		}},
		"not applied, and executed": {exactlyOnce, func(w *world, h *server, op *operation) {
			ticket := open(w, h, w.clients.indexOf(op))
			w.clients.onAnswer(h, ticket, &api.Result{Outcome: api.NotApplied, Code: api.CodeExpired})
		}},
		"executed twice": {exactlyOnce, func(w *world, h *server, op *operation) {
			executed(w, op, op.done.Index+1)
		}},
		"refused, then executed": {exactlyOnce, func(w *world, h *server, op *operation) {
			op.done, w.clients.attemptOn(op).outcome = nil, api.NotApplied
			executed(w, op, 1<<20)
		}},
		"executed in the past": {linearizability, func(w *world, h *server, op *operation) {
			op.done, op.floor = nil, 1<<20
			executed(w, op, 7)
		}},
		"another reply": {rightAnswer, func(w *world, h *server, op *operation) {
			ticket, result := open(w, h, w.clients.indexOf(op)), op.result
			result.Reply = execution.EncodeReply(nil, execution.Reply{Size: 1 << 20})
			w.clients.onAnswer(h, ticket, &result)
		}},
		"answered twice": {rightAnswer, func(w *world, h *server, op *operation) {
			ticket, result := open(w, h, w.clients.indexOf(op)), op.result
			w.clients.onAnswer(h, ticket, &result)
			w.clients.onAnswer(h, ticket, &result)
		}},
		"a stale read": {linearizability, func(w *world, h *server, op *operation) {
			ticket := open(w, h, w.clients.indexOf(op))
			w.clients.attempts[ticket-1].floor = 9
			w.clients.onRead(h, ticket, &api.ReadResult{Index: 8})
		}},
		"a wrong read": {rightAnswer, func(w *world, h *server, op *operation) {
			op.command = native.EncodeQuery(nil, native.GetStack{Stack: w.clients.names[op.stack]})
			ticket := open(w, h, w.clients.indexOf(op))
			w.clients.onRead(h, ticket, &api.ReadResult{
				Index: w.truth.Index, Reply: execution.EncodeReply(nil, execution.Reply{Size: 1 << 20}),
			})
		}},
		"told that it never can, then executed": {exactlyOnce,
			func(w *world, h *server, op *operation) {
				w.clients.never(w.clients.attemptOn(op).named)
				op.done = nil
				executed(w, op, 1<<20)
			}},
		"its key is settled, then executed": {exactlyOnce, func(w *world, h *server, op *operation) {
			w.clients.never(api.RequestID{Key: op.key})
			op.done = nil
			executed(w, op, 1<<20)
		}},
		"another fate than the log's": {rightAnswer, func(w *world, h *server, op *operation) {
			fate(w, h, op.key, api.FateAbsent)
		}},
		"pending, and executed before": {rightAnswer, func(w *world, h *server, op *operation) {
			fate(w, h, op.key, api.FatePending)
		}},
		"waits, and is said not to": {rightAnswer, func(w *world, h *server, op *operation) {
			c, about := &w.clients, &api.RequestID{Key: op.key}
			a := &c.attempts[open(w, h, c.indexOf(op))-1]
			a.taken, a.identity, a.began = true, op.identity(""), w.now
			c.ops = append(c.ops, operation{about: about})
			c.attempts = append(c.attempts,
				attempt{op: len(c.ops) - 1, node: h.index, boot: h.boot, began: w.now})
			question := len(c.attempts)
			c.handed(h, []int{question})
			c.checkPending(h, &c.attempts[question-1], api.EncodeFate(nil, api.Fate{State: api.FateAbsent}))
		}},
		"an item too many": {equalState, func(w *world, h *server, op *operation) {
			modelOf(w).Apply(&statemachine.Context{Index: w.truth.Index, Settings: w.truth.Settings},
				native.EncodeCommand(nil,
					native.Push{Stack: w.clients.names[0], Values: [][]byte{[]byte("x")}}))
			w.truth.compare(h)
		}},
		"no answer": {"Deadline", func(w *world, h *server, op *operation) {
			ticket := open(w, h, w.clients.indexOf(op))
			w.clients.attempts[ticket-1].began = w.now
			x := &w.clients.all[0]
			x.op, x.ticket, x.waiting = w.clients.indexOf(op), ticket, true
			w.clients.onTimeout(0, uint64(ticket))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w, l, _ := ended(t)
			op := acknowledgedWrite(t, w)
			breaks(t, c.property, func() { c.sabotage(w, l, op) })
		})
	}
}

// TestAssertionIsReported: a panic anywhere ends one world, with its words and a replay command.
func TestAssertionIsReported(t *testing.T) {
	w := scripted(4, 3)
	w.always(100*ms, func() { panic("a rule of ours") })
	r := w.report()
	if r.Property != "Assertion" || !strings.HasPrefix(r.Detail, "a rule of ours\n") {
		t.Errorf("%q: %q", r.Property, r.Detail)
	}
	if r.OK() || !strings.Contains(r.String(), "FAIL Assertion") {
		t.Errorf("report %v", &r)
	}
}
