package node

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

func TestTickerSkips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const never = math.MaxUint64
		clock := newTicker(time.Now(), 10*time.Millisecond)
		for _, turn := range []struct {
			name    string
			afterMs int // until the turn's event; 0: the turn waits for the timer
			atMs    uint64
			skipped int
			skip    int
			untilMs uint64
		}{
			{"the first tick", 0, 10, 0, 4, never},
			{"the tick after four idle ticks", 0, 60, 4, 4, never},
			{"an event that brings work", 25, 85, 2, 0, 0},
			{"the tick after that event", 0, 90, 0, 9, 111},
			{"the first tick after a deadline", 0, 120, 2, 9, 140},
			{"the tick at a deadline", 0, 140, 1, 2, never},
			{"an event that extends the sleep", 15, 155, 1, 3, never},
			{"the end of that sleep", 0, 190, 3, 3, never},
			{"an event after a pause", 1005, 1195, 3, 3, never},
			{"the one tick for that pause", 0, 1195, 0, 0, 0},
			{"the next tick", 0, 1200, 0, 0, 0},
		} {
			time.Sleep(time.Duration(turn.afterMs) * time.Millisecond)
			if turn.afterMs == 0 {
				<-clock.timer.C
			}
			now := time.Since(clock.start)
			skipped := clock.takeSkipped(now)
			if ms(now) != turn.atMs || skipped != turn.skipped || turn.afterMs == 0 && !clock.takeDue(now) {
				t.Fatalf("%s came at %v, after %d skipped ticks; want %+v", turn.name, now, skipped, turn)
			}
			clock.schedule(now, turn.skip, turn.untilMs)
		}
	})
}

func TestTickerMovedAfterItFired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := newTicker(time.Now(), time.Second)
		<-clock.timer.C
		clock.schedule(time.Second-1, 2, math.MaxUint64) // by a turn that began just before
		if clock.takeSkipped(time.Second) != 1 || clock.takeDue(time.Second) {
			t.Fatal("the tick was not counted exactly once")
		}
		clock.schedule(time.Second, 1, math.MaxUint64)
		if at := (<-clock.timer.C).Sub(clock.start); at != 3*time.Second {
			t.Errorf("the timer fired at %v, want 3s", at)
		}
	})
}

// skipsTicks reports whether the timer is set for a later tick than the next.
func (t *ticker) skipsTicks() bool { return t.next < t.wakeAt }

func TestIdleClusterSkipsTicks(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c, _ := hangable(t, 3, time.Minute, time.Second)
		do(t, c.Nodes[c.Leader()], "a")
		for _, n := range c.Nodes {
			poll.Eventually(t, "the node skips ticks", func() bool {
				m := n.joined()
				if m == nil {
					return false
				}
				m.loop.mu.Lock()
				defer m.loop.mu.Unlock()
				return m.loop.ticker.skipsTicks()
			})
		}
	})
}

// The test makes the node's sleep endless, so that a lost wake-up is more than a short delay.
func TestIdleNodeResumesTicks(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*testing.T, *member){
		"a write": func(t *testing.T, m *member) { do(t, m.Node, "a") },
		"a read":  func(t *testing.T, m *member) { tapeOf(t, m.Node) },
		"a call of the applier that hangs": func(t *testing.T, m *member) {
			m.applier.call(func() { <-t.Context().Done() })
		},
		"a retry of the writer": func(_ *testing.T, m *member) { m.startRole(&m.roles.writer) },
		"a handshake":           func(_ *testing.T, m *member) { m.Check(m.hello()) },
		"a drain": func(_ *testing.T, m *member) {
			m.inbox.put(func(e *host.Events) { e.Drain = true })
		},
	} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				n := alone(t, simdisk.NewMem(1))
				leads(t, n)
				m := n.joined()
				clock := &m.loop.ticker
				poll.Eventually(t, "the node sleeps", func() bool {
					m.loop.mu.Lock()
					defer m.loop.mu.Unlock()
					if !clock.skipsTicks() {
						return false
					}
					clock.wakeAt += time.Hour
					clock.timer.Stop()
					return true
				})
				event(t, m)
				poll.Eventually(t, "the timer is set again", func() bool {
					m.loop.mu.Lock()
					defer m.loop.mu.Unlock()
					return clock.wakeAt < time.Hour
				})
			})
		})
	}
}

func TestIdleNeedsBothRolesFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := roles{wake: make(chan struct{}, workerCount)}
		expect := func(when string, want bool) {
			t.Helper()
			s.checkIdle()
			if s.idle.Load() != want {
				t.Errorf("%s: idle is %v", when, !want)
			}
		}
		for _, r := range []*role{&s.writer, &s.applier} {
			r.step = func() { expect("during a step", false) }
			s.request(r)
			expect("before a step", false)
			s.run(s.take(anyRole))
			time.Sleep(999 * time.Millisecond)
			expect("soon after a step", false)
			time.Sleep(time.Millisecond)
			expect("a second after a step", true)
		}
	})
}
