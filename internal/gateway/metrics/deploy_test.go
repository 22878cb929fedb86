package metrics

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// These tests keep the alert rules, the dashboard and the docs in step with the metrics.

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func allMetrics() []byte {
	m := New(leaderSample)
	m.DeclareRequest("push", "applied")
	return m.Text(Queue{Name: "a\"\\\n", HasAge: true}, Queue{Name: "\xff\x00"})
}

func promtool(t *testing.T, stdin []byte, args ...string) {
	t.Helper()
	slow.Needs(t, "promtool")
	c := exec.Command("promtool", args...)
	c.Stdin = bytes.NewReader(stdin)
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%s: %v\n%s", c, err, out)
	}
}

func TestPromtoolAcceptsMetrics(t *testing.T) { promtool(t, allMetrics(), "check", "metrics") }

func TestAlertsFire(t *testing.T) {
	slow.Long(t)
	promtool(t, nil, "check", "rules", "../../../deploy/alerts.yml")
	promtool(t, nil, "test", "rules", "../../../deploy/alerts_test.yml")
}

func TestEachAlertHasTestAndRunbook(t *testing.T) {
	rules, tests := readFile(t, "deploy/alerts.yml"), readFile(t, "deploy/alerts_test.yml")
	manual := readFile(t, "docs/operate/monitoring.md")
	for _, match := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(rules, -1) {
		name := match[1]
		if !strings.Contains(tests, "- alertname: "+name+"\n") {
			t.Errorf("no test makes %s fire", name)
		}
		if !strings.Contains(rules, "docs/operate/monitoring.md#"+strings.ToLower(name)+"\n") ||
			!strings.Contains(manual, "\n### "+name+"\n") {
			t.Errorf("%s does not link to its section of docs/operate/monitoring.md", name)
		}
	}
}

func TestUsedMetricsExist(t *testing.T) {
	text := string(allMetrics())
	for _, path := range []string{"deploy/alerts.yml", "deploy/grafana.json"} {
		for _, name := range regexp.MustCompile(prefix+`\w+`).FindAllString(readFile(t, path), -1) {
			if !strings.Contains(text, "\n"+name+" ") && !strings.Contains(text, "\n"+name+"{") {
				t.Errorf("%s uses %s, which does not exist", path, name)
			}
		}
	}
}

func TestMetricsAreDocumented(t *testing.T) {
	page := readFile(t, "docs/operate/monitoring.md")
	names := regexp.MustCompile(`# TYPE ` + prefix + `(\w+)`)
	for _, match := range names.FindAllSubmatch(allMetrics(), -1) {
		if !regexp.MustCompile("`" + string(match[1]) + "[`{]").MatchString(page) {
			t.Errorf("docs/operate/monitoring.md lacks %s", match[1])
		}
	}
}

// TestDashboardQueriesParse has promtool parse each query of the dashboard, as a recording rule.
func TestDashboardQueriesParse(t *testing.T) {
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(readFile(t, "deploy/grafana.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	rules := "groups:\n- name: dashboard\n  rules:\n"
	for i, panel := range dashboard.Panels {
		for j, target := range panel.Targets {
			expr := strings.ReplaceAll(target.Expr, "$__rate_interval", "1m")
			rules += fmt.Sprintf("  - {record: panel%d_%d, expr: %q}\n", i, j, expr)
		}
	}
	path := filepath.Join(t.TempDir(), "rules.yml")
	if err := os.WriteFile(path, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, nil, "check", "rules", path)
}
