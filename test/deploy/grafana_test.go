package deploy

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// grafanaQueries returns the queries of all panels of deploy/grafana.json.
func grafanaQueries(t *testing.T) (queries []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	text := readFile(t, root, "deploy/grafana.json")
	if err := json.Unmarshal([]byte(text), &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, target.Expr)
		}
	}
	return queries
}

func TestGrafanaSelectsOneCluster(t *testing.T) {
	t.Parallel()
	const want = `{job=~"$job",namespace=~"$namespace",cluster=~"$cluster",instance=~"$instance"`
	selector := regexp.MustCompile(`(?:drystone|process|go)_\w+(\{[^}]*)?`)
	for _, query := range grafanaQueries(t) {
		for _, match := range selector.FindAllStringSubmatch(query, -1) {
			if !strings.HasPrefix(match[1], want) {
				t.Errorf("%s may select the nodes of several clusters", match[0])
			}
		}
	}
}

// Node a has 5 of everything. Node b is behind and still has 20, and another cluster has 30.
func TestGrafanaPrefersLeader(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "promtool")
	type object = map[string]any
	metric := regexp.MustCompile(
		`drystone_(items_\w+|queue_items|queue_oldest_seconds|data_bytes|requests_bytes)\{`)
	var scenes []object
	for _, scene := range []struct {
		namespace, cluster string
		isLeader, want     int
	}{{"", "", 1, 5}, {"shop", "", 1, 5}, {"", "shop", 1, 5}, {"shop", "", 0, 20}} {
		series := map[string]object{}
		add := func(name, labels string, value int) {
			name = fmt.Sprintf(`%s{job="drystone",%s}`, name, labels)
			series[name] = object{"series": name, "values": fmt.Sprint(value)}
		}
		own := fmt.Sprintf(`namespace=%q,cluster=%q,instance=`, scene.namespace, scene.cluster)
		own = strings.NewReplacer(`namespace="",`, "", `cluster="",`, "").Replace(own)
		a, b, other := own+`"a"`, own+`"b"`, `namespace="staging",instance="a"`
		if scene.cluster != "" {
			other = `cluster="staging",instance="a"`
		}
		add("drystone_is_leader", a, scene.isLeader)
		add("drystone_is_leader", b, 0)
		add("drystone_is_leader", other, 1)
		variables := strings.NewReplacer("$job", "drystone", "$namespace", scene.namespace,
			"$cluster", scene.cluster, "$instance", "a|b")
		var checks []object
		for _, query := range grafanaQueries(t) {
			match := metric.FindStringSubmatch(query)
			if match == nil {
				continue
			}
			for node, value := range map[string]int{a: 5, b: 20, other: 30} {
				add("drystone_max_data_bytes", node, 1)
				if match[1] != "queue_items" {
					add("drystone_"+match[1], node, value)
					continue
				}
				add("drystone_queue_items", node+`,state="waiting"`, value)
				add("drystone_queue_items", node+`,state="dead"`, value)
			}
			checks = append(checks, object{
				"expr":        variables.Replace(query),
				"exp_samples": []object{{"labels": "{}", "value": scene.want}},
			})
		}
		if len(checks) == 0 {
			t.Fatal("no query shows replicated state")
		}
		scenes = append(scenes, object{
			"interval": "1m", "input_series": slices.Collect(maps.Values(series)),
			"promql_expr_test": checks,
		})
	}
	text, err := json.Marshal(object{"tests": scenes})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "scenes.yml")
	writeFile(t, path, string(text), 0o600)
	run(t, ".", "promtool", "test", "rules", path)
}
