package storeresp

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Every node takes writes, but clients treat each new answer of a sentinel as a failover. So all
// nodes name the same master. Each finds it in its own status, without further messages.

// masterPollEvery is how often a node looks for a change of the master, unless that is the
// leader.
const masterPollEvery = 40 * time.Millisecond

// masterView is what this node knows of the master.
type masterView struct {
	last     atomic.Pointer[api.MemberStatus] // nil before the first; replaced if its address changes
	wasSelf  atomic.Bool                      // this node has been the master since its start
	wasAsked atomic.Bool                      // a client has asked it for the master

	changedAt atomic.Int64 // the uptime when another master followed the last one; 0 before

	mu       sync.Mutex
	lostAt   time.Time          // since when there is no master; zero while there is one
	replayTo uint64             // the commit index when this node first reached a leader; 0 before
	feeds    map[*feed]struct{} // they are woken when last changes
}

// chooseMaster returns the leader, or nil while no leader serves. If the leader has no Redis port,
// it returns the member with such a port that started first, and so not one that has restarted.
// It never returns a non-voter.
func chooseMaster(s *api.Status, stopping bool) *api.MemberStatus {
	var others []*api.MemberStatus
	for i := range s.Members {
		m := &s.Members[i]
		switch isUp := m.Responding && (m.ID != s.NodeID || !stopping); {
		case !s.LeaderServes, s.LeaderID == 0, m.ID == s.LeaderID && !isUp:
			return nil
		case m.RESP == "" || !isUp || m.NonVoter:
		case m.ID == s.LeaderID:
			return m
		default:
			others = append(others, m)
		}
	}
	if len(others) == 0 {
		return nil
	}
	return slices.MinFunc(others, func(a, b *api.MemberStatus) int {
		return cmp.Or(cmp.Compare(a.StartedMs, b.StartedMs), cmp.Compare(a.ID, b.ID))
	})
}

// refreshMaster returns the master, or nil and for how long there has been none. It announces a
// change.
func (s *Server) refreshMaster() (master *api.MemberStatus, missingFor time.Duration) {
	v := &s.master
	v.mu.Lock()
	defer v.mu.Unlock()
	status, _ := s.Gateway.LocalStatus()
	master = chooseMaster(&status, s.isLeaving())
	if v.replayTo == 0 && status.StaleMs != api.NeverHeardMs {
		v.replayTo = status.Commit
	}
	isSelf := master != nil && master.ID == status.NodeID
	if master == nil || isSelf && (v.replayTo == 0 || status.Applied < v.replayTo) {
		if v.lostAt.IsZero() {
			v.lostAt = time.Now().Add(-unnoticedOutage(&status))
		}
		return nil, time.Since(v.lostAt)
	}
	v.lostAt = time.Time{}
	if isSelf {
		v.wasSelf.Store(true)
	}
	if last := v.last.Load(); last == nil || last.RESP != master.RESP {
		if last != nil {
			v.changedAt.Store(uptime())
		}
		v.last.Store(master)
		for f := range v.feeds {
			f.Wake()
		}
	}
	return master, 0
}

// unnoticedOutage estimates for how long a master has been missing that is only now found to be.
// A leader can stop serving without a change of the leadership, or this process can be paused.
func unnoticedOutage(s *api.Status) time.Duration {
	if s.StaleMs == api.NeverHeardMs || s.StaleMs < s.SilentMs {
		return 0
	}
	return time.Duration(s.StaleMs-s.SilentMs) * time.Millisecond
}

func (s *Server) isLeaving() bool { return s.stopping.Load() || s.Gateway.IsDraining() }

// watchMaster runs until Shutdown. While the leader is the master, only a change of the leadership
// can bring another master.
func (s *Server) watchMaster() {
	for {
		leadership, changed := s.Leadership()
		var poll <-chan time.Time
		if master, _ := s.refreshMaster(); master == nil || master.ID != leadership.Leader {
			poll = time.After(masterPollEvery)
		}
		select {
		case <-s.running.Done():
			return
		case <-changed:
		case <-poll:
		}
	}
}

// follow wakes a feed at each change of the master, until unfollow is called.
func (v *masterView) follow(f *feed) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.feeds[f], f.announced = struct{}{}, v.last.Load()
}

func (v *masterView) unfollow(f *feed) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.feeds, f)
}
