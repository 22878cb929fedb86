package host

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// No majority includes a non-voter, so one that is slow, full or down costs the cluster nothing
// but a warning.

// ErrRestoredNonVoter refuses a restored directory for a node that is to be a non-voter.
var ErrRestoredNonVoter = errors.New("the data directory holds restored data, so this node would " +
	"found a new cluster, as a voter. To found it, start the node as a voter. To add a non-voter " +
	"to the restored cluster, start it with an empty directory")

// NonVoterProblems lists the non-voters that do not keep up. Only a leader knows them.
type NonVoterProblems struct {
	Full    []raft.NodeID // their disk or memory is full
	Slow    []raft.NodeID // they are behind in applying the log
	Copying []raft.NodeID // they need a snapshot
}

// NonVoterProblems returns the problems as of the last tick. The caller may keep the result.
func (h *Host) NonVoterProblems() NonVoterProblems { return h.nonVoters }

func (h *Host) checkNonVoters(s *raft.Status) {
	var found NonVoterProblems
	for _, p := range s.Progress {
		switch {
		case !h.inForce.Roster.IsNonVoter(p.ID):
		case h.replica.PeerSpace(p.ID) >= api.SpaceLow:
			found.Full = append(found.Full, p.ID)
		case slices.Contains(h.replica.PeersBehind(), p.ID):
			found.Slow = append(found.Slow, p.ID)
		case p.State == raft.ProgressSnapshot:
			found.Copying = append(found.Copying, p.ID)
		}
	}
	h.nonVoters = found
}

// isStuckNonVoter reports whether a follower is a non-voter that is silent, full or slow. The
// leader retains no log for it. A healthy one needs that log to catch up while writes go on.
func (h *Host) isStuckNonVoter(p raft.Progress) bool {
	return h.inForce.Roster.IsNonVoter(p.ID) && (p.QuietTicks > h.config.Clock.Quiet ||
		slices.Contains(h.nonVoters.Full, p.ID) || slices.Contains(h.nonVoters.Slow, p.ID))
}

// addNonVoterWarning adds one warning about the non-voters among s.Members that have a problem.
func (v *View) addNonVoterWarning(s *api.Status) {
	var problems []string
	for _, m := range s.Members {
		if !m.NonVoter || m.ID == s.NodeID {
			continue
		}
		if problem := v.formatNonVoterProblem(m, s.ClusterVersion); problem != "" {
			problems = append(problems, fmt.Sprintf("node %d, a non-voter, %s", m.ID, problem))
		}
	}
	if len(problems) > 0 {
		s.Warn(warning.NonVoterUnavailable, strings.Join(problems, "; ")+". Writes are not affected")
	}
}

func (v *View) formatNonVoterProblem(m api.MemberStatus, version uint64) string {
	id := raft.NodeID(m.ID)
	switch c := v.Contact(m.ID); {
	case version < api.ClusterVersion && !c.Connected:
		return fmt.Sprintf("is not responding, and holds back cluster version %d until it is back or "+
			"removed", version+1)
	case version < api.ClusterVersion && c.Knows <= version:
		return fmt.Sprintf("holds back cluster version %d until it is upgraded or removed", version+1)
	case !m.Responding:
		return "is not responding"
	case slices.Contains(v.NonVoters.Full, id):
		return "has no space left on its disk or in its memory"
	case slices.Contains(v.NonVoters.Slow, id):
		return "is behind in applying the log"
	case slices.Contains(v.NonVoters.Copying, id):
		return "is behind, and catches up from a snapshot"
	}
	return ""
}

// asksAsNonVoter reports whether this node's hello asks to be admitted as a non-voter. A repair
// keeps the role that the member had, whatever its flag says.
func (m *Membership) asksAsNonVoter() bool {
	return m.config.Hello.NonVoter && m.self.Identity.Cluster == "" && m.repair == nil
}

// refuseEarlyNonVoter refuses a non-voter before its cluster version. The member that is asked
// must do that, because its leader may run an older release, which would admit a voter.
func (m *Membership) refuseEarlyNonVoter(h wire.Hello) wire.HelloReply {
	switch version := m.self.Version; {
	case !h.NonVoter || version >= api.NonVotersSince:
		return wire.HelloReply{}
	case version == 0: // a new cluster is about to raise it
		return wire.HelloReply{Code: wire.HelloNotNow, Detail: members.TooEarly(version).Detail}
	}
	return wire.HelloReply{Code: wire.HelloVersion, Detail: members.TooEarly(m.self.Version).Detail}
}

// explainJoinRefusal returns the answer to a join request, with the true cause if a release without
// non-voters has refused one.
func (m *Membership) explainJoinRefusal(r *wire.HelloReply) *wire.HelloReply {
	if r == nil || !m.asksAsNonVoter() || r.Hello.Supports() >= api.NonVotersSince {
		return r
	}
	return &wire.HelloReply{Code: wire.HelloVersion, Hello: r.Hello, Detail: fmt.Sprintf(
		"non-voters need cluster version %d, which its release does not support: upgrade all nodes",
		api.NonVotersSince)}
}

// awaitsUpgrade reports whether this node was refused as a non-voter by an older cluster.
func (m *Membership) awaitsUpgrade() bool {
	return m.asksAsNonVoter() && m.joining != nil && m.joining.code == wire.HelloVersion
}

// noteIgnoredNonVoter logs once that a member is no non-voter, although it was started as one.
func (m *Membership) noteIgnoredNonVoter() {
	id := &m.self.Identity
	e, listed := m.self.Applied.Roster.Find(id.Node, id.Incarnation)
	if !m.config.Hello.NonVoter || m.notedVoter || !listed || e.NonVoter {
		return
	}
	m.notedVoter = true
	if e.Promoted {
		m.note(Info, "this node was promoted, and stays a voter although it is configured as a non-voter")
		return
	}
	m.note(Warn, "this node is configured as a non-voter, but it joined as a voter, and stays one. "+
		"To make it a non-voter, run `drystone member replace`, and start it with an empty directory")
}
