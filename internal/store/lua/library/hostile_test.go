package library

import (
	"testing"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// hostile has the calls that do the most work for their counts. x is prepared once.
var hostile = []struct{ name, x, call string }{
	{"backtracking", `('a'):rep(60)`, `x:find('.-.-.-.-.-.-b')`},
	{"greedy", `('a'):rep(1e5)`, `x:find('a*b')`},
	{"span", `('a'):rep(1e5)`, `x:find('a*')`},
	{"longPattern", `('a?'):rep(1e4) .. 'b'`, `(''):find(x)`},
	{"longClass", `'[' .. ('\1-\255'):rep(1e3) .. ']'`, `('a'):find(x .. i)`},
	{"newPatterns", `('.'):rep(99)`, `('a'):match(x .. i)`},
	{"balance", `('('):rep(1e5)`, `x:find('%b()')`},
	{"backReference", `('a'):rep(1e5)`, `x:find('(a*)%1b')`},
	{"captures", `('(.?)'):rep(32)`, `x:match(x)`},
	{"plainFind", `('a'):rep(1e5)`, `x:find(x:sub(5e4) .. 'b', 1, true)`},
	{"shortFind", `('a'):rep(1e5)`, `x:find('ab')`},
	{"tinyFind", `'abcdefg'`, `x:find(x)`},
	{"gsubEmpty", `('%1'):rep(1e3)`, `x:gsub('', x)`},
	{"gsubFunction", `('a'):rep(1e4)`, `x:gsub('.', type)`},
	{"rep", `'a'`, `x:rep(1e5)`},
	{"repHuge", `('a'):rep(1e5)`, `x:rep(2^31 - 1)`},
	{"repEmpty", `''`, `x:rep(2^31 - 1)`},
	{"upper", `('aB'):rep(1e4)`, `x:upper()`},
	{"sub", `'abc'`, `x:sub(2)`},
	{"byte", `('a'):rep(7000)`, `x:byte(1, -1)`},
	{"formatHuge", `'%.99f'`, `x:format(1e308)`},
	{"formatTiny", `'%.99e'`, `x:format(2.3e-308)`},
	{"formatLong", `'%#.99G'`, `x:format(0.7)`},
	{"formatShort", `'%.17e'`, `x:format(2.3e-308)`},
	{"formatFixed", `'%.17f'`, `x:format(3.3)`},
	{"formatPadded", `'%#99.70X'`, `x:format(-1)`},
	{"quote", `('\0'):rep(1e4)`, `('%q'):format(x)`},
	{"insertFront", `{}`, `table.insert(x, 1, i)`},
	{"insertNegative", `{}`, `table.insert(x, -2^31, i)`},
	{"concat", `list('')`, `table.concat(x)`},
	{"concatFloats", `list(1e-300)`, `table.concat(x)`},
	{"sort", `list(1)`, `table.sort(x)`},
	{"sortStrings", `list(('a'):rep(1e4))`, `table.sort(x)`},
	{"maxn", `list(1)`, `table.maxn(x)`},
	{"tan", `1e300`, `math.tan(x)`},
	{"asin", `1e-310`, `math.asin(x)`},
	{"pow", `1e-310`, `math.pow(x, 0.99)`},
	{"fmod", `1e308`, `math.fmod(x, 3e-320)`},
	{"tohex", `1e9`, `bit.tohex(x)`},
	{"structPack", `('x'):rep(1e4)`, `struct.pack(x)`},
	{"structUnpack", `('c'):rep(7000)`, `struct.unpack(x, x)`},
	{"jsonNew", `0`, `cjson.new()`},
	{"jsonShared", `shared()`, `cjson.encode(x)`},
	{"jsonCycle", `cycle()`, `pcall(cjson.encode, x)`},
	{"jsonSparse", `cjson.encode_sparse_array(false, 0)`, `cjson.encode{[2^31 - 1] = 1}`},
	{"jsonDeep", `cjson.decode_max_depth(1e9) and ('['):rep(5000)`, `pcall(cjson.decode, x)`},
	{"jsonNumbers", `cjson.encode(list(1))`, `cjson.decode(x)`},
	{"jsonObjects", `cjson.encode(list{a = 'b'})`, `cjson.decode(x)`},
	{"jsonEscapes", `cjson.encode(('\1\n'):rep(1e4))`, `cjson.decode(x)`},
	{"jsonOption", `('a'):rep(1e5)`, `pcall(cjson.encode_keep_buffer, x)`},
	{"packCycle", `cycle()`, `cmsgpack.pack(x)`},
	{"unpackClaimed", `('\221\255\255\255\255'):rep(5000)`, `pcall(cmsgpack.unpack, x)`},
	{"unpackDeep", `('\145'):rep(5000)`, `pcall(cmsgpack.unpack, x)`},
	{"unpackMany", `('\1'):rep(7000)`, `cmsgpack.unpack(x)`},
	{"jobJSON", `{attempts = 3, delay = 0, id = 'abc', backoff = {type = 'fixed'}}`, `cjson.decode(cjson.encode(x))`},
	{"jobUnpack", `cmsgpack.pack{attempts = 3, id = 'abc', keep = {count = 0}}`, `cmsgpack.unpack(x)`},
}

// exhaust repeats a call until the run reaches a limit, and returns its counts.
func exhaust(tb testing.TB, x, call string) lua.Cost {
	s := lua.NewState(globals)
	_, err := run(tb, s, `
		local function list(v) local t = {} for i = 1, 2000 do t[i] = v end return t end
		local function shared() local t = {} for i = 1, 60 do t = {t, t} end return t end
		local function cycle() local t = {} for i = 1, 4 do t[i] = t end return t end
		local x = `+x+` for i = 1, math.huge do `+call+` end`)
	if !isLimit(err) {
		tb.Fatalf("%s ended with %v", call, err)
	}
	return s.Used()
}

func TestHostileCallsReachALimit(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, h := range hostile {
		exhaust(t, h.x, h.call)
	}
}

// BenchmarkHostile reports the time of a step, which should stay near that of the interpreter's.
func BenchmarkHostile(b *testing.B) {
	for _, h := range hostile {
		b.Run(h.name, func(b *testing.B) {
			var steps int64
			for b.Loop() {
				steps += exhaust(b, h.x, h.call).Steps
			}
			b.ReportMetric(float64(b.Elapsed())/float64(steps), "ns/step")
		})
	}
}
