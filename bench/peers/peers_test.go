package main

import (
	"encoding/xml"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/worker"
	"github.com/drystone-store/drystone/bench/zones"
)

func TestMain(m *testing.M) {
	runIfNode()
	zones.RunIfRelay()
	worker.RunIfWorker(os.Args[1:])
	if len(os.Args) > 1 && os.Args[1] == library.Mode {
		library.Run(os.Args[1:], library.Open)
	}
	m.Run()
}

// TestRound runs real clusters of every system that needs no other program. With
// profiles, the store runs in this binary.
func TestRound(t *testing.T) {
	dir := t.TempDir()
	o := &options{
		systems: "drystone,hashicorp,floor", nodeProgram: os.Args[0],
		rounds: 1, duration: 50 * time.Millisecond, shortestTurn: time.Second, progress: t.Output(),
		dataDir: dir, profileDir: dir, resultsPath: filepath.Join(dir, "results.json"),
	}
	p, err := selectRows("push/64,client,failover,log/64,ordered,floor/64,jobs/nats/64,drain/10/5ms," +
		"pipelines/256")
	if err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), o, p, t.Output()); err != nil {
		t.Fatal(err)
	}
	r, err := readResults(o.resultsPath)
	if err != nil {
		t.Fatal(err)
	}
	all := r.comparisons()
	if len(all) != 9 {
		t.Errorf("%d of 9 rows have results", len(all))
	}
	for _, c := range all {
		measured := c.ours.system() == "drystone-log"
		if c.value <= 0 || (c.theirs > 0) != measured {
			t.Errorf("%s: drystone has %v, and %q %v", c.name, c.value, c.baseline, c.theirs)
		}
	}
	profiles, _ := filepath.Glob(filepath.Join(dir, "*.prof"))
	left, _ := filepath.Glob(filepath.Join(dir, "drystone-peers-*"))
	if len(profiles) != 17 || len(left) > 0 {
		t.Errorf("profiles: %q; data left behind: %q", profiles, left)
	}
}

// TestOtherPlans measures the rows of compare, scale and interference at small sizes.
func TestOtherPlans(t *testing.T) {
	c := &comparer{connections: []int{2}, valueBytes: 1, keyed: true, pops: true}
	for name, p := range map[string]plan{
		"compare":      c.plan(),
		"scale":        scalePlan([]int{1000}, 100),
		"interference": interferencePlan(100, 0, 100, 2),
	} {
		dir := t.TempDir()
		o := &options{
			rounds: 1, duration: 50 * time.Millisecond, shortestTurn: time.Second, progress: t.Output(),
			dataDir: dir, profileDir: dir,
		}
		for i := range p.rows {
			p.rows[i].limit = 0 // the ratios of such short runs are random
		}
		var printed strings.Builder
		if err := run(t.Context(), o, p, &printed); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, row := range p.rows {
			if !strings.Contains(printed.String(), row.title) {
				t.Errorf("%s lacks the row %q:\n%s", name, row.title, &printed)
			}
		}
	}
}

func TestEveryRowIsMeasured(t *testing.T) {
	wanted, _ := selectSeries(rows, "")
	for _, s := range wanted {
		if !slices.ContainsFunc(slices.Concat(contenders, experiments), func(e experiment) bool {
			return e.newTrial([]series{s}) != nil
		}) {
			t.Errorf("no experiment measures %q", s)
		}
	}
}

func withRates(rates ...float64) (samples []load.Sample) {
	for i, rate := range rates {
		samples = append(samples, load.Sample{Round: i + 1, PerSecond: rate})
	}
	return samples
}

