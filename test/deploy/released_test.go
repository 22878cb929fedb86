package deploy

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// releasedValues changes every value of the chart of the latest release.
const releasedValues = "testdata/values-0.15.yaml"

// releasedDeploy returns the folder deploy of a release.
func releasedDeploy(t *testing.T, commit string) string {
	slow.Needs(t, "helm")
	dir := t.TempDir()
	proc.ReleasedData(t, commit, "deploy", dir)
	return filepath.Join(dir, "deploy")
}

// decodeYAML decodes the documents of a text. It lets Helm convert them to JSON, so that the module
// needs no YAML parser.
func decodeYAML(t *testing.T, text string) (documents []map[string]any) {
	dir := t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "templates"), 0o700))
	for name, content := range map[string]string{
		"Chart.yaml": "{apiVersion: v2, name: json, version: 1.0.0}",
		"input":      text,
		"templates/json.yaml": `documents: [{{ range .Files.Get "input" | splitList "\n---\n" }}` +
			`{{ fromYaml . | toJson }},{{ end }}{}]`,
	} {
		writeFile(t, filepath.Join(dir, name), content, 0o600)
	}
	_, list, _ := strings.Cut(run(t, ".", "helm", "template", dir), "documents: ")
	must(t, json.Unmarshal([]byte(list), &documents))
	for _, document := range documents {
		if message, failed := document["Error"]; failed {
			t.Fatalf("invalid YAML: %v", message)
		}
	}
	return slices.DeleteFunc(documents, func(d map[string]any) bool { return len(d) == 0 })
}

// renderChart returns the objects of a release, with the given values.
func renderChart(t *testing.T, chart, release string, values map[string]any) string {
	encoded, err := json.Marshal(values)
	must(t, err)
	file := filepath.Join(t.TempDir(), "values.json")
	writeFile(t, file, string(encoded), 0o600)
	return run(t, ".", "helm", "template", release, chart, "--values", file)
}

// lastingField matches the fields that an upgrade in place must keep. Kubernetes refuses to change
// some of them, and the nodes, their volumes and their clients rely on the others.
var lastingField = regexp.MustCompile(`^\S+ \S+: (` + strings.Join([]string{
	`kind=`, `metadata\.labels\.`, `spec\.(selector|endpoints|volumeClaimTemplates)\b`,
	`spec\.(clusterIP|publishNotReadyAddresses|serviceName|podManagementPolicy|replicas)=`,
	`spec\.ports\[\w+\]\.port=`, `spec\.template\.metadata\.labels\.`,
	`spec\.template\.spec\.securityContext\.(runAsUser|fsGroup)=`,
	`spec\.template\.spec\.volumes\[\w+\]\.secret\.secretName=`,
	`spec\.template\.spec\.containers\[\w+\]\.volumeMounts\[\w+\]\.mountPath=`,
	`spec\.template\.spec\.containers\[\w+\]\.args\[\]=` +
		`--(id|name|cluster|dir|certs|backup-to|hostname|resp|http|peer)=`,
}, "|") + `)`)

// flatten returns a line "PATH=VALUE" for each scalar in a value. The path names an item of a list
// by its field "name", so the order of items does not matter.
func flatten(path string, value any) (lines []string) {
	switch value := value.(type) {
	case map[string]any:
		for key, field := range value {
			lines = append(lines, flatten(strings.TrimPrefix(path+"."+key, "."), field)...)
		}
	case []any:
		for _, item := range value {
			fields, _ := item.(map[string]any)
			name, _ := fields["name"].(string)
			lines = append(lines, flatten(path+"["+name+"]", item)...)
		}
	default:
		lines = []string{fmt.Sprint(path, "=", value)}
	}
	return lines
}

