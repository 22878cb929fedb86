package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

const testEpochMs, dayMs = 1_800_000_000_000, 86_400_000

func (n *node) setClockError(ms int64) { n.replica.SetCalendar(uint64(testEpochMs+ms) + n.w.now) }

// clockWorld returns a cluster with right clocks, and its nodes, the leader first.
func clockWorld(t *testing.T, size int) (*world, []*node) {
	return clockWorldWith(t, defaults(size, 1))
}

func clockWorldWith(t *testing.T, o options) (*world, []*node) {
	w := newWorld(t, o)
	for _, n := range w.nodes {
		n.setClockError(0)
	}
	at := w.elect().id - 1
	w.wantClockError(0)
	return w, append(append([]*node{}, w.nodes[at:]...), w.nodes[:at]...)
}

// wantClockError writes, and checks how far the entry's wall clock is from the true time.
func (w *world) wantClockError(want int64) {
	w.t.Helper()
	l := w.elect()
	before := l.state.Point().Op
	w.push(l, 0)
	l.pump()
	w.until(1000, "a write", func() bool { return l.state.Point().Op > max(1, before) })
	at := l.state.Point()
	if got := int64(at.Calendar+at.LogTime-w.now) - testEpochMs; abs(got-want) > 20 {
		w.t.Errorf("the log's wall clock is off by %d ms, want %d", got, want)
	}
}

func TestWallClockFollowsAMajority(t *testing.T) {
	const down = 99
	for name, c := range map[string]struct {
		days  []int64 // the error of each clock, the leader's first
		want  int64
		warns bool
	}{
		"alone":                   {[]int64{1}, 1, false},
		"leader ahead":            {[]int64{1, 0, 0}, 0, true},
		"leader behind":           {[]int64{-1, 0, 0}, 0, true},
		"leader ahead, one down":  {[]int64{1, 0, down}, 0, true},
		"leader behind, one down": {[]int64{-1, 0, down}, 0, true},
		"one behind, one down":    {[]int64{0, -1, down}, 0, true},
		"followers ahead":         {[]int64{0, 1, 1}, 1, true},
		"all differ":              {[]int64{3, 2, 1}, 2, true},
		"all set back":            {[]int64{-1, -1, -1}, -1, false},
		"one of two ahead":        {[]int64{1, 0}, 0, true},
		"two of five ahead":       {[]int64{1, 1, 0, 0, 0}, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			w, nodes := clockWorld(t, len(c.days))
			for i, n := range nodes {
				if n.setClockError(c.days[i] * dayMs); c.days[i] == down {
					n.crash()
				}
			}
			w.run(2 * clockSampleMs)
			w.wantClockError(c.want * dayMs)
			for _, n := range nodes {
				if !n.up {
					continue
				} else if skew := n.replica.ClockSkew(); (skew.Node != 0) != c.warns {
					t.Errorf("n%d reports %+v", n.id, skew)
				}
				n.setClockError(0)
			}
			w.run(3 * clockPollMs)
			w.wantClockError(0)
			if skew := nodes[0].replica.ClockSkew(); skew.Node != 0 {
				t.Errorf("right clocks are reported as %+v", skew)
			}
		})
	}
}

// The first write after a day's outage has the new date, whichever node has lost its clock.
func TestWallClockAfterAnOutage(t *testing.T) {
	for i := range 6 {
		w, nodes := clockWorld(t, 3)
		for _, n := range nodes {
			n.crash()
			n.start()
			n.setClockError(dayMs)
		}
		nodes[i/2].setClockError([]int64{-dayMs, 9 * dayMs}[i%2])
		w.wantClockError(dayMs)
	}
}

// Each step forward brings the end of a TTL closer, so even a small error must not enter the log.
func TestWallClockIgnoresASlightlyFastLeader(t *testing.T) {
	w, nodes := clockWorld(t, 3)
	nodes[0].setClockError(ownClockMs - 20)
	w.wantClockError(0)
	nodes[2].crash()
	w.run(2 * clockSampleMs)
	w.wantClockError(0)
}