func TestRatioPairsRoundsWithTheBestBaseline(t *testing.T) {
	const ours series = "drystone-log write/64"
	r := &results{plan: standard, Rows: []string{"log/64"}, Samples: map[series][]load.Sample{
		ours: withRates(9000, 3000, 8000, 7000),
		series("hashicorp write/64").beside(ours):  withRates(1500, 1500, 1500, 1500),
		series("dragonboat write/64").beside(ours): withRates(0, 1000, 4000, 4000)[1:],
	}}
	want := []string{
		"in process, 64 callers", "6,000/s", "3,000/s", "dragonboat write/64", "2.00 ± 0.83",
	}
	if got := r.comparisons()[0].cells(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLimits(t *testing.T) {
	r := &results{plan: interferencePlan(0, 0, 10, 0), Rows: []string{"delays"},
		Samples: map[series][]load.Sample{
			"drystone-10-delays expiry":  {{CPU: 1000, PerSecond: 100, Seconds: 1, Max: 50}},
			"drystone-100-delays expiry": {{CPU: 1000, PerSecond: 100, Seconds: 16, Late: 51}},
		}}
	var got []string
	for _, c := range r.comparisons() {
		if err := c.checkLimit(); err != nil {
			got = append(got, err.Error())
		}
	}
	want := []string{
		"100 delays expire: CPU: 16 exceeds the limit of 15",
		"100 delays expire: lateness of a lease: 51 exceeds the limit of 50",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// madeUpResults has every series. Latency and CPU time are linear in the number of followers.
func madeUpResults() *results {
	r := &results{
		plan: standard, Scale: 1, Machine: machine{SyncMs: 0.1}, Samples: map[series][]load.Sample{},
	}
	for _, row := range rows {
		r.Rows = append(r.Rows, row.name)
		for i, s := range append([]series{row.ours}, row.baselines...) {
			r.Samples[standard.nameSamples(row, s)] = []load.Sample{
				{Seconds: 1, PerSecond: 1e5 / float64(i+1), P50: 1, P99: 2, CPU: 3, Requests: 1},
			}
		}
	}
	for _, nodes := range clusterSizes {
		followers := float64(nodes - 1)
		r.Samples[sizeSeries(nodes, 1)] = []load.Sample{{P50: 0.3 + 0.1*followers}}
		r.Samples[sizeSeries(nodes, 256)] = []load.Sample{
			{LeaderCPU: 10 + followers, CPU: 10 + 3*followers},
		}
	}
	return r
}

func TestModel(t *testing.T) {
	m, ok := madeUpResults().fitModel()
	if !ok {
		t.Fatal("no model")
	}
	far := placement{roundTripMs: 99.1, gigabits: 1}
	ceiling, limit := m.ceiling(far, 3)
	for name, pair := range map[string][2]float64{
		"leader CPU of 9 nodes": {m.leaderCPU.at(8), 18},
		"follower CPU":          {m.followerCPU, 2},
		"round":                 {m.roundMs(far, 3), 100},
		"ceiling by " + limit:   {ceiling, maxEntryBytes / 150.0 * 10},
	} {
		if got, want := pair[0], pair[1]; math.Abs(got/want-1) > 1e-9 {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

func TestInverseRatioKeepsItsRelativeMargin(t *testing.T) {
	if got := (ratio{0.5, 0.05}).inverse().String(); got != "2.00 ± 0.20" {
		t.Errorf("the inverse of 0.50 ± 0.05 is %s", got)
	}
}

// TestDocs generates the figures in a copy of the real pages.
func TestDocs(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root := t.TempDir()
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(root, name))
		must(err)
		return string(text)
	}
	must(os.MkdirAll(filepath.Join(root, picturesDir), 0o777))
	for _, name := range []string{performancePage, resultsPage, readme} {
		must(os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o777))
		text, err := os.ReadFile(filepath.Join("../..", name))
		must(err)
		must(os.WriteFile(filepath.Join(root, name), text, 0o666))
	}
	r, saved := madeUpResults(), filepath.Join(root, "results.json")
	r.Samples["drystone-zones put/all/300"][0].P50 = 0.25
	must(r.save(saved))
	must(writeDocs(root, []string{saved}))
	page := read(resultsPage)
	for _, c := range r.comparisons() {
		cells := strings.Join(c.cells()[2:], " | ")
		if c.isInZones() {
			// The drains in zones only compare two builds, so the page leaves them out.
			if has := strings.Contains(page, c.title+" | "); has == c.isZoneDrain() {
				t.Errorf("the page has the row %s: %t", c.name, has)
			}
			continue
		}
		if c.group != "nodes" && !strings.Contains(page, c.title+" | "+c.cells()[1]+" | "+cells) &&
			!strings.Contains(page, "\n|  |  | "+cells) {
			t.Errorf("the page lacks the row %s", c.name)
		}
	}
	if !strings.Contains(page, "(10 + 1 × followers) µs") {
		t.Errorf("the model is missing:\n%s", page)
	}
	summary, headlines := read(performancePage), read(readme)
	for _, want := range []string{
		"| 100,000/s | dragonboat: 50,000/s | 2.00 |", "| 0.25 ms | etcd: 1 ms | 4.00 |",
		"a durable write takes 0.1 ms",
	} {
		if !strings.Contains(strings.ReplaceAll(summary, "\n", " "), want) {
			t.Errorf("the performance page lacks %q", want)
		}
	}
	if !strings.Contains(headlines, "| 100,000/s | River: 50,000/s | 2.00 |") {
		t.Errorf("the README lacks its headlines:\n%s", headlines)
	}
	if !strings.Contains(page, "| p99 of a wait behind 100,000 jobs | 2 ms |") {
		t.Error("the p99 of a wait is shown as a second baseline of its median")
	}
	for _, file := range charts {
		must(xml.Unmarshal([]byte(read(filepath.Join(picturesDir, file))), new(struct{})))
	}

	must(writeDocs(root, []string{saved}))
	if read(resultsPage) != page || read(performancePage) != summary {
		t.Error("generating the page again changes it")
	}

	separate := &results{Scale: 1, Delays: 10, Rows: []string{"delays", "jobs/nats/64", "log/256"},
		Samples: map[series][]load.Sample{
			"drystone-log write/256":                             withRates(9000),
			"dragonboat write/256 beside drystone-log write/256": withRates(1000),
			"drystone-work jobs/64":                              withRates(7000),
			"nats jobs/64 beside drystone-work jobs/64":          withRates(1000),
			"drystone-100-delays expiry":                         {{Late: 51}},
		}}
	const drain series = "drystone-backlog-zones drain/10/5ms"
	const released series = "drystone-backlog-zones@0.9 drain/10/5ms"
	separate.Rows = append(separate.Rows, "zones/drain/10/5ms", "zones/drain/10/5ms@0.9")
	separate.Samples[drain] = withRates(600)
	separate.Samples[released.beside(drain)] = withRates(400)
	must(separate.save(saved))
	must(writeDocs(root, []string{saved}))
	for name, wanted := range map[string][]string{
		resultsPage: {
			"| etcd | 1 ms | 1.00 |", "| etcd put/64 |", "| 7.00 |", "| 9.00 |", "| 51 ms |  |",
		},
		filepath.Join(picturesDir, charts[peersGroup]):     {"2.0 × etcd"},
		filepath.Join(picturesDir, charts[librariesGroup]): {"9.0 × dragonboat"},
	} {
		for _, want := range wanted {
			if !strings.Contains(read(name), want) {
				t.Errorf("after a separate run, %s lacks %q", name, want)
			}
		}
	}
	if read(performancePage) != summary || read(readme) != headlines {
		t.Error("a run with only some rows changes a summary")
	}
	if strings.Contains(read(resultsPage), "@0.9") {
		t.Error("the results compare with an earlier release")
	}
	r.Scale = 0.1
	must(r.save(saved))
	if writeDocs(root, []string{saved}) == nil {
		t.Error("the figures of a trial are accepted")
	}
}