func lastingFields(t *testing.T, manifest string) (lines []string) {
	for _, object := range decodeYAML(t, manifest) {
		name := object["metadata"].(map[string]any)["name"]
		for _, field := range flatten("", object) {
			if line := fmt.Sprint(object["kind"], " ", name, ": ", field); lastingField.MatchString(line) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// immutableField matches the fields in which Kubernetes also refuses an addition.
var immutableField = regexp.MustCompile(`^StatefulSet \S+: spec\.(selector|volumeClaimTemplates)`)

func expectUpgradeInPlace(t *testing.T, what, released, current string) {
	t.Helper()
	then, now := lastingFields(t, released), lastingFields(t, current)
	if !slices.ContainsFunc(then, immutableField.MatchString) {
		t.Fatalf("%s had no StatefulSet in the release: %q", what, then)
	}
	for _, line := range then {
		if !slices.Contains(now, line) {
			t.Errorf("%s has lost %s", what, line)
		}
	}
	for _, line := range now {
		if immutableField.MatchString(line) && !slices.Contains(then, line) {
			t.Errorf("%s has gained %s", what, line)
		}
	}
}

// The manifest and the chart can replace those of a release, also with --reuse-values.
func TestReleasedObjectsKeepTheirFields(t *testing.T) {
	t.Parallel()
	t.Run("0.7", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release07, "testdata/values-0.7.yaml")
	})
	t.Run("0.8", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release08, "testdata/values-0.8.yaml")
	})
	t.Run("0.9", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release09, "testdata/values-0.9.yaml")
	})
	t.Run("0.10", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release10, "testdata/values-0.10.yaml")
	})
	t.Run("0.11", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release11, "testdata/values-0.11.yaml")
	})
	t.Run("0.12", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release12, "testdata/values-0.12.yaml")
	})
	t.Run("0.13", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release13, "testdata/values-0.13.yaml")
	})
	t.Run("0.14", func(t *testing.T) {
		slow.Nightly(t)
		expectKeptFields(t, proc.Release14, "testdata/values-0.14.yaml")
	})
	t.Run("0.15", func(t *testing.T) { expectKeptFields(t, proc.Release15, releasedValues) })
}

func expectKeptFields(t *testing.T, commit, valuesFile string) {
	released := releasedDeploy(t, commit)
	expectUpgradeInPlace(t, "kubernetes.yaml", readFile(t, released, "kubernetes.yaml"),
		readFile(t, root, "deploy/kubernetes.yaml"))
	changed := decodeYAML(t, readFile(t, ".", valuesFile))[0]
	for release, values := range map[string]map[string]any{
		"drystone":              {},
		"defaults":              decodeYAML(t, readFile(t, released, "chart/values.yaml"))[0],
		"monitored":             {"serviceMonitor": map[string]any{"enabled": true}},
		"shop-drystone":         changed,
		strings.Repeat("x", 53): changed, // the longest name that Helm accepts
	} {
		expectUpgradeInPlace(t, "the release "+release,
			renderChart(t, released+"/chart", release, values), renderChart(t, chart, release, values))
	}
}

// valueNames returns the sorted names of a chart's values, such as "storage.size". A map that the
// chart passes on as a whole is one value.
func valueNames(values map[string]any) (names []string) {
	for name, value := range values {
		if !slices.Contains([]string{"storage", "backup", "redis", "serviceMonitor"}, name) {
			names = append(names, name)
			continue
		}
		for inner := range value.(map[string]any) {
			names = append(names, name+"."+inner)
		}
	}
	return slices.Sorted(slices.Values(names))
}

func withoutValue(values map[string]any, name string) map[string]any {
	values = maps.Clone(values)
	if outer, inner, isNested := strings.Cut(name, "."); isNested {
		values[outer] = withoutValue(values[outer].(map[string]any), inner)
	} else {
		delete(values, name)
	}
	return values
}

// The chart accepts every value of the latest release, and each still has an effect.
func TestReleasedValuesKeepTheirEffect(t *testing.T) {
	t.Parallel()
	defaults := decodeYAML(t, readFile(t, releasedDeploy(t, proc.Release15), "chart/values.yaml"))[0]
	changed := decodeYAML(t, readFile(t, ".", releasedValues))[0]
	names := valueNames(changed)
	expect(t, "the values in "+releasedValues, fmt.Sprint(names), fmt.Sprint(valueNames(defaults)))
	conflicts := map[string]string{
		"serviceMonitor.tokenSecret": "existingSecret", // which requires that value
	}
	withAll := renderChart(t, chart, "jobs", changed)
	for _, name := range names {
		values, with := changed, withAll
		if other := conflicts[name]; other != "" {
			values = withoutValue(changed, other)
			with = renderChart(t, chart, "jobs", values)
		}
		if with == renderChart(t, chart, "jobs", withoutValue(values, name)) {
			t.Errorf("the value %s has no effect", name)
		}
	}
}
