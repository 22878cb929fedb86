package languages

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// groupRun is one delivery of a job. The handler records "start", then "done" or "failed", and then
// "held" if its lease has lasted until after that. A kill can cut this short at any point.
type groupRun struct {
	group, number  int // The jobs of a group are numbered from 0, in the order of their pushes.
	lease          uint64
	worker         string
	start, end     int // lines of the journal, from 1; end is 0 until the run has ended
	isDone, isHeld bool
}

// groupJournal is a file to which all workers append, so its lines have the order of the events.
type groupJournal struct {
	t       *testing.T
	path    string
	file    *os.File
	partial string // a line that a worker is still writing
	lines   int
	runs    []*groupRun
	byLease map[uint64]*groupRun
	done    map[[2]int]bool // by group and number
}

func newGroupJournal(t *testing.T) *groupJournal {
	path := filepath.Join(t.TempDir(), "journal")
	file, err := os.Create(path)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	return &groupJournal{
		t: t, path: path, file: file, byLease: map[uint64]*groupRun{}, done: map[[2]int]bool{},
	}
}

// update reads the lines that were appended since its last call.
func (j *groupJournal) update() {
	text, err := io.ReadAll(j.file)
	must(j.t, err)
	lines := strings.Split(j.partial+string(text), "\n")
	j.partial = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		j.add(line)
	}
}

func (j *groupJournal) add(line string) {
	j.lines++
	var event string
	parsed := &groupRun{start: j.lines}
	_, err := fmt.Sscan(line, &event, &parsed.group, &parsed.number, &parsed.lease, &parsed.worker)
	must(j.t, err)
	run := j.byLease[parsed.lease]
	if (event == "start") != (run == nil) {
		j.t.Fatalf("line %d is %q, but each lease must have exactly one start", j.lines, line)
	}
	switch event {
	case "start":
		j.byLease[parsed.lease] = parsed
		j.runs = append(j.runs, parsed)
	case "done":
		run.end = j.lines
		run.isDone = true
		j.done[[2]int{run.group, run.number}] = true
	case "failed":
		run.end = j.lines
	case "held":
		run.isHeld = true
	}
}

// groupVerdict has a description of each violation.
type groupVerdict struct {
	lost, overlaps, overtakes []string
	peak                      int // the most runs that are known to have had leases at the same time
}

func (v groupVerdict) String() string {
	return fmt.Sprintf("%d lost jobs, %d overlaps, %d overtakes, at most %d runs at once",
		len(v.lost), len(v.overlaps), len(v.overtakes), v.peak)
}

// check returns the violations in the journal of a drained queue. pushed has the number of jobs of
// each group. It uses no clock, so a busy machine cannot change the verdict.
//
// A group's concurrency bounds its leases. A run that has lost its lease, such as the child of a
// killed worker or a starved handler, can write at any later time without a fault of the store.
// Its job is then delivered again, under a higher lease. So a run is known to have ended within its
// lease if it has recorded "held", or if it has its job's highest lease, because only that run can
// have been acknowledged. Each job has such a run, and no later lease may start before its end.
func (j *groupJournal) check(pushed []int) (v groupVerdict) {
	groups := make([][]*groupRun, len(pushed))
	for _, run := range j.runs {
		groups[run.group] = append(groups[run.group], run)
	}
	changes := make([]int, j.lines+1) // of the number of leased runs, by line
	for group, runs := range groups {
		runs = sortByLease(runs)
		last := map[int]*groupRun{}
		for _, run := range runs {
			last[run.number] = run
		}
		for number := range pushed[group] {
			if run := last[number]; run == nil || !run.isDone {
				v.lost = append(v.lost,
					fmt.Sprintf("job %d of group %d is lost; its last run is %+v", number, group, run))
			}
		}
		isLeased := func(run *groupRun) bool { return run.isHeld || run == last[run.number] }
		v.overlaps = append(v.overlaps, findOverlaps(runs, isLeased)...)
		var highestNumber groupRun // among the lower leases
		for _, run := range runs {
			if run.number < highestNumber.number {
				v.overtakes = append(v.overtakes, fmt.Sprintf("%+v overtakes %+v", highestNumber, *run))
			} else {
				highestNumber = *run
			}
			if isLeased(run) && run.end > 0 {
				changes[run.start]++
				changes[run.end]--
			}
		}
	}
	leased := 0
	for _, change := range changes {
		leased += change
		v.peak = max(v.peak, leased)
	}
	return v
}

