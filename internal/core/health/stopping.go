package health

import (
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// StopVerdict says whether a voter that was asked to stop may do so now. It is part of a peer
// message.
type StopVerdict struct {
	MayStop bool           `json:"may_stop,omitempty"`
	Awaited Availabilities `json:"awaited,omitempty"` // the other voters that are not available
	// AreParted is set if the leader is to stop, and enough other voters are available, but they do
	// not reach each other and so could not elect a new leader.
	AreParted bool `json:"-"`
}

// Stop has the inputs for deciding whether a voter that was asked to stop may do so.
type Stop struct {
	Voter   raft.NodeID
	Members raft.Members
	Voters  Availabilities
	Waiting []raft.NodeID // the voters that wait for a verdict

	// Reaches reports whether one voter can reach another. It is set only if the stopping voter is the
	// leader, and the cluster version lets it poll its followers for that.
	Reaches func(from, to raft.NodeID) bool
}

// Judge decides whether the voter may stop. It may stop if a majority is available without it, and
// that majority can elect a leader if it needs one. It may also stop if waiting cannot help,
// because all the other running voters are about to stop too.
func (s *Stop) Judge() StopVerdict {
	hasMajority := s.Members.Quorum(s.remains)
	if hasMajority && s.canElect() || s.allStop() {
		return StopVerdict{MayStop: true}
	}
	awaited := maps.Clone(s.Voters)
	maps.DeleteFunc(awaited, func(id raft.NodeID, _ api.Availability) bool {
		return id == s.Voter || s.remains(id)
	})
	return StopVerdict{Awaited: awaited, AreParted: hasMajority}
}

// remains reports whether a voter is available after the stop.
func (s *Stop) remains(id raft.NodeID) bool {
	return id != s.Voter && s.Voters[id] == api.VoterAvailable
}

// canElect reports whether one of the remaining voters reaches a majority of them.
func (s *Stop) canElect() bool {
	return s.Reaches == nil || slices.ContainsFunc(s.Members.All(), func(heir raft.NodeID) bool {
		return s.remains(heir) && s.Members.Quorum(func(id raft.NodeID) bool {
			return id == heir || s.remains(id) && s.Reaches(heir, id)
		})
	})
}

// allStop reports whether all running voters were asked to stop, and the waiting ones are a
// majority.
func (s *Stop) allStop() bool {
	waits, stays := 0, 0
	for _, id := range s.Members.Voters {
		if id == s.Voter || slices.Contains(s.Waiting, id) {
			waits++
		} else if s.Voters[id] != api.VoterSilent && s.Voters[id] != api.VoterStopping {
			stays++
		}
	}
	// If the waiting voters are a minority, they keep waiting, because a silent voter may be back in a
	// moment. If no voter comes back, they soon find that they reach no majority, which also ends
	// their wait.
	return stays == 0 && waits > len(s.Members.Voters)/2
}

// addStopWarning adds the warning of a voter that was asked to stop, and is waiting.
func (v *View) addStopWarning(s *api.Status) {
	if v.StopWait == nil {
		return
	}
	cause := v.StopWait.Awaited.FormatUnavailable()
	switch {
	case v.StopWait.AreParted:
		cause = "the other voters do not reach each other, so they could elect no leader"
	case cause == "" && len(v.Raft.Members.Voters) < 3:
		cause = "a learner has yet to become a voter"
	case cause == "":
		cause = "no leader has confirmed that the other voters are available"
	}
	s.Warn(warning.WaitingToStop, "this node was asked to stop, but goes on serving until a majority "+
		"of the voters is available without it: "+cause+". It waits no longer than --stop-wait, and a "+
		"second signal stops it at once")
}
