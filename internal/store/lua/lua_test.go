package lua

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

var (
	ample       = Cost{Steps: 10e6, Bytes: 64 << 20}
	errStopped  = errors.New("stopped")
	testGlobals = NewGlobals(Fields{
		"KEYS": False,
		"stop": Func(func(s *State) { s.Abort(errStopped) }),
	})
)

func mustCompile(t testing.TB, source string) *Program {
	t.Helper()
	p, err := Compile("=test", source)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func run(s *State, p *Program, limits Cost) error {
	return s.Run(limits, func() { s.Call(p.Value()) })
}

// outcome returns a source's results or its error, and the cost of running it and showing them.
func outcome(s *State, source string, limits Cost) string {
	p, err := Compile("=test", source)
	if err != nil {
		return "\t" + err.Error() + "\n"
	}
	var results []string
	err = s.Run(limits, func() {
		s.Push(p.Value())
		s.call(0, 0, allValues)
		for i := range s.top {
			text, _ := s.Display(s.stack[i]).AsString()
			results = append(results, text)
		}
	})
	if err != nil {
		results = []string{err.Error()}
	}
	return fmt.Sprintf("\t%s\n\t%+v\n", strings.Join(results, ", "), s.Used())
}

// readGolden returns a golden file, and its sources: the lines that are not indented.
func readGolden(t testing.TB, path string) (text string, sources []string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		if line[0] != '\t' {
			sources = append(sources, strings.TrimSpace(line))
		}
	}
	return string(data), sources
}

// The results in language.txt are also those of redis-server 7.0.15; defined.txt has the choices
// that are ours. Results and costs are a format: a change needs a new cluster version.
func TestGolden(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"testdata/language.txt", "testdata/defined.txt"} {
		want, sources := readGolden(t, path)
		got, s := "", NewState(testGlobals)
		for _, source := range sources {
			got += source + "\n" + outcome(s, source, ample)
		}
		if *rewrite {
			if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", path, diff)
		}
	}
}

// The expected costs are worked out by hand from the list in meter.go.
func TestCostsFollowTheDefinition(t *testing.T) {
	t.Parallel()
	for source, c := range map[string]struct{ width, steps, bytes int64 }{
		"":                                {},
		"local a = 1 + 2":                 {6, 5, 0},
		"local a = 1 or 2":                {6, 5, 0},
		"return 1, 2":                     {3, 3 + 2, 0},
		"for i = 1, 10 do end":            {4, 4 + 11, 0},
		"while true do break end":         {2, 2 + 1, 0},
		"if nil then do end else end":     {2, 2 + 1, 0},
		"if nil then do end end":          {2, 2, 0},
		"local t = {1, 2}":                {6, 5 + 10, 160},
		"local s = 'abcd' .. 'efgh'":      {6, 5 + 4 + 2, 32},
		"local function f() return f end": {4, 3 + 1 + 3, 24 + 56},
	} {
		frame := 64 + 32*c.width
		want := Cost{Steps: 2 + frame/16 + c.steps, Bytes: frame + c.bytes}
		s, p := NewState(testGlobals), mustCompile(t, source)
		if err := run(s, p, want); err != nil || s.Used() != want {
			t.Errorf("%q used %+v (%v), want %+v", source, s.Used(), err, want)
		}
		if err := run(s, p, Cost{want.Steps - 1, want.Bytes}); err != ErrSteps {
			t.Errorf("%q with a step less: %v", source, err)
		}
		if err := run(s, p, Cost{want.Steps, want.Bytes - 1}); err != ErrBytes {
			t.Errorf("%q with a byte less: %v", source, err)
		}
	}
}