// After an outage, one slow clock and one missing clock hide that the log's wall clock is behind.
func TestWallClockMayLag(t *testing.T) {
	for version, wantMark := range map[uint64]bool{
		api.WallClockTTLsSince - 1: false, api.WallClockTTLsSince: true,
	} {
		o := defaults(3, 1)
		o.version = version
		o.config.MinVersion = version // the simulator also runs nodes below the floor
		w, nodes := clockWorldWith(t, o)
		w.wantLagMark(false)
		nodes[0].setClockError(dayMs) // one wrong clock beside two right ones
		w.run(2 * clockSampleMs)
		w.wantLagMark(false)

		nodes[2].crash()
		nodes[1].setClockError(-dayMs)
		nodes[0].setClockError(20_000)
		w.run(2 * clockSampleMs)
		w.wantClockError(0)
		w.wantLagMark(wantMark)

		nodes[2].start()
		nodes[2].setClockError(20_000)
		w.run(2 * clockSampleMs)
		w.wantClockError(20_000)
		w.wantLagMark(false)
	}
}

func TestWallClockOfFarNodesDoesNotLag(t *testing.T) {
	w, nodes := clockWorld(t, 3)
	w.o.netMin, w.o.netMax = 150, 150
	w.run(2 * clockSampleMs)
	for _, n := range nodes {
		n.setClockError(20_000) // the log's clock is behind, as after an outage
	}
	w.run(2 * clockSampleMs)
	w.wantLagMark(false)
}

// wantLagMark writes, and checks the api.Entry.ClockMayLag of that entry.
func (w *world) wantLagMark(want bool) {
	w.t.Helper()
	l := w.elect()
	write := w.push(l, 0)
	l.pump()
	w.until(1000, "a write", func() bool { return write.outcome == api.Applied })
	if w.lastEntry.ClockMayLag != want {
		w.t.Errorf("the entry has ClockMayLag %v", w.lastEntry.ClockMayLag)
	}
}

// A deadline on the wall clock may have passed during the outage.
func TestWallClockIsCorrectedBeforeARead(t *testing.T) {
	for seed := range uint64(6) {
		o := defaults(3, seed)
		o.dueMs = dayMs
		w := newWorld(t, o)
		for _, n := range w.nodes {
			n.setClockError(0)
		}
		w.wantClockError(0)
		w.o.diskMin, w.o.diskMax = 20, 20 // so that a read is faster than an entry
		for _, n := range w.nodes {
			n.crash()
			n.start()
			n.setClockError(dayMs)
		}
		n := w.nodes[seed%3]
		read := w.read(n, api.ReadOptions{}, 0)
		w.until(5000, "the read", func() bool { return read.outcome == api.Applied })
		if at := n.state.Point(); at.Calendar+at.LogTime < testEpochMs+dayMs {
			t.Errorf("seed %d: the read ran at %+v", seed, at)
		}
	}
}

func TestWallClockOfAnIdleCluster(t *testing.T) {
	w, nodes := clockWorld(t, 3)
	for _, n := range nodes {
		n.setClockError(dayMs)
	}
	proposals, off := w.proposals(), int64(0)
	w.keep = func(_, _ raft.NodeID, m any) bool {
		if a, ok := m.(api.ReadAnswer); ok {
			off = int64(a.Calendar+a.LogTime-w.now) - testEpochMs
		}
		return true
	}
	if w.run(3 * clockPollMs); off != dayMs || w.proposals() != proposals {
		t.Errorf("reads are off by %d ms, after %d entries", off, w.proposals()-proposals)
	}
}

func TestWallClockIgnoresTheDelayOfAnswers(t *testing.T) {
	w, nodes := clockWorld(t, 3)
	w.keep = func(from, _ raft.NodeID, m any) bool {
		_, delayed := m.(api.ClockAnswer)
		if delayed {
			w.at(10_000, func() { nodes[0].receive(from, m) })
		}
		return !delayed
	}
	for range 4 {
		w.run(4000)
		w.wantClockError(0)
		if skew := nodes[0].replica.ClockSkew(); skew.Node != 0 {
			t.Errorf("right clocks are reported as %+v", skew)
		}
	}
}
