package scripting_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	worstSize = flag.Int("worst.size", 5000, "the smaller size of BenchmarkWorstInputs")
	worstOnly = flag.String("worst.rows", "", "a regular expression that selects its rows")
)

type worstRow struct{ fixture, command, arguments string }

func (r worstRow) String() string { return r.command + " (" + r.fixture + ")" + r.arguments }

func allWorstRows() (rows []worstRow) {
	for _, command := range slices.Sorted(maps.Keys(outsideScripts)) {
		if outsideScripts[command] != nil {
			rows = append(rows, worstRow{"none", command, ""})
		}
	}
	fixture := ""
	for line := range strings.Lines(worstRows) {
		commands, arguments, isRow := strings.Cut(strings.TrimSpace(line), ":")
		if !isRow {
			fixture = commands
			continue
		}
		for command := range strings.FieldsSeq(commands) {
			rows = append(rows, worstRow{fixture, command, arguments})
		}
	}
	return rows
}

// request returns the operation that runs the row so many times.
func (r worstRow) request(size, rounds int) any {
	if step := outsideScripts[r.command]; step != nil {
		multi := dispatch.Exec{Steps: [][]byte{dispatch.EncodeIn(nil, 0, scripting.LoadScript{})}}
		for i := range min(rounds, 2000) {
			text := fmt.Append(nil, "local x = ", i, strings.Repeat(" x=x+x", size/100))
			multi.Steps = append(multi.Steps, dispatch.EncodeIn(nil, 0, step(text)))
		}
		return multi
	}
	arguments, after, _ := strings.Cut(r.arguments, ";")
	words := "'" + strings.ReplaceAll(r.command, "|", "', '") + "'," + arguments
	return worstLoop("call("+strings.TrimRight(words, ", ")+")"+after, rounds, size, r.command)
}

func worstLoop(body string, rounds, size int, command string) scripting.Eval {
	c := redistest.EvalOfText(fmt.Appendf(nil, "%s for i = 1, %d do %s end", worstPrelude, rounds,
		body))
	c.Args = [][]byte{fmt.Append(nil, size), []byte(command)}
	return c
}

func newWorstStore(t testing.TB, fixture string, size int) *redistest.Store {
	s := redistest.NewStore(t)
	s.Ctx.Settings.MaxScriptSteps, s.Ctx.Settings.MaxScriptBytes = api.MaxScriptSteps, 1<<30
	s.MustDo(worstLoop(worstFixtures[fixture], size, size, ""))
	returns := fixture == "nacked" || fixture == "jobs"
	if fixture == "leases" || returns {
		s.Reserve("a", size-1)
	}
	for id := 1; returns && id < size; id++ {
		s.X.Nack("a", uint64(size-id), keyspace.Failure{Error: longestError})
	}
	s.X.Commit()
	switch fixture {
	case "jobs":
		s.MustDo(worstLoop("call('rpoplpush', 'a', 'a')", size, size, ""))
	case "runs":
		fillRuns(s)
	}
	s.X.Observe(idleObserver{})
	return s
}

var longestError = strings.Repeat("e", keyspace.MaxErrorBytes)

// fillRuns pushes onto both ends of a list for ten years, so that most items have their own age.
func fillRuns(s *redistest.Store) {
	for i := 330; i > 0; i-- {
		s.MustDo(redistest.ScriptOf(fmt.Sprintf("call('lpush', 'a', %d) call('rpush', 'a', 0)", i)))
		s.Ctx.LogTime += uint64(256 * math.Pow(1.056, float64(i)))
	}
}

type idleObserver struct{}

func (idleObserver) Restored(uint64) {}

func (idleObserver) Changed([]keyspace.Change) {}

// eachWorstRow visits the selected rows with their fixtures. Meanwhile scripts may call the
// blocking commands, which then behave as in a MULTI.
func eachWorstRow(t testing.TB, size int, visit func(*redistest.Store, worstRow)) {
	defer maps.Copy(scripting.ScriptTable, maps.Clone(scripting.ScriptTable))
	for name, cmd := range scripting.ScriptTable {
		if allowed := *cmd; cmd.Flags&redis.Blocking != 0 {
			allowed.Flags &^= redis.NotInScript
			scripting.ScriptTable[name] = &allowed
		}
	}
	var s *redistest.Store
	fixture, only := "", regexp.MustCompile(*worstOnly)
	for _, row := range allWorstRows() {
		if !only.MatchString(row.String()) {
			continue
		} else if row.fixture != fixture {
			s, fixture = newWorstStore(t, row.fixture, size), row.fixture
		}
		visit(s, row)
	}
}

