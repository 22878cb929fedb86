package deploy

import (
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestAlertsFire(t *testing.T) {
	slow.Needs(t, "promtool")
	t.Parallel()
	run(t, root, "promtool", "check", "rules", "deploy/alerts.yml")
	run(t, root, "promtool", "test", "rules", "deploy/alerts_test.yml",
		"deploy/alerts_clusters_test.yml", "deploy/alerts_week_test.yml")
}

// TestEachAlertHasFiringAndSilentScene checks that the scenes of TestAlertsFire exist.
func TestEachAlertHasFiringAndSilentScene(t *testing.T) {
	t.Parallel()
	rules := readFile(t, root, "deploy/alerts.yml")
	scenes := readFile(t, root, "deploy/alerts_test.yml")
	alerts := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(rules, -1)
	if len(alerts) == 0 {
		t.Fatal("deploy/alerts.yml has no alerts")
	}
	for _, match := range alerts {
		name := match[1]
		for kind, pattern := range map[string]string{
			"fires":        `- alertname: ` + name + `\s+eval_time: \w+\s+exp_alerts:\s+- exp_labels`,
			"stays silent": `- \{alertname: ` + name + `, eval_time: \w+, exp_alerts: \[\]\}`,
		} {
			if !regexp.MustCompile(`(?m)^ +` + pattern).MatchString(scenes) {
				t.Errorf("deploy/alerts_test.yml has no scene in which %s %s", name, kind)
			}
		}
	}
}

// A rule that groups or matches series by only some of a cluster's labels merges clusters.
func TestAlertsKeepClustersApart(t *testing.T) {
	t.Parallel()
	rules := readFile(t, root, "deploy/alerts.yml")
	for _, match := range regexp.MustCompile(`\b(?:by|on) \((.*?)\)`).FindAllStringSubmatch(rules, -1) {
		if !strings.HasPrefix(match[1], "job, namespace, cluster") {
			t.Errorf("%q does not begin with job, namespace and cluster", match[0])
		}
	}
}
