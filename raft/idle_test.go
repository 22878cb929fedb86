package raft

import "testing"

// A host may sleep through idle ticks, so none of them may have work for it.
func TestIdleTicksHaveNoWork(t *testing.T) {
	members := Restored{Snapshot: SnapshotMeta{Members: Members{Voters: firstIDs(3)}}}
	nodes := map[NodeID]*Raft{}
	for _, id := range firstIDs(3) {
		nodes[id] = New(Config{ID: id}, members)
	}
	for tick := range 400 {
		for id, r := range nodes {
			sleeper := r.Clone()
			for slept := range r.IdleTicks() {
				sleeper.Tick()
				if rd, ok := sleeper.Ready(); ok {
					t.Fatalf("tick %d: idle tick %d of n%d has the work %+v", tick, slept+1, id, rd)
				}
			}
			r.Tick()
		}
		if isConnected := tick%200 < 100; isConnected {
			exchange(nodes, func(AppendEntries) bool { return true })
		}
		for _, r := range nodes {
			finishWork(r)
		}
	}
}

// With the default of 5 ticks between heartbeats, a silence of 10 ticks ends the idle ticks.
func TestIdleTicksByState(t *testing.T) {
	follower := func() *Raft {
		r := newFollower(1)
		r.Step(Message{From: 2, To: 1, Term: 1, Body: Heartbeat{}})
		return r
	}
	leader := func() *Raft {
		r := leaderOf(t, 3, 0)
		finishWork(r)
		r.Step(ack(2, 1, 1))
		r.Step(ack(3, 1, 1))
		return r
	}
	ticks := func(n int) func(*Raft) {
		return func(r *Raft) {
			for range n {
				r.Tick()
			}
		}
	}
	for _, c := range []struct {
		name  string
		node  func() *Raft
		input func(*Raft)
		want  int
	}{
		{"follower after a heartbeat", follower, ticks(0), 10},
		{"follower after a silence", follower, ticks(7), 3},
		{"follower after a long silence", follower, ticks(11), 0},
		{"follower without a leader", func() *Raft { return newFollower(1) }, ticks(0), 0},
		{"leader between heartbeats", leader, ticks(1), 3},
		{"leader with silent peers", leader, ticks(10), 0},
		{"leader with a pending write", leader, func(r *Raft) { _ = r.Propose(nil) }, 0},
		{"leader during a transfer", leader, func(r *Raft) { _ = r.Transfer(2) }, 0},
		{"leader that probes a peer", leader, func(r *Raft) { r.Unreachable(2) }, 0},
	} {
		r := c.node()
		c.input(r)
		r.Ready()
		if got := r.IdleTicks(); got != c.want {
			t.Errorf("a %s has %d idle ticks, want %d", c.name, got, c.want)
		}
	}
}
