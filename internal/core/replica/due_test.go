package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// timed is a store in which something is due a while after each write.
type timed struct {
	*store.Store
	ms   uint64
	due  []uint64
	done uint64 // so much was
}

func (m *timed) Apply(ctx *statemachine.Context, cmd []byte) statemachine.Outcome {
	m.due = append(m.due, ctx.LogTime+m.ms)
	return m.Store.Apply(ctx, cmd)
}

func (m *timed) Traits() statemachine.Traits {
	t := m.Store.Traits()
	t.Hashing.Hash, t.Expiry.Due, t.Expiry.Expire = m.Hash, m.Due, m.Expire
	return t
}

func (m *timed) Due() uint64 {
	if len(m.due) == 0 {
		return 0
	}
	return m.due[0]
}

func (m *timed) Expire(ctx *statemachine.Context) (outcome statemachine.Outcome) {
	for len(m.due) > 0 && m.due[0] <= ctx.LogTime {
		outcome.ExtraOps++
		m.due, m.done = m.due[1:], m.done+1
	}
	return outcome
}

func (m *timed) Hash() uint64 { return statemachine.Mix(m.Store.Hash(), m.done) }

// timedWorld is a cluster of three that knows of things that fall due 300 ms after each write, once
// three writes of one entry are applied.
func timedWorld(t *testing.T, seed uint64) (w *world, l *node) {
	o := defaults(3, seed)
	o.dueMs = 300
	w = newWorld(t, o)
	l = w.elect()
	w.until(1000, "the settings are applied", func() bool { return l.state.Point().Op > 0 })
	for range 3 {
		w.push(l, 0)
	}
	l.pump()
	w.until(1000, "the writes are applied", func() bool { return l.state.Point().Op == 4 })
	return w, l
}

// TestWhatIsDueTakesOneEntry, which the leader appends within a tick. Before and after an idle
// cluster appends nothing.
func TestWhatIsDueTakesOneEntry(t *testing.T) {
	w, l := timedWorld(t, 1)
	due, before := l.state.Point().Due, l.core.proposals
	w.until(1000, "something is due", func() bool { return l.replica.clock.read(w.now) >= due })
	if l.core.proposals != before {
		t.Fatal("the leader proposes before anything is due")
	}
	w.run(l.w.o.config.TickMs + 5) // a round trip, too
	if at := l.state.Point(); at.Op != 7 || at.Due != 0 || at.LogTime > due+w.o.config.TickMs {
		t.Errorf("what was due at %d leaves the state at %+v", due, at)
	}
	w.run(5000)
	if l.core.proposals != before+1 {
		t.Errorf("%d entries for what was due at once", l.core.proposals-before)
	}
	w.settle()
}

// TestALeaderThatIsCutOffAppendsOnce for what is due, and its successor does the same. It is done
// once.
func TestALeaderThatIsCutOffAppendsOnce(t *testing.T) {
	w, l := timedWorld(t, 2)
	before := l.core.proposals
	w.isolate(l.id, true)
	w.run(10_000)
	next := w.leader()
	if l.core.proposals > before+1 || next == l || next.state.Point().Op != 7 {
		t.Errorf("%d entries of n%d; n%d is at %+v", l.core.proposals-before, l.id, next.id,
			next.state.Point())
	}
	w.settle()
	if at := l.state.Point(); at.Op != 7 || at.Due != 0 {
		t.Errorf("at last: %+v", at)
	}
}

// TestFullDisksKeepTheirRoom: what is due waits there, as requests do.
func TestFullDisksKeepTheirRoom(t *testing.T) {
	w, l := timedWorld(t, 3)
	for _, n := range w.nodes {
		n.replica.SetSpace(api.SpaceNone)
	}
	w.run(3000)
	if at := w.leader().state.Point(); at.Op != 4 || at.Due == 0 {
		t.Errorf("without room: %+v", at)
	}
	w.settle()
	if at := l.state.Point(); at.Op != 7 {
		t.Errorf("with room again: %+v", at)
	}
}

// TestTheCalendarIsCorrected when it is behind, or ahead by more than a second, and log time stays
// as it is.
func TestTheCalendarIsCorrected(t *testing.T) {
	const year2027 = 1_800_000_000_000
	w, l := quiet(t, defaults(1, 4)) // a single node's clock is the majority's
	write := func(shows uint64) statemachine.Point {
		t.Helper()
		l.replica.SetCalendar(shows)
		before := l.state.Point()
		w.push(l, 0)
		l.pump()
		w.until(1000, "a write", func() bool { return l.state.Point().Op > before.Op })
		after := l.state.Point()
		if passed := after.LogTime - before.LogTime; passed > 100 {
			t.Errorf("log time goes on by %d ms", passed)
		}
		return after
	}
	if at := write(0); at.Calendar != 0 {
		t.Errorf("a leader without a calendar: %+v", at)
	}
	first := write(year2027)
	if first.Calendar+first.LogTime != year2027 {
		t.Errorf("the first calendar: %+v", first)
	}
	if at := write(year2027 - 800); at.Calendar != first.Calendar {
		t.Errorf("ahead by less than a second: %+v after %+v", at, first)
	}
	for _, shows := range []uint64{year2027 + 200, year2027 - 3_600_000, year2027} {
		if at := write(shows); at.Calendar+at.LogTime != shows {
			t.Errorf("it shows %d: %+v", shows, at)
		}
	}
	now := l.state.Point().Calendar + l.replica.clock.read(w.now)
	if at := write(now + 1); at.Calendar+at.LogTime != now+1 {
		t.Errorf("behind %d by a millisecond: %+v", now+1, at)
	}
	if at := write(5); at.Calendar != 1 {
		t.Errorf("in 1970: %+v", at)
	}
	w.settle()
}

// TestRollingRestartKeepsLogTime: what will be due is not put off by the time since the last entry.
func TestRollingRestartKeepsLogTime(t *testing.T) {
	slow.Long(t)
	for seed := range uint64(6) {
		o := defaults(3, seed)
		o.dueMs = 3_600_000
		w := newWorld(t, o)
		l := w.elect()
		w.push(l, 0)
		w.run(60_000)
		behind := w.now - l.replica.clock.read(w.now)
		for _, n := range w.nodes {
			n.crash()
			w.run(1000)
			n.start()
			w.run(1000)
		}
		if now := w.now - w.elect().replica.clock.read(w.now); now > behind+200 {
			t.Errorf("seed %d: log time has lost %d ms", seed, now-behind)
		}
	}
}

// TestFrequentRestartsKeepLogTime: a quiet node that restarts every 3 s still ends a TTL of 30 s.
func TestFrequentRestartsKeepLogTime(t *testing.T) {
	o := defaults(1, 1)
	o.dueMs = 30_000
	w := newWorld(t, o)
	n := w.elect()
	w.push(n, 0)
	w.until(1000, "something will be due", func() bool { return n.state.Point().Due > 0 })
	for range 13 {
		w.run(3000)
		n.crash()
		n.start()
	}
	w.run(1000)
	if at := n.state.Point(); at.Due != 0 || at.LogTime < 30_000 {
		t.Errorf("after 40 s: %+v", at)
	}
}
