package metrics

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// scrapeVoters returns the metrics of a node whose voters all respond, and have these
// availabilities.
func scrapeVoters(role string, voters ...api.Availability) string {
	s := Sample{Status: api.Status{NodeID: 1, Role: role}}
	for i, a := range voters {
		s.Status.Members = append(s.Status.Members,
			api.MemberStatus{ID: uint64(i + 1), Voter: true, Responding: true, Availability: a})
	}
	return string(New(func() Sample { return s }).Text())
}

func TestVotersAvailableIsAbsentAtFollower(t *testing.T) {
	if strings.Contains(scrapeVoters("follower", "", "", ""), prefix+"voters_available") {
		t.Error("a follower reports the available voters, which only the leader decides")
	}
}

// panelQuery returns the query of a panel of the Grafana dashboard, with "All" for each variable.
func panelQuery(t *testing.T, title string) string {
	t.Helper()
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(readFile(t, "deploy/grafana.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, panel := range dashboard.Panels {
		if panel.Title == title {
			return regexp.MustCompile(`\$\w+`).ReplaceAllString(panel.Targets[0].Expr, ".*")
		}
	}
	t.Fatalf("the dashboard has no panel %q", title)
	return ""
}

// TestFailuresToleratedPanel evaluates the panel's query on the scrapes of a leader and a follower.
func TestFailuresToleratedPanel(t *testing.T) {
	slow.Long(t)
	const ok = api.VoterAvailable
	query := panelQuery(t, "Failures tolerated")
	sample := regexp.MustCompile(`(?m)^(` + prefix + `(?:voters\w*|is_leader)) (\d+)$`)
	tests := "tests:\n"
	for _, c := range []struct {
		name, leader string
		want         int
	}{
		{"healthy", scrapeVoters("leader", ok, ok, ok), 1},
		{"silent", scrapeVoters("leader", ok, ok, api.VoterSilent), 0},
		{"full", scrapeVoters("leader", ok, ok, api.VoterFull), 0},
		{"behind", scrapeVoters("leader", ok, ok, api.VoterBehind), 0},
		{"stopping", scrapeVoters("leader", ok, ok, api.VoterStopping), 0},
		{"full leader", scrapeVoters("leader", api.VoterFull, ok, ok), 0},
		{"two full", scrapeVoters("leader", ok, api.VoterFull, api.VoterFull), -1},
		{"one of five", scrapeVoters("leader", ok, ok, ok, ok, api.VoterFull), 1},
	} {
		tests += fmt.Sprintf("- name: %s\n  input_series:\n", c.name)
		for node, scrape := range []string{c.leader, scrapeVoters("follower", "", "", "")} {
			for _, m := range sample.FindAllStringSubmatch(scrape, -1) {
				tests += fmt.Sprintf("  - {series: '%s{job=\"drystone\",instance=\"%d\"}', values: '%s'}\n",
					m[1], node, m[2])
			}
		}
		tests += fmt.Sprintf("  promql_expr_test:\n  - {expr: %q, exp_samples: [{value: %d}]}\n",
			query, c.want)
	}
	path := filepath.Join(t.TempDir(), "tests.yml")
	if err := os.WriteFile(path, []byte(tests), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, nil, "test", "rules", path)
}
