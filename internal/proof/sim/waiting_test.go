package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var popOther = native.EncodeCommand(nil, native.Pop{Stack: "other", Count: 1, End: keyspace.Top})

// queueFor is somebody who may wait at a node for a stack, which has so many items, by what the log
// says.
func queueFor(w *world, h *server, items uint64) replica.Ticket {
	c := &w.clients
	stack := w.plan.stacks
	c.names = append(c.names[:stack], "other")
	push := native.Push{Stack: "other", Values: make([][]byte, items)}
	modelOf(w).Apply(&statemachine.Context{Index: 1}, native.EncodeCommand(nil, push))
	c.ops = append(c.ops, operation{stack: stack, waits: true, command: popOther})
	c.attempts = append(c.attempts,
		attempt{op: len(c.ops) - 1, node: h.index, boot: h.boot, waits: true})
	return replica.Ticket(len(c.attempts))
}

// TestWaitingNotices breaks what is checked of those who wait, by hand.
func TestWaitingNotices(t *testing.T) {
	sleeps := func(w *world, h *server) {
		ticket := queueFor(w, h, 0)
		wait := &api.Wait{Names: []string{"other"}, AtMostMs: 1 << 20, TimeoutMs: 1000}
		h.events.Writes = append(h.events.Writes, host.Write{
			Ticket: ticket, Wait: wait, Request: api.Request{Command: popOther},
		})
		w.done = false
		w.always(second, func() { w.done = true })
		h.wake()
		w.run()
	}
	finds := func(w *world, h *server, items uint64, reply byte) {
		w.clients.checkLook(h, queueFor(w, h, items), &replica.Query{Kind: api.WaitQuery},
			&api.ReadResult{Reply: []byte{reply}, Index: w.truth.Index})
	}
	for name, c := range map[string]struct {
		property string
		sabotage func(w *world, h *server)
	}{
		"an item is there, and somebody sleeps": {noOfferLost, func(w *world, h *server) {
			sleeps(w, h)
			w.clients.checkQueues(h)
			queueFor(w, h, 1)
			w.clients.checkQueues(h)
		}},
		"a pop need not wait, says a node": {rightAnswer, func(w *world, h *server) {
			finds(w, h, 0, 0)
		}},
		"it must, says a node": {rightAnswer, func(w *world, h *server) {
			finds(w, h, 1, 1)
		}},
		"an old look": {linearizability, func(w *world, h *server) {
			ticket := queueFor(w, h, 0)
			w.clients.attempts[ticket-1].floor = w.truth.Index
			w.clients.checkLook(h, ticket, &replica.Query{Kind: api.WaitQuery},
				&api.ReadResult{Reply: []byte{1}, Index: w.truth.Index - 1})
		}},
		"a try in vain that was served": {rightAnswer, func(w *world, h *server) {
			queueFor(w, h, 0)
			ownBatch(w, h, api.Request{Try: true, Command: popOther}, &api.Result{Outcome: api.Applied})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w, _, f := ended(t)
			breaks(t, c.property, func() { c.sabotage(w, f) })
		})
	}
}

// TestNobodyWaitsForAnIllNode: the only client stands in line at a node with a slow clock, which
// stops just then. It goes to another node before the cluster seems to get nothing done.
func TestNobodyWaitsForAnIllNode(t *testing.T) {
	met := 0
	for seed := range uint64(20) {
		p := quiet(3)
		p.clients, p.reads, p.waits, p.timeoutMs = 1, 0, 1_000_000, []uint64{10_000}
		for i := range p.skew {
			p.skew[i] = rateMin - rateTrue
		}
		o := Options{Seed: seed, Duration: time.Second, MinOps: 30}.onStore()
		w := newPlannedWorld(o, p, random{seed})
		w.always(o.Duration.Microseconds()+1, func() {
			x := &w.clients.all[0]
			if at := x.waiting && w.clients.attempts[x.ticket-1].waits; at && w.phase == phaseCore {
				h := w.hosts[w.clients.attempts[x.ticket-1].node]
				w.cureAll()
				h.ill = true
				w.pause(h)
				met++
			}
		})
		mustHold(t, w, fmt.Sprintf("seed %d", seed))
	}
	if met == 0 {
		t.Error("the client never stood in line")
	}
}

// TestQuestionBesideItsRequest: a node takes a request, and in the same moment a question about the
// number that it gives to it.
func TestQuestionBesideItsRequest(t *testing.T) {
	w, h, _ := ended(t)
	c := &w.clients
	id := api.RequestID{Node: uint64(h.id), Boot: h.identity.Boot, Serial: 1 << 20}
	c.ops = append(c.ops, operation{about: &id})
	for range 2 {
		c.attempts = append(c.attempts,
			attempt{op: len(c.ops) - 1, node: h.index, boot: h.boot, began: w.now})
	}
	request, question := len(c.attempts)-1, len(c.attempts)
	questions := c.hands(h, &host.Events{
		Writes: []host.Write{{Ticket: replica.Ticket(request)}},
		Reads:  []host.Read{{Ticket: replica.Ticket(question)}},
	})
	c.attempts[request-1].named = id
	c.handed(h, questions)
	c.checkPending(h, &c.attempts[question-1], api.EncodeFate(nil, api.Fate{State: api.FatePending}))
}
