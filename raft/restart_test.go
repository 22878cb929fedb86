package raft

import "testing"

// TestRestartsAreBounded: no message with entries arrives for a while, and all others do. The peer
// may drop the entries, or the small messages may overtake them.
func TestRestartsAreBounded(t *testing.T) {
	const window, heartbeats = 8, 100
	for _, entryBytes := range []int{100, 1000} { // the larger entries fit into no probe
		members := Restored{Snapshot: SnapshotMeta{Members: Members{Voters: []NodeID{1, 2}}}}
		nodes := map[NodeID]*Raft{}
		for _, id := range []NodeID{1, 2} {
			nodes[id] = New(Config{ID: id, MaxAppendBytes: 100, MaxInflight: window}, members)
		}
		leader := nodes[1]
		var isDropping bool
		var appends, dropped int
		tick := func() {
			leader.Tick()
			exchange(nodes, func(a AppendEntries) bool {
				appends++
				if isDropping && len(a.Entries) > 0 {
					dropped++
					return false
				}
				return true
			})
		}
		for range leader.config.ElectionTicks {
			nodes[2].Tick()
		}
		nodes[2].Ready() // its own pre-vote, if any, is lost
		for range 10 * leader.config.ElectionTicks {
			tick()
		}
		for range 2 { // progress restores the whole window
			isDropping = true
			appends = 0
			dropped = 0
			for range window {
				if err := leader.Propose(make([]byte, entryBytes)); err != nil {
					t.Fatal(err)
				}
			}
			for range heartbeats * leader.config.HeartbeatTicks {
				tick()
			}
			if dropped < 3*window || dropped > 2*window+heartbeats/5 || appends > heartbeats {
				t.Errorf("entries of %d bytes: %d messages, %d with entries", entryBytes, appends, dropped)
			}
			isDropping = false
			for range 10 * leader.config.HeartbeatTicks {
				tick()
			}
			if s := leader.Status(); s.Commit != s.LastIndex {
				t.Fatalf("ten heartbeats later, %d of %d entries are committed", s.Commit, s.LastIndex)
			}
		}
	}
}

// exchange delivers messages until there are none. arrives decides about each AppendEntries.
func exchange(nodes map[NodeID]*Raft, arrives func(AppendEntries) bool) {
	for isBusy := true; isBusy; {
		isBusy = false
		for id := range NodeID(len(nodes)) {
			r := nodes[id+1]
			ready, ok := r.Ready()
			isBusy = isBusy || ok
			for _, m := range append(ready.Send, ready.Append.After...) {
				if a, isAppend := m.Body.(AppendEntries); !isAppend || arrives(a) {
					nodes[m.To].Step(m)
				}
			}
			if ready.Append.Seq != 0 {
				r.Persisted(ready.Append.Seq)
			}
		}
	}
}
