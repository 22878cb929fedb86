package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// fate is what a node knows of a request as far as it has applied the log.
func (w *world) fate(at, of *node, o *op) api.FateState {
	id := api.RequestID{Node: uint64(of.id), Boot: of.boot, Serial: o.serial}
	f, err := api.DecodeFate(at.state.Answer(api.RequestQuery, api.EncodeRequestID(nil, id)))
	at.check(err)
	return f.State
}

// A line holds back what a node says to the leader, for longer than a request has time, and then
// delivers it, perhaps when the leader has lost leadership and regained it. The caller was told
// that the outcome is unknown, and learned after the deadline that nothing of it is in the log:
// that stays so.
func TestHeldBackOnTheWay(t *testing.T) {
	for _, regained := range []bool{false, true} {
		w, l := quiet(t, defaults(3, 77))
		n := w.follower()
		other := w.nodes[6-l.id-n.id-1]
		var held []any
		w.drop(func(from, to raft.NodeID, m any) bool {
			if from == n.id && to == l.id {
				held = append(held, m)
			}
			return from == n.id
		})
		o := w.submit(n, 1000)
		w.run(6000)
		w.expect(o, api.Unknown, api.CodeOutcomeUnknown)
		for from, to := l, other; regained; from, to = to, from {
			if err := from.replica.Engine().Transfer(to.id); err != nil {
				t.Fatal(err)
			}
			from.pump()
			w.until(1000, "leadership is handed over", func() bool { return w.leader() == to })
			if to == l {
				break
			}
		}
		later := w.submit(other, 1000)
		w.until(100, "another write", later.done)
		if f := w.fate(l, n, o); w.leader() != l || f != api.FateAbsent {
			t.Fatalf("it is %v, and n%d leads", f, w.leader().id)
		}
		w.keep = nil
		for _, m := range held {
			w.send(n.id, l.id, m)
		}
		w.run(8000)
		if f := w.fate(l, n, o); f != api.FateRefused {
			t.Errorf("regained=%v: 5 s after its deadline it was absent, and then it is %v", regained, f)
		}
		w.settle()
	}
}

// slowLine carries one message at a time from a node to the leader, consensus first, as package
// transport does.
type slowLine struct {
	w          *world
	from, to   *node
	first      []any
	rest       []any
	busy       bool
	perForward uint64 // ms
	forwards   int
}

func (s *slowLine) put(from, to raft.NodeID, m any) bool {
	if from != s.from.id || to != s.to.id {
		return true
	}
	if _, ok := m.(raft.Message); ok {
		s.first = append(s.first, m)
	} else {
		s.rest = append(s.rest, m)
	}
	s.next()
	return false
}

func (s *slowLine) next() {
	lane := &s.first
	if len(*lane) == 0 {
		lane = &s.rest
	}
	if s.busy || len(*lane) == 0 {
		return
	}
	m, takes := (*lane)[0], uint64(1)
	*lane = (*lane)[1:]
	if _, ok := m.(api.Forward); ok {
		takes = s.perForward
		s.forwards++
	}
	s.busy = true
	s.w.at(takes, func() {
		s.busy = false
		if s.to.up {
			s.to.receive(s.from.id, m)
		}
		s.next()
	})
}

// A batch may take longer than RetryMs to arrive: it is taken when it does.
func TestLargeBatchOnASlowLine(t *testing.T) {
	w, l := quiet(t, defaults(3, 80))
	s := &slowLine{w: w, from: w.follower(), to: l, perForward: 5 * w.o.config.RetryMs}
	w.keep = s.put
	o := w.submit(s.from, 60_000)
	w.until(2*s.perForward, "the answer", o.done)
	if s.forwards > 3 {
		t.Errorf("it was sent %d times", s.forwards)
	}
}

// A line may deliver all it carries in bursts.
func TestBursts(t *testing.T) {
	w, l := quiet(t, defaults(3, 84))
	n, every := w.follower(), 2*w.o.config.RetryMs
	var held []any
	w.drop(func(from, to raft.NodeID, m any) bool {
		if from != n.id || to != l.id {
			return false
		}
		held = append(held, m)
		return true
	})
	var burst func()
	burst = func() {
		for _, m := range held {
			l.receive(n.id, m)
		}
		held = nil
		w.at(every, burst)
	}
	burst()
	o := w.submit(n, 60_000)
	w.until(3*every, "the answer", o.done)
}

// A request waits on its line behind others, none of which takes long. It is not applied when its
// caller may have learned that it never will be.
func TestDelaysAddUp(t *testing.T) {
	w, l := quiet(t, defaults(3, 81))
	s := &slowLine{w: w, from: w.follower(), to: l, perForward: w.o.config.RetryMs * 9 / 10}
	w.keep = s.put
	w.run(10) // the follower needs the leader's clock before it sends a batch
	for range unpacedBatches - 1 {
		w.submit(s.from, 20_000)
	}
	o := w.submit(s.from, 300)
	w.run(301)
	absent := uint64(0)
	for w.fate(l, s.from, o) == api.FateAbsent && w.now < o.inv+20_000 {
		absent = w.now - o.inv
		w.submit(l, 1000)
		w.run(10)
	}
	if f := w.fate(l, s.from, o); f != api.FateRefused {
		t.Errorf("it has 300 ms, was absent after %d, and then it is %v", absent, f)
	}
	if s.forwards != unpacedBatches {
		t.Errorf("the line has carried %d batches, want one for each request", s.forwards)
	}
}

// A leader that began with another idea of log time than the others have, for it had just started,
// leaves none behind that would have the next one refuse what is new.
func TestAfterAnIdleMinute(t *testing.T) {
	w, l := quiet(t, defaults(3, 78))
	w.submit(l, 1000)
	w.run(60_000)
	b := w.follower()
	b.crash()
	b.start()
	w.run(1000)
	if err := l.replica.Engine().Transfer(b.id); err != nil {
		t.Fatal(err)
	}
	l.pump()
	w.run(2000)
	if w.leader() != b {
		t.Fatal("leadership was not handed over")
	}
	b.crash()
	var ops []*op
	for _, n := range w.nodes {
		if n.up {
			ops = append(ops, w.submit(n, 10_000))
		}
	}
	w.run(5000)
	for _, o := range ops {
		w.expect(o, api.Applied, "")
	}
}

// Where a question and its answer take longer than RetryMs, a node's writes get through all the
// same.
func TestLongWay(t *testing.T) {
	o := defaults(3, 100)
	o.netMin, o.netMax = 60, 60
	w, _ := quiet(t, o)
	w.run(1000)
	w.until(1000, "the answer", w.submit(w.follower(), 10_000).done)
}

// One answer of the leader comes late; then its line is fast again. Nobody's request is too late.
func TestOneLateAnswer(t *testing.T) {
	w, l := quiet(t, defaults(3, 95))
	n := w.follower()
	w.run(1000)
	held := false
	w.drop(func(_, to raft.NodeID, m any) bool {
		a, ok := m.(api.ReadAnswer)
		if held || !ok || to != n.id {
			return false
		}
		held = true
		w.at(190, func() { n.receive(l.id, a) })
		return true
	})
	w.until(1000, "held", func() bool { return held })
	w.run(192)
	o := w.submit(n, 100)
	w.run(20)
	w.expect(o, api.Applied, "")
}
