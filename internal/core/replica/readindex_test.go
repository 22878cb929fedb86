package replica

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

func TestReadIndexRoundTripsAtAFollower(t *testing.T) {
	for _, c := range []struct {
		nodes      int
		roundTrips uint64
	}{{3, 1}, {4, 2}, {5, 2}} {
		w, _ := clockWorld(t, c.nodes)
		w.run(1050)
		follower := w.follower()
		read := w.read(follower, api.ReadOptions{}, 1000)
		follower.pump()
		w.until(1000, "the read", read.done)
		if ms := read.ret - read.inv; ms != 2*w.o.netMax*c.roundTrips {
			t.Errorf("%+v: the read took %d ms", c, ms)
		}
	}
}

// answersAtOnce reports whether a leader answers a question without a round.
func answersAtOnce(l *node, from raft.NodeID, term raft.Term) bool {
	l.replica.out = Effects{}
	l.replica.Receive(from, api.ReadAsk{ID: 7, Term: uint64(term)})
	return slices.ContainsFunc(l.replica.out.Forward, func(m Outgoing) bool {
		answer, _ := m.Body.(api.ReadAnswer)
		return answer.OK
	})
}

func TestReadIndexNeedsTheTermAndTheClocks(t *testing.T) {
	w, _ := clockWorld(t, 3)
	w.run(1000)
	l, asker := w.leader(), w.follower().id
	term := l.replica.lead.term
	for _, asked := range []raft.Term{0, term - 1, term, term + 1} {
		if got := answersAtOnce(l, asker, asked); got != (asked == term) {
			t.Errorf("the leader of term %d answers term %d at once: %t", term, asked, got)
		}
	}
	l.replica.lead.clocks.ready = false
	if answersAtOnce(l, asker, term) {
		t.Error("the leader answers before it has polled the clocks")
	}
}

// TestReadIndexConfirmsOnlyTheAsker: a question may be older than the leader's own reads.
func TestReadIndexConfirmsOnlyTheAsker(t *testing.T) {
	w, _ := clockWorld(t, 3)
	w.run(1000)
	l, asker := w.leader(), w.follower().id
	w.isolate(l.id, true)
	read := w.read(l, api.ReadOptions{}, 1000)
	l.pump()
	if !answersAtOnce(l, asker, l.replica.lead.term) {
		t.Fatal("the question was not answered")
	}
	w.run(100)
	if read.done() {
		t.Error("a follower's question has confirmed a read at the leader")
	}
}

// TestReadIndexFarAway: the round trip grows to several times RetryMs, between all nodes.
func TestReadIndexFarAway(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		w, _ := clockWorld(t, nodes)
		w.run(1000)
		for w.o.netMax < 2*w.o.config.RetryMs {
			w.o.netMin += 10
			w.o.netMax += 10
			w.run(100)
		}
		for _, n := range []*node{w.leader(), w.follower()} {
			read := w.read(n, api.ReadOptions{}, 10_000)
			n.pump()
			w.until(8*w.o.netMax, "the read", read.done)
			if age := n.replica.StaleMs(); age > 8*w.o.netMax {
				t.Errorf("of %d nodes, n%d takes its state for %d ms old", nodes, n.id, age)
			}
		}
	}
}

func TestReadIndexLateAnswerServesOnlyEarlierReads(t *testing.T) {
	w, l := quiet(t, defaults(3, 33))
	n := w.follower()
	var answers []api.ReadAnswer
	w.drop(func(_, to raft.NodeID, m any) bool {
		answer, isAnswer := m.(api.ReadAnswer)
		if isAnswer && to == n.id {
			answers = append(answers, answer)
		}
		return isAnswer
	})
	earlier := w.read(n, api.ReadOptions{}, 5000)
	n.pump()
	later := w.read(n, api.ReadOptions{}, 5000)
	w.run(3 * w.o.config.RetryMs)

	n.receive(l.id, answers[0])
	w.run(10)
	if !earlier.done() || later.done() {
		t.Fatalf("served: the earlier read %t, the later one %t", earlier.done(), later.done())
	}
	if age := n.replica.StaleMs(); age < 3*w.o.config.RetryMs {
		t.Errorf("the late answer makes the state look %d ms old", age)
	}
	n.receive(l.id, answers[1])
	w.until(10, "the later read", later.done)
}

// TestReadIndexWithoutARoundHasTheEntryInFlight: a query about a request must wait for that entry.
func TestReadIndexWithoutARoundHasTheEntryInFlight(t *testing.T) {
	w, _ := clockWorld(t, 3)
	w.run(1000)
	l, asker := w.leader(), w.follower().id
	w.isolate(l.id, true)
	w.submit(l, 1000)
	w.run(20)
	if !answersAtOnce(l, asker, l.replica.lead.term) {
		t.Fatal("the question was not answered")
	}
	answer := l.replica.out.Forward[0].Body.(api.ReadAnswer)
	if answer.Flight != answer.Index+1 {
		t.Errorf("one entry is in flight, and the answer is %+v", answer)
	}
}
