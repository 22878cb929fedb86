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

// masterPollEvery is how often a node looks for a change of the master.
const masterPollEvery = 40 * time.Millisecond

// masterView is what this node knows of the master.
type masterView struct {
	last     atomic.Pointer[api.MemberStatus] // nil before the first; replaced if its address changes
	wasSelf  atomic.Bool                      // this node has been the master since its start
	wasAsked atomic.Bool                      // a client has asked it for the master

	changedAt atomic.Int64 // the uptime when another master followed the last one; 0 before

	mu       sync.Mutex
	seenAt   time.Time          // when there last was a master, or else the start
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
		return nil, time.Since(v.seenAt)
	}
	if v.seenAt = time.Now(); isSelf {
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

func (s *Server) isLeaving() bool { return s.stopping.Load() || s.Gateway.IsDraining() }

// watchMaster runs until Shutdown.
func (s *Server) watchMaster() {
	for sleep(s.running, masterPollEvery) {
		s.refreshMaster()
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
