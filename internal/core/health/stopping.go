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
}

// DecideStop decides whether a voter may stop. It may if a majority is available without it, or if
// waiting cannot help, because all the other voters that run are about to stop too. waiting has the
// voters that wait for such a verdict.
func DecideStop(
	self raft.NodeID, m raft.Members, a Availabilities, waiting []raft.NodeID,
) StopVerdict {
	hasMajority := func(voters []raft.NodeID) bool {
		others := 0
		for _, id := range voters {
			if id != self && a[id] == api.VoterAvailable {
				others++
			}
		}
		return others > len(voters)/2
	}
	if hasMajority(m.Voters) && (!m.Joint() || hasMajority(m.Next)) {
		return StopVerdict{MayStop: true}
	}
	waits, stays := 0, 0
	for _, id := range m.Voters {
		if id == self || slices.Contains(waiting, id) {
			waits++
		} else if a[id] != api.VoterSilent && a[id] != api.VoterStopping {
			stays++
		}
	}
	// If the waiting voters are a minority, a silent one may be back in a moment. Otherwise they soon
	// find that they reach no majority.
	if stays == 0 && waits > len(m.Voters)/2 {
		return StopVerdict{MayStop: true}
	}
	awaited := maps.Clone(a)
	maps.DeleteFunc(awaited, func(id raft.NodeID, availability api.Availability) bool {
		return id == self || availability == api.VoterAvailable
	})
	return StopVerdict{Awaited: awaited}
}

// addStopWarning adds the warning of a voter that was asked to stop, and is waiting.
func (v *View) addStopWarning(s *api.Status) {
	if v.StopWait == nil {
		return
	}
	cause := v.StopWait.Awaited.FormatUnavailable()
	if cause == "" {
		cause = "no leader has confirmed that the other voters are available"
	}
	s.Warn(warning.WaitingToStop, "this node was asked to stop, but goes on serving until a majority "+
		"of the voters is available without it: "+cause+". It waits no longer than --stop-wait, and a "+
		"second signal stops it at once")
}