// findOverlaps describes each run that has started before the end of a run with a lower lease.
// isLeased reports whether a run is known to have ended within its lease.
func findOverlaps(runs []*groupRun, isLeased func(*groupRun) bool) (overlaps []string) {
	var latestEnd groupRun // among the lower leases
	for _, run := range sortByLease(runs) {
		if run.start < latestEnd.end {
			overlaps = append(overlaps, fmt.Sprintf("%+v overlaps %+v", *run, latestEnd))
		}
		if isLeased(run) && run.end > latestEnd.end {
			latestEnd = *run
		}
	}
	return overlaps
}

func sortByLease(runs []*groupRun) []*groupRun {
	byLease := func(a, b *groupRun) int { return cmp.Compare(a.lease, b.lease) }
	return slices.SortedFunc(slices.Values(runs), byLease)
}

func TestGroupJournalPeak(t *testing.T) {
	t.Parallel()
	for events, want := range map[string]int{ // each is "EVENT GROUP NUMBER LEASE"
		"start 0 0 1,done 0 0 1,start 1 0 2,done 1 0 2":                        1,
		"start 0 0 1,start 1 0 2,done 0 0 1,done 1 0 2":                        2,
		"start 0 0 1,start 1 0 2,done 1 0 2,done 0 0 1,start 0 0 3,done 0 0 3": 1, // a lost lease
	} {
		j := newGroupJournal(t)
		for event := range strings.SplitSeq(events, ",") {
			j.add(event + " worker")
		}
		if got := j.check([]int{1, 1}).peak; got != want {
			t.Errorf("%s: %d runs at once, want %d", events, got, want)
		}
	}
}

func TestGroupJournalVerdicts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events string // each is "EVENT NUMBER LEASE", in one group of two jobs
		want   [3]int // lost jobs, overlaps and overtakes
	}{
		"a retry": {events: "start 0 1,failed 0 1,start 0 2,done 0 2,start 1 3,done 1 3"},
		"a kill":  {events: "start 0 1,start 0 2,done 0 2,start 1 3,done 1 3"},
		"a run outlasts its lease": {
			events: "start 0 1,start 0 2,done 0 2,start 1 3,done 0 1,done 1 3",
		},
		"a run starts after its lease": {
			events: "start 0 2,done 0 2,start 1 3,start 0 1,done 1 3,done 0 1",
		},
		"a job never runs":    {"start 0 1,done 0 1", [3]int{1, 0, 0}},
		"a job has no retry":  {"start 0 1,failed 0 1,start 1 2,done 1 2", [3]int{1, 0, 0}},
		"two jobs overlap":    {"start 0 1,start 1 2,done 0 1,done 1 2", [3]int{0, 1, 0}},
		"two jobs swap":       {"start 1 2,done 1 2,start 0 1,done 0 1", [3]int{0, 1, 0}},
		"two leases swap":     {"start 1 1,done 1 1,start 0 2,done 0 2", [3]int{0, 0, 1}},
		"a kill is overtaken": {"start 0 1,start 1 2,done 1 2,start 0 3,done 0 3", [3]int{0, 0, 1}},
		"a job has two leases": {
			"start 0 1,start 0 2,done 0 1,held 0 1,done 0 2,start 1 3,done 1 3", [3]int{0, 1, 0},
		},
	} {
		j := newGroupJournal(t)
		for event := range strings.SplitSeq(c.events, ",") {
			j.add(strings.Replace(event, " ", " 0 ", 1) + " worker")
		}
		v := j.check([]int{2})
		if got := [3]int{len(v.lost), len(v.overlaps), len(v.overtakes)}; got != c.want {
			t.Errorf("%s: %v, want %v", name, v, c.want)
		}
	}
}
