package deploy

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var update = flag.Bool("update", false, "generate deploy/kubernetes.yaml and the chart's alerts")

const chart = root + "/deploy/chart"

const manifestHeader = `# A cluster of three nodes, in any namespace. docs/operate/kubernetes.md has the steps.
# It needs the Secret drystone-certs with the files from "drystone cert init", and your image.
# For the Redis port, enable the four list items that begin with "#-". For a continuous backup,
# enable the lines that begin with "#backup".
#
# Generated from deploy/chart by: go test ./test/deploy -run Generated -update

`

// render returns the documents of a release, without the lines that Helm adds, and for any
// namespace.
func render(t *testing.T, release string, flags ...string) string {
	t.Helper()
	slow.Needs(t, "helm")
	out := run(t, ".", append([]string{"helm", "template", release, chart}, flags...)...)
	out = regexp.MustCompile(`(?m)^(# Source: .*|  namespace: .*)?\n`).ReplaceAllString(out+"\n", "")
	return strings.TrimPrefix(out, "---\n")
}

// withOptions returns the lines of a manifest with those that options add, commented out. Each
// variant is the manifest with one option, by the marker of its comments.
func withOptions(manifest string, variants map[string]string) string {
	lines := slices.Collect(strings.Lines(manifest))
	added := make([]string, len(lines)+1) // before each line
	for marker, variant := range variants {
		next, indent := 0, 0
		for line := range strings.Lines(variant) {
			if next < len(lines) && line == lines[next] {
				next++
				continue
			}
			if added[next] == "" {
				indent = len(line) - len(strings.TrimLeft(line, " "))
			}
			added[next] += line[:indent] + marker + line[indent:]
		}
	}
	var merged strings.Builder
	for i, line := range append(lines, "") {
		merged.WriteString(added[i] + line)
	}
	return merged.String()
}

func TestGeneratedFiles(t *testing.T) {
	const values = "--set=image=localhost/drystone:VERSION,imagePullPolicy=,separateMachines=true"
	manifest := withOptions(render(t, "drystone", values), map[string]string{
		"#":        render(t, "drystone", values, "--set=redis.enabled=true"),
		"#backup ": render(t, "drystone", values, "--set=backup.enabled=true"),
	})
	enabled := strings.NewReplacer("#- ", "- ", "#backup ", "").Replace(manifest)
	expect(t, "the manifest with both options", enabled,
		render(t, "drystone", values, "--set=redis.enabled=true,backup.enabled=true"))

	// Helm reads no file outside the chart.
	const alertsHeader = "# Generated from deploy/alerts.yml, like deploy/kubernetes.yaml.\n"
	for name, want := range map[string]string{
		"deploy/kubernetes.yaml":  manifestHeader + manifest,
		"deploy/chart/alerts.yml": alertsHeader + readFile(t, root, "deploy/alerts.yml"),
	} {
		if *update {
			writeFile(t, filepath.Join(root, name), want, 0o644)
		}
		if readFile(t, root, name) != want {
			t.Errorf("%s is out of date: go test ./test/deploy -run Generated -update", name)
		}
	}
}

func TestChartLint(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "helm")
	run(t, ".", "helm", "lint", "--strict", chart)
	run(t, ".", "helm", "lint", "--strict", chart, "--values", "testdata/all-values.yaml")
}

// Without a cluster, Helm cannot see whether a CA exists.
func TestChartRendersNoSecret(t *testing.T) {
	t.Parallel()
	if out := render(t, "drystone"); strings.Contains(out, "kind: Secret") {
		t.Errorf("it renders a Secret:\n%s", out)
	}
}

func TestChartMonitoring(t *testing.T) {
	t.Parallel()
	out := render(t, "jobs", "--set=serviceMonitor.enabled=true")
	alerts := regexp.MustCompile(`- alert: \w+`).FindAllString(readFile(t, root, "deploy/alerts.yml"), -1)
	for _, want := range append(alerts, "kind: ServiceMonitor", "kind: PrometheusRule",
		`{name: "jobs-drystone-tokens", key: metrics}`, `{name: "jobs-drystone-certs", key: ca.pem}`) {
		if !strings.Contains(out, want) {
			t.Errorf("it lacks %q", want)
		}
	}
}