func TestLimitsCannotBeCaught(t *testing.T) {
	t.Parallel()
	s := NewState(testGlobals)
	for body, want := range map[string]error{
		"while true do end":                          ErrSteps,
		"local s = 'x' while true do s = s .. s end": ErrBytes,
		"stop()": errStopped,
	} {
		for _, catch := range []string{"pcall(f)", "xpcall(f, type)", "xpcall(error, f)", "load(f)",
			"coroutine.resume(coroutine.create(f))", "pcall(coroutine.wrap(f))"} {
			p := mustCompile(t, "local function f() "+body+" end "+catch)
			if err := run(s, p, Cost{1e4, 1e4}); err != want {
				t.Errorf("%s around %q: %v, want %v", catch, body, err, want)
			}
		}
	}
}

func TestRunsAreIsolated(t *testing.T) {
	t.Parallel()
	p := mustCompile(t, "return tostring(rawget(_G, 'KEYS')) .. tostring({})")
	var group sync.WaitGroup
	for i := range 4 {
		group.Go(func() {
			s := NewState(testGlobals)
			for round := range 100 {
				got, want := "", "false"
				err := s.Run(ample, func() {
					if round%2 == 0 {
						want = strconv.Itoa(i)
						s.SetGlobal("KEYS", Int(i))
					}
					got, _ = s.Call(p.Value()).AsString()
				})
				if err != nil || got != want+"table: 0x000000000001" {
					t.Errorf("round %d with KEYS = %s: %v, %v", round, want, got, err)
				}
			}
		})
	}
	group.Wait()
}

func TestErrorPosition(t *testing.T) {
	t.Parallel()
	p := mustCompile(t, "local function f()\nerror(7, 0) end\nf()")
	err := run(NewState(testGlobals), p, ample)
	if e, ok := errors.AsType[*Error](err); !ok || *e != (Error{Int(7), "=test", 2}) {
		t.Errorf("got %#v", err)
	}
}

func TestSourceLimits(t *testing.T) {
	t.Parallel()
	check := func(source, want string) {
		if _, err := Compile("=test", source); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%.40s: %v, want %s", source, err, want)
		}
	}
	for _, part := range []string{"(", "{", "..a", "^a", "+a", ".a", "()", " or a", " do",
		"(function() a"} {
		check("a = a"+strings.Repeat(part, 5000), "chunk has too many syntax levels")
	}
	check(strings.Repeat("local a ", 201), "main function has more than 200 local variables")
	check("local "+names(61)+" return function() return "+names(61)+" end", "more than 60 upvalues")
	check(names(201)+" = 1", "more than 200 variables in assignment")
}

func names(n int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = string(rune('A'+i%26)) + strings.Repeat("_", i/26)
	}
	return strings.Join(list, ",")
}

// FuzzRun checks that no source panics, and that an earlier run leaves no trace.
func FuzzRun(f *testing.F) {
	_, sources := readGolden(f, "testdata/language.txt")
	for _, source := range sources {
		f.Add(source)
	}
	f.Fuzz(func(t *testing.T, source string) {
		s, limits := NewState(testGlobals), Cost{5000, 50000}
		first := outcome(s, source, limits)
		// Results must not depend on stale registers, or on when the stack moves.
		for range 500 {
			s.stack = append(s.stack, Null)
		}
		if second := outcome(s, source, limits); first != second {
			t.Errorf("first:\n%ssecond:\n%s", first, second)
		}
	})
}

func FuzzNumber(f *testing.F) {
	for _, text := range []string{"-1.5", ".5E+3", "5e-324", "2.4703282292062327e-324", "0e999",
		"2.4703282292062328e-324", "1.7976931348623158e308", "1.7976931348623159e308", "1e-400",
		"9007199254740993." + strings.Repeat("0", 900), "1e", "1e99999999999999999999",
		"9007199254740993." + strings.Repeat("0", 900) + "1"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, ok := parseNumber(text)
		parseUnsigned(text, 16)
		if strings.Trim(text, "0123456789.eE+-") != "" {
			return // Go's syntax differs from C's
		}
		want, err := strconv.ParseFloat(text, 64)
		valid := !errors.Is(err, strconv.ErrSyntax)
		if ok != valid || ok && math.Float64bits(got) != math.Float64bits(want) {
			t.Errorf("%q is %v, %v; want %v, %v", text, got, ok, want, err)
		}
	})
}
