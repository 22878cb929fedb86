package sim

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// put hands a configuration of these members to a node's disk, as the next entry of its log.
func put(h *server, m raft.Members) {
	log := &h.record.handed
	h.world.check.handedOver(h, &raft.Append{
		Seq: h.seen.seq + 1, Hard: log.hard,
		Entries: []raft.Entry{{
			Index: log.last() + 1, Term: log.lastTerm(), Kind: raft.EntryConfig,
			Data: raft.EncodeMembers(nil, m),
		}},
	})
}

// TestMembershipNotices breaks each property of the membership once, by hand.
func TestMembershipNotices(t *testing.T) {
	change := func(w *world, f func(m *raft.Members, r *members.Roster)) raft.Members {
		m := raft.Members{Voters: []raft.NodeID{1, 2, 3}}
		r := w.check.first.Roster
		f(&m, &r)
		m.Directory = r.Encode(nil)
		return m
	}
	joint := func(w *world, next ...raft.NodeID) raft.Members {
		return change(w, func(m *raft.Members, _ *members.Roster) {
			slices.Sort(next)
			m.Next = next
		})
	}
	decide := func(w *world, h *server, m raft.Members) {
		put(h, m)
		log := &h.record.handed
		w.check.decide(h, raft.Position{Index: log.last(), Term: log.lastTerm()})
	}
	// promote makes the follower f a learner, and checks its promotion.
	promote := func(w *world, l, f *server) {
		others := slices.DeleteFunc([]raft.NodeID{1, 2, 3}, func(id raft.NodeID) bool {
			return id == f.id
		})
		put(l, change(w, func(m *raft.Members, _ *members.Roster) {
			m.Voters = others
			m.Learners = []raft.NodeID{f.id}
		}))
		w.check.checkFitToVote(l, w.check.first, l.record.handed.last()+1)
	}
	for name, c := range map[string]struct {
		property string
		sabotage func(w *world, l, f *server)
	}{
		"two changes at once": {oneChange, func(w *world, l, f *server) {
			put(l, joint(w, 1, 2))
			put(l, joint(w, 1, 3))
			w.check.oneByOne(l)
		}},
		"before its first commit": {oneChange, func(w *world, l, f *server) {
			w.check.committed = w.check.committed[:0]
			put(l, joint(w, 1, 2))
			w.check.oneByOne(l)
		}},
		"without joint": {oneChange, func(w *world, l, f *server) {
			decide(w, l, change(w, func(m *raft.Members, _ *members.Roster) {
				m.Voters = []raft.NodeID{1, 2}
			}))
		}},
		"not by its log": {logDecides, func(w *world, l, f *server) {
			put(l, joint(w, 1, 2))
			w.check.configured(l)
		}},
		"a snapshot of others": {logDecides, func(w *world, l, f *server) {
			found := raft.Restored{Hard: f.record.durable.hard}
			for i := f.record.durable.base + 1; i <= f.record.durable.last(); i++ {
				term, _ := f.record.durable.term(i)
				found.Entries = append(found.Entries, raft.Entry{Index: i, Term: term})
			}
			found.Snapshot = raft.SnapshotMeta{
				LastIncludedIndex: f.record.durable.base, LastIncludedTerm: f.record.durable.baseTerm,
				Members: raft.Members{Voters: []raft.NodeID{1}},
			}
			f.record.saved, found.Entries = 0, nil
			f.record.durable.cut(f.record.durable.base + 1)
			w.check.restored(f, &found)
		}},
		"one that has nothing counts": {caughtUpFirst, func(w *world, l, f *server) {
			put(l, change(w, func(m *raft.Members, r *members.Roster) {
				m.Next = []raft.NodeID{1, 2, 3, 9}
				*r = append(*r, members.Entry{Node: 9, Incarnation: w.incarnation()})
			}))
		}},
		"one that is silent counts": {caughtUpFirst, func(w *world, l, f *server) {
			others := slices.DeleteFunc([]raft.NodeID{1, 2, 3}, func(id raft.NodeID) bool {
				return id == f.id
			})
			put(l, change(w, func(m *raft.Members, _ *members.Roster) {
				m.Voters, m.Learners = others, []raft.NodeID{f.id}
			}))
			l.ticks += int64(w.plan.raft.ElectionTicks) + latelySlack + 1
			put(l, change(w, func(m *raft.Members, _ *members.Roster) {
				m.Voters, m.Next = others, []raft.NodeID{1, 2, 3}
			}))
		}},
		"one that lacks old entries counts": {fitToVote, func(w *world, l, f *server) {
			f.record.durable.terms = nil
			f.record.durable.base = 1
			w.now += copiedWithin
			promote(w, l, f)
		}},
		"one that is full counts": {fitToVote, func(w *world, l, f *server) {
			l.recordSpace(f.record, api.ReadAsk{Space: api.SpaceLow})
			promote(w, l, f)
		}},
		"the rest is down": {enoughLeft, func(w *world, l, f *server) {
			l.ticks += int64(w.plan.raft.ElectionTicks) + latelySlack + 1
			put(l, joint(w, l.id, f.id))
		}},
		"a directory that is forgotten": {directories, func(w *world, l, f *server) {
			decide(w, l, change(w, func(_ *raft.Members, r *members.Roster) { *r = (*r)[:2] }))
		}},
		"a directory that changes": {directories, func(w *world, l, f *server) {
			decide(w, l, change(w, func(_ *raft.Members, r *members.Roster) {
				*r = append(*r, members.Entry{Node: 3, Generation: 1, Incarnation: w.incarnation()})
			}))
		}},
		"a boot that is used twice": {directories, func(w *world, l, f *server) {
			w.check.opened(f)
		}},
		"votes of another directory": {electedByQuorum, func(w *world, l, f *server) {
			for b := range w.check.votes {
				if b.voter != l.record {
					delete(w.check.votes, b)
				}
			}
			w.check.electedBy(l)
		}},
		"one that nobody named votes": {oldDirectory, func(w *world, l, f *server) {
			f.record.incarnation = "?"
			f.record.durable.hard = raft.HardState{CurrentTerm: 1 << 20, VotedFor: l.id}
			w.check.voted(f, 1<<20, l.id)
		}},
		"a removed one is heard": {oldDirectory, func(w *world, l, f *server) {
			s := *l.follows
			s.Voters = []raft.NodeID{l.id}
			l.follows = &s
			w.check.hears(l, f.record, &wire.Message{})
		}},
		"one set back is heard": {oldDirectory, func(w *world, l, f *server) {
			f.record.rolledBack = true
			w.check.hears(l, f.record, &wire.Message{})
		}},
		"a leader that is heard is left": {noDisruption, func(w *world, l, f *server) {
			f.heard = heard{leader: l.id, term: f.seen.status.Hard.CurrentTerm - 1, tick: f.ticks}
			w.check.stepped(f, &raft.Message{Body: raft.RequestVote{}}, true)
		}},
		"told that somebody is gone": {toldMembers, func(w *world, l, f *server) {
			w.check.told(&answered{by: l, request: api.AdminRequest{Op: api.AdminRemove, Node: 2},
				reply: api.AdminReply{Outcome: api.Applied, Index: 1}})
		}},
		"told of what is not committed": {toldMembers, func(w *world, l, f *server) {
			w.check.told(&answered{by: l, request: api.AdminRequest{Op: api.AdminList},
				reply: api.AdminReply{Outcome: api.Applied, Index: 1 << 20}})
		}},
		"told of a transfer that was none": {toldMembers, func(w *world, l, f *server) {
			clear(w.check.leaders)
			w.check.leaders[l.seen.status.Hard.CurrentTerm] = office{l.index, l.boot}
			w.check.told(&answered{by: l, elected: 1, term: 1 << 20,
				request: api.AdminRequest{Op: api.AdminTransfer, Node: uint64(f.id)},
				reply:   api.AdminReply{Outcome: api.Applied, Index: 1}})
		}},
		"a stale read is older than it says": {honestAge, func(w *world, l, f *server) {
			last := len(w.check.committed)
			w.check.committed[last-1].at = w.now - 10*ms
			shows := func(since int64, index int, staleMs uint64) {
				at := w.now - since
				w.check.ages(f, &attempt{began: at, shown: at},
					&api.ReadResult{Index: uint64(index), StaleMs: staleMs})
			}
			shows(0, last, 0)
			shows(10*ms, last-1, 0)
			shows(0, last-1, 10)
			shows(0, last-1, 5) // what it lacks was committed 10 ms before
		}},
		"a stale read is older than was wanted": {honestAge, func(w *world, l, f *server) {
			w.check.ages(f, &attempt{options: api.ReadOptions{MaxStaleMs: 10}},
				&api.ReadResult{Index: uint64(len(w.check.committed)), StaleMs: 11})
		}},
		"a hung disk leads on": {diskTimeout, func(w *world, l, f *server) {
			w.tryStuck(l)
			w.now += w.trialBound() + 1
			l.writer.Push(&host.Effects{Effects: replica.Effects{Ready: raft.Ready{
				Append: raft.Append{Seq: 1}}}})
			w.stuckOver()
		}},
		"a slow disk does not": {diskTimeout, func(w *world, l, f *server) {
			w.trySlow(l)
			w.elections++
			w.slowOver()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w, l, f := ended(t)
			breaks(t, c.property, func() { c.sabotage(w, l, f) })
		})
	}
}
