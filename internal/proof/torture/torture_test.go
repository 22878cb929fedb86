package torture

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/check"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(slow.Package(m))) }

func options(t *testing.T) Options {
	return Options{
		Nodes: 3, For: 3 * time.Second, Faults: FaultNames(), Engine: "native", Seed: 1, Clients: 9,
		Rate: 200, File: filepath.Join(t.TempDir(), "history.jsonl"), Binary: proc.Binary(t),
		Version: "test", Dir: t.TempDir(),
	}
}

func read(t *testing.T, path string) *history.History {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	h, err := history.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// TestRun: a few seconds of faults break nothing and leave nothing behind. The check accepts the
// history, and refuses it after it was changed.
func TestRun(t *testing.T) {
	t.Parallel()
	// A busy machine needs a longer run for a history with everything that tamper changes.
	for length := 3 * time.Second; length < proc.Timeout; length *= 2 {
		o := options(t)
		o.For, o.Record = length, filepath.Join(t.TempDir(), "run.jsonl")
		if r, faults := checkedRun(t, o); r.Acked >= 50 && r.Pushes >= 20 && faults >= 2 &&
			r.Stacks >= 3 && r.Returned > 0 && tamper(t, o.File) {
			recorded(t, o.Record)
			return
		}
	}
	t.Error("hardly anything was done")
}

// checkedRun does a run, checks what it leaves behind, and returns its result and number of faults.
func checkedRun(t *testing.T, o Options) (r *Result, faults int) {
	t.Helper()
	r, err := Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Log(r)
	if !r.OK() {
		t.Fatalf("%v; logs in %s", r.Problems, r.Kept)
	}
	for _, n := range r.Faults {
		faults += n
	}
	if left, err := os.ReadDir(o.Dir); err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
	h := read(t, o.File)
	if len(h.Faults) != faults || int64(len(h.Ops)) != r.Ops || h.Header.Seed != 1 {
		t.Errorf("the history has %d faults and %d operations, the run %d and %d", len(h.Faults),
			len(h.Ops), faults, r.Ops)
	}
	if r.Returned > 0 && len(h.Departures) == 0 {
		t.Error("the history has no departures")
	}
	if verdict := check.All(h, 20*time.Second); !verdict.OK() {
		t.Errorf("%v, undecided %v", verdict.Problems, verdict.Undecided)
	}
	return r, faults
}

// tamper changes one answer of a real history at a time. It returns false if the history lacks an
// operation for one of its changes.
func tamper(t *testing.T, path string) (complete bool) {
	t.Helper()
	for _, x := range []struct {
		name, property string
		at             func(*history.Op) bool // selects the operation to change; the last one counts
		change         func(*history.Op)
	}{
		{"values vanish from the last read", check.Once, fullest(t, path),
			func(op *history.Op) { op.Result.Values, op.Result.Size = nil, 0 }},
		{"a value is there twice", check.Once, fullest(t, path),
			func(op *history.Op) { op.Result.Values[0] = op.Result.Values[1] }},
		{"a read is stale", check.Linearizable,
			func(op *history.Op) bool { return op.Op == history.Size && op.Result != nil },
			func(op *history.Op) { op.Result.Size += 20 }},
		{"a key has a value of before", check.Linearizable,
			func(op *history.Op) bool { return op.Args.Key != "" && !op.Writes() && op.Result != nil },
			func(op *history.Op) { op.Result.Values, op.Result.Revision = []string{"before"}, 1 }},
		{"a decision changes", check.Once,
			func(op *history.Op) bool { return op.Args.Name != "" && op.Result != nil },
			func(op *history.Op) { op.Result.Values = []string{"changed"} }},
		{"an acknowledged push was none", check.Linearizable, pushedAndRead(t, path),
			func(op *history.Op) { op.Outcome, op.Code, op.Result = history.NotApplied, "no_leader", nil }},
		{"a push over the Redis protocol is doubled", check.Linearizable,
			func(op *history.Op) bool { return op.RESP && op.Op == history.Push && op.Result != nil },
			func(op *history.Op) { op.Result.Size += 20 }},
		{"a script compares with a stale value", check.Linearizable,
			func(op *history.Op) bool { return comparesInScript(*op) },
			func(op *history.Op) { op.Args.If[0].Value, op.Result.Succeeded = new("stale"), true }},
		{"a repeat gets another answer", check.Repeats, answeredTwice(t, path),
			func(op *history.Op) { op.Result.Size++ }},
		{"an index goes back", check.Monotone,
			func(op *history.Op) bool { return op.Op == history.Items && op.Result != nil },
			func(op *history.Op) { op.Result.Index = 2 }},
	} {
		h := read(t, path)
		slices.Reverse(h.Ops)
		attempts := map[string]int{}
		for _, op := range h.Ops {
			attempts[op.Key]++
		}
		i := slices.IndexFunc(h.Ops, func(op history.Op) bool {
			// A changed answer to a retried write violates check.Repeats instead.
			isRetried := op.Key != "" && attempts[op.Key] > 1
			return x.at(&op) && !(isRetried && x.property == check.Linearizable)
		})
		slices.Reverse(h.Ops)
		if i < 0 {
			t.Logf("%s: the history has no such operation", x.name)
			return false
		}
		x.change(&h.Ops[len(h.Ops)-1-i])
		verdict := check.All(h, 20*time.Second)
		if !slices.ContainsFunc(verdict.Problems, func(p check.Problem) bool {
			return p.Property == x.property
		}) {
			t.Errorf("%s: %v, undecided %v", x.name, verdict.Problems, verdict.Undecided)
		}
	}
	return true
}

func comparesInScript(op history.Op) bool {
	return op.Script && op.Args.If != nil && op.Key == "" && op.Result != nil
}

// fullest finds the last read of the stack with the most items.
func fullest(t *testing.T, path string) func(*history.Op) bool {
	t.Helper()
	most := 1
	for _, op := range read(t, path).Ops {
		if op.Op == history.Items && op.Result != nil {
			most = max(most, op.Result.Size)
		}
	}
	return func(op *history.Op) bool {
		return op.Op == history.Items && op.Result != nil && op.Result.Size == most
	}
}

// pushedAndRead selects pushes that were asked for once and whose value is in the answer to a read.
// Other values may have been popped with an unknown outcome, and then nothing shows that they were
// pushed.
func pushedAndRead(t *testing.T, path string) func(*history.Op) bool {
	t.Helper()
	shown, requests := map[string]bool{}, map[string]int{}
	for _, op := range read(t, path).Ops {
		requests[op.Key]++
		if op.Op == history.Items && op.Result != nil {
			for _, value := range op.Result.Values {
				shown[value] = true
			}
		}
	}
	isShown := func(value string) bool { return shown[value] }
	return func(op *history.Op) bool {
		return op.Op == history.Push && op.Outcome == history.Applied &&
			(op.Key == "" || requests[op.Key] == 1) && slices.ContainsFunc(op.Args.Values, isShown)
	}
}

// answeredTwice selects writes whose key was answered more than once. For others, the first answer
// may have been lost.
func answeredTwice(t *testing.T, path string) func(*history.Op) bool {
	t.Helper()
	answers := map[string]int{}
	for _, op := range read(t, path).Ops {
		if op.Result != nil {
			answers[op.Key]++
		}
	}
	return func(op *history.Op) bool { return op.Result != nil && op.Key != "" && answers[op.Key] > 1 }
}

// TestInterrupted: an interrupted run leaves no process and no directory, and its history is valid.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	o := options(t)
	o.For = time.Hour
	ctx, cancel := context.WithCancel(t.Context())
	var pids []int
	o.Progress = func(p Progress) {
		if p.Acked > 20 && pids == nil {
			pids = children(t, o.Dir)
			cancel()
		}
	}
	r, err := Run(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	if !r.Interrupted || len(r.Problems) > 0 {
		t.Errorf("interrupted=%v, %v", r.Interrupted, r.Problems)
	}
	if len(pids) == 0 {
		t.Error("no process was seen while it ran")
	}
	for _, pid := range pids {
		if syscall.Kill(pid, 0) == nil {
			t.Errorf("process %d is left", pid)
		}
	}
	if left, err := os.ReadDir(o.Dir); err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
	h := read(t, o.File)
	if verdict := check.All(h, 20*time.Second); !h.End.Interrupted || !verdict.OK() {
		t.Errorf("interrupted=%v, %v, undecided %v", h.End.Interrupted, verdict.Problems,
			verdict.Undecided)
	}
}

// children returns the processes whose command line names a directory.
func children(t *testing.T, dir string) (pids []int) {
	t.Helper()
	links, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range links {
		words, err := os.ReadFile(link)
		if err != nil || !strings.Contains(string(words), dir) {
			continue // it has ended, or belongs to another user
		}
		pid := 0
		for _, digit := range strings.Split(link, "/")[2] {
			pid = 10*pid + int(digit-'0')
		}
		pids = append(pids, pid)
	}
	return pids
}

// TestCannotBegin: if the nodes refuse their flags, the run ends at once with an explanation, and
// leaves nothing behind.
func TestCannotBegin(t *testing.T) {
	t.Parallel()
	o := options(t)
	o.Engine = "steam"
	_, err := Run(t.Context(), o)
	if err == nil || !strings.Contains(err.Error(), "steam") {
		t.Errorf("%v", err)
	}
	if _, err := os.Stat(o.File); !os.IsNotExist(err) {
		t.Errorf("a history of nothing is left: %v", err)
	}
	if left, err := os.ReadDir(o.Dir); err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
}

// recorded checks that a recording has what the nodes did, and each fault with its end.
func recorded(t *testing.T, path string) {
	t.Helper()
	file, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text := string(file)
	for _, part := range []string{`"source":"torture"`, `"kind":"request"`, `"rule":"C.2"`} {
		if !strings.Contains(text, part) {
			t.Errorf("the recording has no %s", part)
		}
	}
	begun, over := strings.Count(text, `"healed":false`), strings.Count(text, `"healed":true`)
	if begun == 0 || begun != over {
		t.Errorf("it has %d faults, of which %d end", begun, over)
	}
}