func TestChartHeedsValues(t *testing.T) {
	t.Parallel()
	out := render(t, "jobs", "--values=testdata/all-values.yaml")
	for _, want := range []string{
		"nodeAffinity:", "podAntiAffinity:", "type: OnDelete", `"secretName":"web-tls"`,
		`"mountPath":"/etc/drystone/web"`, "status, --node",
		`{name: DRYSTONE_CLIENT_CA, value: "/etc/drystone/certs/clients.pem"}`,
	} {
		if !strings.Contains(out, want) {
			t.Errorf("it lacks %q", want)
		}
	}
	const inTwoWords = `{name: DRYSTONE_CLIENT_CA, value: "/ca.pem"}`
	out = render(t, "jobs", "--set=extraArgs={--client-ca,/ca.pem}")
	if !strings.Contains(out, inTwoWords) {
		t.Errorf("it lacks %q", inTwoWords)
	}
}

func TestChartNamesItsNamespace(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "helm")
	for _, namespace := range []string{"shop", "4711", "no"} {
		out := run(t, ".", "helm", "template", "jobs", chart, "--namespace="+namespace,
			"--set=serviceMonitor.enabled=true")
		for _, object := range decodeYAML(t, out) {
			if metadata := object["metadata"].(map[string]any); metadata["namespace"] != namespace {
				t.Errorf("in %q, the %s has the metadata %#v", namespace, object["kind"], metadata)
			}
		}
	}
}

// Without quotes, YAML reads a name such as 0x1267 as a number, which Kubernetes refuses.
func TestChartKeepsNamesAsStrings(t *testing.T) {
	t.Parallel()
	const name, asNumber = "0x1267", "=4711"
	flags := []string{"--set=serviceMonitor.enabled=true,backup.enabled=true"}
	for _, value := range []string{
		"image", "existingSecret", "serviceMonitor.tokenSecret", "storage.class", "backup.class",
		"priorityClassName", "clusterDomain", "podLabels.a", "podAnnotations.a", "nodeSelector.a",
		"serviceMonitor.labels.a", "extraArgs[0]",
	} {
		flags = append(flags, "--set-string="+value+"="+name)
	}
	for _, object := range decodeYAML(t, render(t, name, flags...)) {
		for _, field := range flatten("", object) {
			if strings.HasSuffix(field, asNumber) {
				t.Errorf("the %s has %s", object["kind"], field)
			}
		}
	}
}

// The chart has the version of the release that ships it.
func TestChartVersionRises(t *testing.T) {
	versionIn := func(file, pattern string) []int {
		text := regexp.MustCompile(pattern).FindStringSubmatch(readFile(t, root, file))[1]
		v := make([]int, 3)
		_, err := fmt.Sscanf(text+".0", "%d.%d.%d", &v[0], &v[1], &v[2])
		must(t, err)
		return v
	}
	version := versionIn("deploy/chart/Chart.yaml", `(?m)^version: (.+)`)
	released := versionIn("CHANGELOG.md", `(?m)^## (\d.+)`)
	isRelease := !strings.Contains(readFile(t, root, "CHANGELOG.md"), "\n## Next release\n")
	switch order := slices.Compare(version, released); {
	case isRelease && order != 0:
		t.Errorf("the chart has the version %v, and this release is %v", version, released)
	case !isRelease && order <= 0:
		t.Errorf("the chart has the version %v: raise it above the release %v", version, released)
	}
}

// The packages of the clients have the chart's version, and so that of their release.
func TestClientVersionsMatchChart(t *testing.T) {
	versionIn := func(file string) string {
		pattern := regexp.MustCompile(`(?m)^(?:  spec\.|  ")?version(?:"?:| =) "?([^"\n]+)`)
		match := pattern.FindStringSubmatch(readFile(t, root, file))
		if match == nil {
			t.Fatalf("%s has no version", file)
		}
		return match[1]
	}
	want := versionIn("deploy/chart/Chart.yaml")
	for _, file := range []string{
		"clients/python/pyproject.toml", "clients/drystone-sidekiq.gemspec",
		"clients/node/package.json", "clients/node/package-lock.json",
	} {
		expect(t, "the version in "+file, versionIn(file), want)
	}
}

func TestChartRefusesValues(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "helm")
	for values, cause := range map[string]string{
		"replicas=2":         "replicas",
		"replica=5":          "replica",
		"image=":             "image",
		"storage.size=10":    "size",
		"redis.enable=true":  "enable",
		"founders={0,0,1}":   "founders",
		"founders={0,1,3}":   "drystone-3",
		"stopWaitMinutes=2m": "stopWaitMinutes",
		"serviceMonitor.enabled=true,existingSecret=mine": "tokenSecret",
	} {
		_, err := output(exec.Command("helm", "template", "drystone", chart, "--set", values))
		if err == nil {
			t.Errorf("%s is accepted", values)
			continue
		}
		if _, message, _ := strings.Cut(err.Error(), "\n"); !strings.Contains(message, cause) {
			t.Errorf("%s: the error does not name %s: %s", values, cause, message)
		}
	}
}