// try executes a request, calls done, and undoes the request.
func try(s *redistest.Store, name fmt.Stringer, request any, done func()) {
	s.X.Begin(&s.Ctx)
	before := s.X.Checkpoint()
	r := s.Execute(request)
	done()
	if r.Code != execution.OK || bytes.HasPrefix(r.Values[0], []byte("-")) {
		s.T.Errorf("%s: code %d, %.200q", name, r.Code, r.Values)
	}
	s.X.RollBack(before)
	s.X.Commit()
}

func TestWorstInputsCoverEveryCommand(t *testing.T) {
	slow.Long(t)
	covered := map[string]bool{}
	eachWorstRow(t, 200, func(s *redistest.Store, row worstRow) {
		try(s, row, row.request(200, 2), func() { covered[row.command] = true })
	})
	for _, parent := range scripting.ScriptTable {
		for _, cmd := range append([]*redis.Command{parent}, parent.Subcommands...) {
			if _, listed := outsideScripts[cmd.Name]; cmd.Plan != nil && !covered[cmd.Name] && !listed {
				t.Errorf("worstRows has no row for %s", cmd.Name)
			}
		}
	}
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// timeOf returns the CPU nanoseconds for each step of a request, and its steps.
func timeOf(s *redistest.Store, row worstRow, request any) (ns float64, steps int64) {
	if c, isEval := request.(scripting.Eval); isEval {
		s.MustDo(scripting.LoadScript{Text: c.Text})
	}
	start := cpuTime()
	try(s, row, request, func() { ns, steps = float64(cpuTime()-start), s.X.Scripts.Steps })
	return ns / float64(steps), steps
}

// heapOf returns two ratios of heap to counted bytes: for all that one round allocates, which
// bounds its peak, and for what many rounds keep until the request ends. The first MiB is free.
func heapOf(s *redistest.Store, row worstRow, size, rounds int) (allocated, kept float64) {
	var before, after runtime.MemStats
	counted := func() float64 {
		return float64(1<<20 + scripting.LuaStateOf(&s.X).Used().Bytes + s.X.Scripts.Written)
	}
	one, many := row.request(size, 1), row.request(size, rounds)
	runtime.GC()
	runtime.ReadMemStats(&before)
	try(s, row, one, func() {
		runtime.ReadMemStats(&after)
		allocated = float64(after.TotalAlloc-before.TotalAlloc) / counted()
	})
	try(s, row, many, func() {
		runtime.GC()
		runtime.ReadMemStats(&after)
		kept = max(float64(after.HeapAlloc)-float64(before.HeapAlloc), 0) / counted()
	})
	return allocated, kept
}

// BenchmarkWorstInputs prints the table of worstRows at two sizes, the slowest last. It fails if a
// step takes over ten times as long as that of an empty loop.
func BenchmarkWorstInputs(b *testing.B) {
	const maxRatio, minSteps = 10, 500_000
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // an idle processor would add its spinning
	type result struct{ ns, allocated, kept float64 }
	results, loops := map[worstRow][]result{}, []float64{}
	for _, size := range []int{*worstSize, 10 * *worstSize} {
		eachWorstRow(b, size, func(s *redistest.Store, row worstRow) {
			loop, _ := timeOf(s, row, worstLoop("", minSteps, 0, ""))
			loops = append(loops, loop)
			var r result
			rounds, steps := 1, int64(0)
			for r.ns, steps = timeOf(s, row, row.request(size, 1)); steps < minSteps && rounds < 10_000; {
				rounds *= int(minSteps/steps) + 1
				r.ns, steps = timeOf(s, row, row.request(size, rounds))
			}
			for try := 0; try < 2 && r.ns > maxRatio/2*loop; try++ { // noise only ever adds time
				again, _ := timeOf(s, row, row.request(size, rounds))
				r.ns = min(r.ns, again)
			}
			r.allocated, r.kept = heapOf(s, row, size, rounds)
			results[row] = append(results[row], r)
		})
	}
	slices.Sort(loops)
	loop := loops[len(loops)/2]
	ratio := func(row worstRow) float64 { return max(results[row][0].ns, results[row][1].ns) / loop }
	fmt.Printf("An empty loop takes %.1f ns a step. Each pair is for the sizes %d and %d.\n"+
		"ratio     ns/step   allocated/byte  kept/byte\n", loop, *worstSize, 10**worstSize)
	byRatio := func(a, b worstRow) int { return cmp.Compare(ratio(a), ratio(b)) }
	for _, row := range slices.SortedFunc(maps.Keys(results), byRatio) {
		small, large := results[row][0], results[row][1]
		fmt.Printf("%5.1f  %5.1f %5.1f  %5.1f %5.1f  %5.1f %5.1f  %.70s\n", ratio(row), small.ns,
			large.ns, small.allocated, large.allocated, small.kept, large.kept, row)
		if ratio(row) > maxRatio {
			b.Fail()
		}
	}
}
