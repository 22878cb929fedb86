package health

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

func TestNonVoterWarnings(t *testing.T) {
	roster := members.Roster{{Node: 2, Incarnation: strings.Repeat("b", 32), NonVoter: true}}
	withNonVoter := raft.Members{
		Voters: []raft.NodeID{1}, Learners: []raft.NodeID{2}, Directory: roster.Encode(nil),
	}
	const now = api.ClusterVersion
	two, up := []raft.NodeID{2}, Contact{Connected: true, Knows: now}
	for want, c := range map[string]struct {
		version  uint64
		contact  Contact
		problems NonVoterProblems
	}{
		"":                                  {version: now, contact: up},
		"is not responding. Writes":         {version: now},
		"has no space left":                 {now, up, NonVoterProblems{Full: two}},
		"is behind in applying":             {now, up, NonVoterProblems{Slow: two}},
		"is behind, and catches up":         {now, up, NonVoterProblems{Copying: two}},
		"is not responding, and holds back": {version: now - 1},
		"has no space left on its disk": {
			now - 1, Contact{Connected: true, HoldsUpgrades: true}, NonVoterProblems{Full: two},
		},
		"holds back cluster version": {version: now - 1, contact: Contact{Connected: true}},
	} {
		v := View{
			Raft:    raft.Status{ID: 1, Leader: 1, Role: raft.Leader, Members: withNonVoter},
			Contact: func(uint64) Contact { return c.contact }, NonVoters: c.problems,
		}
		v.Applied.Point.Version, v.Applied.Room = c.version, 1000
		s := v.Status()
		warns := s.WarningAdvisory && strings.HasPrefix(s.Warning, "node 2, a non-voter, "+want)
		if s.Health != api.HealthOK || want != "" && !warns || want == "" && s.Warning != "" {
			t.Errorf("want %q, got the health %s and the warning %q", want, s.Health, s.Warning)
		}
	}
}
