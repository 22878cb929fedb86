package statuscmd

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

func TestProblemsOfANonVoterOnlyWarn(t *testing.T) {
	urgent := &api.Status{Health: api.HealthOK}
	urgent.Warn(warning.DirectoryDamaged, "a file is damaged")
	for want, s := range map[string]*api.Status{
		"0 of 1 non-voter available":                   nil,
		"warning: node 4, a non-voter, is unreachable": nil,
		"warning: node 4, a non-voter, is disk_full":   {Health: api.HealthDiskFull},
		"warning: node 4, a non-voter, is quarantined": {Health: api.HealthQuarantined},
		"1 of 1 non-voter available":                   {Health: api.HealthDegraded},
		"warning: nodes 1 and 4 have both applied":     {Applied: 9, StateHash: "bb"},
		"warning: a file is damaged (node 4)":          urgent,
	} {
		leader := upVoter(1, "leader", api.HealthOK, 9, "aa")
		leader.Status.Application = api.Application{State: 1, Program: 2}
		o := viewOf(leader, NodeView{ID: 4, Learner: true, NonVoter: true, Status: s})
		o.Judge()
		o.Warnings = o.CompareNodes()
		var text strings.Builder
		o.print(&text)
		if !o.FullyHealthy() || !strings.Contains(text.String(), want) {
			t.Errorf("the check fails, or there is no %q, in\n%s", want, &text)
		}
	}
}
