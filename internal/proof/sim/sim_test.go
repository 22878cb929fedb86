package sim

import (
	"bytes"
	"flag"
	"hash/fnv"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload/storeload"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// seedsOK runs seeds and fails for each that does not hold.
func seedsOK(t *testing.T, o Options, first uint64, count int) (s Summary) {
	t.Helper()
	s.run(t, o, first, count)
	return s
}

func (s *Summary) run(t *testing.T, o Options, first uint64, count int) {
	t.Helper()
	o.Seed = first
	for r := range Seeds(o.onStore(), count, 0) {
		s.Add(&r)
		if !r.OK() {
			t.Errorf("%v\n%s: %s\nreplay: %s", &r, r.Property, r.Detail, r.Replay())
		}
	}
}

var seedsMost = flag.Int("seeds.most", 0,
	"TestSeeds goes on, up to so many, until every fault and state was met")

// TestSeeds runs as many drawn worlds as a test may take; the long runs are the command's.
func TestSeeds(t *testing.T) {
	count := 24
	if testing.Short() || slow.RaceEnabled {
		count = 6
	}
	s := seedsOK(t, Options{}, 1, count)
	t.Log(s.String())
	if s.Simulated < time.Duration(count)*time.Minute {
		t.Errorf("only %v simulated in %d runs", s.Simulated, count)
	}
	if s.Acked < uint64(count)*1000 {
		t.Errorf("only %d operations acknowledged in %d runs", s.Acked, count)
	}
	if *seedsMost == 0 {
		return
	}
	// Which seeds reach a rare state changes with every draw: go on until all are reached. What a
	// change of members does just as the faults end is rarer still, and so is a disk that fails just
	// as a snapshot is read: they have stories of their own.
	for story, count := range map[string]int{"learner-falls-ill": 60, "snapshot-unread": 1} {
		s.run(t, Options{Scenario: story}, 1, count)
	}
	for ; count < *seedsMost && len(s.missing()) > 0; count += 8 {
		t.Logf("%d runs reached all but %q", count, s.missing())
		s.run(t, Options{}, 1+uint64(count), 8)
	}
	for _, name := range s.missing() {
		t.Errorf("none of %d runs reached or suffered %q: what it would show is not tested", count, name)
	}
}

// missing are the faults and states that no run met.
func (s *Summary) missing() []string {
	return slices.DeleteFunc(slices.Concat(faultNames[:], markNames), func(name string) bool {
		return s.met[name].seeds > 0
	})
}

// TestSizes runs every size of cluster that may be asked for.
func TestSizes(t *testing.T) {
	for nodes := 1; nodes <= nodesMax; nodes++ {
		s := seedsOK(t, Options{Nodes: nodes, Duration: 5 * time.Second, MinOps: 50}, 100, 2)
		if s.Runs != 2 {
			t.Errorf("%d nodes: %d runs", nodes, s.Runs)
		}
	}
}

// TestDeterminism: equal Options, equal runs, to the last byte of the trace, whatever else the
// processors do.
func TestDeterminism(t *testing.T) {
	for _, seed := range []uint64{3, 7, 12} {
		o := Options{Seed: seed, Duration: 8 * time.Second, MinOps: 100}
		plain := Run(o.onStore())
		var sums []uint64
		for _, procs := range []int{1, 2} {
			before := runtime.GOMAXPROCS(procs)
			h := fnv.New64a()
			o.Trace = h
			r := Run(o.onStore())
			runtime.GOMAXPROCS(before)
			io.WriteString(h, r.String())
			sums = append(sums, h.Sum64())
			if r.Digest != plain.Digest || r.Steps != plain.Steps {
				t.Errorf("seed %d with %d processors and a trace: digest %x after %d steps, "+
					"without %x after %d", seed, procs, r.Digest, r.Steps, plain.Digest, plain.Steps)
			}
		}
		if sums[0] != sums[1] {
			t.Errorf("seed %d: two traces differ", seed)
		}
	}
	a := Run(Options{Seed: 3, Duration: time.Second}.onStore())
	b := Run(Options{Seed: 4, Duration: time.Second}.onStore())
	if a.Digest == b.Digest {
		t.Error("two seeds, one run")
	}
}

// TestTraceColumns: the acting node's letter stands in its own column.
func TestTraceColumns(t *testing.T) {
	var out bytes.Buffer
	Run(Options{Seed: 2, Nodes: 3, Duration: time.Second, MinOps: 10, Trace: &out}.onStore())
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) < 100 || !strings.HasPrefix(lines[0], "seed 2: 3 nodes") {
		t.Fatalf("%d lines, the first: %q", len(lines), lines[0])
	}
	seen := map[byte]bool{}
	for _, line := range lines[2:] {
		columns := line[14:20]
		if line[12:14] != "  " || columns[1] != ' ' || columns[3] != ' ' {
			t.Fatalf("columns of %q", line)
		}
		acting := 0
		for i := 0; i < 6; i += 2 {
			if columns[i] != '.' {
				acting++
				seen[columns[i]] = true
			}
		}
		if acting > 1 {
			t.Errorf("two nodes act in %q", line)
		}
	}
	for _, letter := range []byte("BFPCL") {
		if !seen[letter] {
			t.Errorf("no node was ever %c", letter)
		}
	}
}

// TestReport: the last line of a failed run, and the command that replays it.
func TestReport(t *testing.T) {
	r := Report{Options: Options{Seed: 5, Nodes: 2, Duration: time.Second, MinOps: 1000},
		Property: electionSafety}
	if got, want := r.Replay(), "drystone sim --seed 5 --nodes 2 --time 1s --trace"; got != want {
		t.Errorf("replay %q, want %q", got, want)
	}
	if !strings.HasSuffix(r.String(), "FAIL Election Safety") {
		t.Errorf("report %q", r.String())
	}
}

// In this run a node that lags is asked to replace a member that it does not know yet, and the
// network delivers its messages again after the new directory has joined.
func TestReplaceAtALaggingNode(t *testing.T) { seedsOK(t, Options{Engine: etcdEngine}, 238, 1) }

// In this run, a joiner is upgraded and gets --non-voter before the admission of one of its earlier
// starts commits. That admission is rightly not one of a non-voter.
func TestFlagAfterAdmission(t *testing.T) { seedsOK(t, Options{Engine: etcdEngine}, 426, 1) }

// In this run, a joiner's directory is copied before a full stop, and the copy starts after it. It
// can join only with this release.
func TestCopyStartsAfterFullStop(t *testing.T) { seedsOK(t, Options{}, 20270110001151, 1) }

// onStore returns complete options for a run of the store.
func (o Options) onStore() Options {
	o.Store = storeload.New
	return o.withDefaults()
}

func modelOf(w *world) *model.Store { return w.truth.store.(*storeload.Store).Model }
