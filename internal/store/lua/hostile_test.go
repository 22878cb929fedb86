package lua

import (
	"runtime"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const longString = "local s = '1' for i = 1, 16 do s = s .. s end "

func loading(source string) string { return "loadstring[[" + source + "]]" }

// hostile programs try to make a step slow or a counted byte large. Each repeats its body for ever,
// with a counter i and a table t.
var hostile = []struct{ name, setup, body string }{
	{"empty loop", "", ""},
	{"long expression", "", "local x = i" + strings.Repeat("%i", 1000)},
	{"subnormals", "", "local x = 1e-310" + strings.Repeat("*1.0001", 100)},
	{"powers", "", "local x = i ^ 0.37"},
	{"globals", "", "local x = type" + strings.Repeat(" and type", 50)},
	{"list", "", "t[i] = i"},
	{"number keys", "", "t[i * 2^32] = i"},
	{"table keys", "", "t[{}] = i"},
	{"cache misses", "for i = 1, 2e5 do t[-i] = -(i * 7919 % 2e5) - 1 end local k = -1",
		"k = t[t[t[t[t[t[k]]]]]]"},
	{"long keys", longString + "for i = 1, 8 do t[s .. i] = i end s = s .. 9", "local x = t[s]"},
	{"removed keys", "for i = 1, 1e5 do t[-i] = 1 t[-i] = nil end", "next(t)"},
	{"holes", "for i = 1, 1e5 do t[i] = 1 end t[1e5] = nil", "local x = #t + #t + #t"},
	{"pairs", "for i = 1, 4000 do t['k' .. i] = 1 end", "for k in pairs(t) do end"},
	{"small tables", "", "t = {t} t.a = 1"},
	{"index chain", "for i = 1, 99 do t = setmetatable({a = 1}, {__index = t}) end", "local x = t.b"},
	{"metamethods", "setmetatable(t, {__add = function() end})", "local x = t + t + t + t"},
	{"closures", "", "local u = t t = function() return u end"},
	{"calls", "local function f() return f end", "f()()()()()()"},
	{"Go calls", "local f = type", "f(f(f(f(f(i)))))"},
	{"varargs", "local function f(...) return f(1, ...) end", "f()"},
	{"stacks", "local function f() f() end", "coroutine.resume(coroutine.create(f))"},
	{"coroutines", "local function f() coroutine.yield() end", "t[i] = coroutine.wrap(f) t[i]()"},
	{"yields", "local f = coroutine.wrap(function() while t do coroutine.yield() end end)", "f()"},
	{"errors", "local function f() return missing end", "pcall(f)"},
	{"long errors", longString + "local function f() return _G[s] end", "pcall(f)"},
	{"cut errors", longString + "s = s .. '\\0'", "pcall(collectgarbage, s)"},
	{"deep errors", "local function f() return t.x end setmetatable(t, {__index = f})", "pcall(f)"},
	{"failing handlers", "", "xpcall(error, error)"},
	{"short strings", "", "local s = 'a' .. 'b'"},
	{"long strings", longString, "t[i] = s .. s"},
	{"formatting", "", "local s = i / 7e300 .. i"},
	{"identities", "", "tostring({})"},
	{"tiny numerals", "", "local x = '5e-324' + 0"},
	{"tied numerals", "", "local x = '9007199254740993' + 0"},
	{"long numerals", "", "local x = '0." + strings.Repeat("7", 800) + "' + 0"},
	{"load nothing", "", loading("")},
	{"load sums", "", loading(strings.Repeat("a=a"+strings.Repeat("+a", 1500)+" ", 10))},
	{"load statements", "", loading(strings.Repeat("a()", 10000))},
	{"load numerals", "", loading("a={" + strings.Repeat("1e-99,", 1000) + "}")},
	{"load nesting", "", loading("a=" + strings.Repeat("{", 200))},
	{"load captures", "", loading("local " + names(60) + strings.Repeat(" function A()", 90) +
		"A=" + names(60) + strings.Repeat(" end", 90))},
}

func endless(setup, body string) string {
	return "local t = {} " + setup + " for i = 1, 1/0 do " + body + " end"
}

// exhaust runs p into a limit, and returns its cost and the bytes that Go has allocated.
func exhaust(t testing.TB, p *Program, limits Cost) (Cost, int64) {
	var before, after runtime.MemStats
	s := NewState(testGlobals)
	runtime.ReadMemStats(&before)
	if err := run(s, p, limits); err != ErrSteps && err != ErrBytes {
		t.Fatalf("ended with %v", err)
	}
	runtime.ReadMemStats(&after)
	return s.Used(), int64(after.TotalAlloc - before.TotalAlloc)
}

// The bound includes garbage, of which a step may leave a few bytes without counting them. The test
// is not parallel, because it reads the allocations of the whole process.
func TestHostileMemory(t *testing.T) {
	slow.Long(t)
	for _, h := range hostile {
		used, allocated := exhaust(t, mustCompile(t, endless(h.setup, h.body)), Cost{6e5, ample.Bytes})
		if allocated > 4*used.Bytes+8*used.Steps {
			t.Errorf("%s allocated %d bytes for %+v", h.name, allocated, used)
		}
	}
}

// BenchmarkHostile reports the time of a step in each program, and with -v the worst of them.
func BenchmarkHostile(b *testing.B) {
	worst, worstName := 0.0, ""
	for _, h := range hostile {
		b.Run(h.name, func(b *testing.B) {
			p := mustCompile(b, endless(h.setup, h.body))
			var used Cost
			var allocated int64
			for b.Loop() {
				used, allocated = exhaust(b, p, ample)
			}
			perStep := float64(b.Elapsed()) / float64(b.N) / float64(used.Steps)
			b.ReportMetric(perStep, "ns/step")
			b.ReportMetric(float64(used.Bytes)/(1<<20), "MiB-counted")
			b.ReportMetric(float64(allocated)/(1<<20), "MiB-allocated")
			if perStep > worst {
				worst, worstName = perStep, h.name
			}
		})
	}
	b.Logf("worst: %.1f ns a step (%s)", worst, worstName)
}

func BenchmarkRun(b *testing.B) {
	for _, c := range []struct{ name, source string }{
		{"empty", ""},
		{"30 functions", "local call, f = type " + strings.Repeat("local function f() call(f) end ", 30)},
		{"fibonacci", "local function f(n) return n < 2 and n or f(n-1) + f(n-2) end f(20)"},
	} {
		b.Run(c.name, func(b *testing.B) {
			s, p := NewState(testGlobals), mustCompile(b, c.source)
			b.ReportAllocs()
			for b.Loop() {
				if err := run(s, p, ample); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
