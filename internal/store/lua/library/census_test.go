package library

import (
	"runtime"
	"testing"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const censusLimit = 1 << 20

// runCollecting runs a source in which big() makes a string of a tenth of the limit. It returns the
// growth of Go's live heap up to the call of probe().
func runCollecting(t *testing.T, source string) (grown int64, err error) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	fields, before := Globals(), heap()
	fields["probe"] = lua.Func(func(*lua.State) { grown = heap() - before })
	p, err := lua.Compile("=test", "local t, big = {}, function() return ('x'):rep(1e5) end "+source)
	if err != nil {
		t.Fatal(err)
	}
	s := lua.NewState(lua.NewGlobals(fields))
	s.Collects = true
	err = s.Run(lua.Cost{Steps: 1e8, Bytes: censusLimit}, func() {
		if e := s.TryCall(func() { s.Call(p.Value()) }); e != nil {
			t.Errorf("%s: %v", source, e)
		}
	})
	return grown, err
}

// The test is not parallel, because it reads the heap of the whole process.
func TestCensusFreesGarbage(t *testing.T) {
	slow.Long(t)
	for _, body := range []string{
		"t.s = (t.s or '') .. ('y'):rep(500)",
		"t[i] = big():sub(1, 2)",
		"t[i] = big():sub(1, 2):gmatch('.') assert(t[i]() == 'x')",
		"t[i] = cjson.decode(cjson.encode({'a', big()}))[1]",
		"t[i] = {} local dead = {big()} dead.self = dead",
		"t[i] = function() return i end local s = big() local f = function() return s end",
		"t[i] = loadstring(big():sub(1, 0), big():sub(1, 2))",
		"for j = 1, 50 do ('a'):find('^' .. i .. '.' .. j) end",
		"pcall(error, big())",
		"coroutine.wrap(function(s) coroutine.yield() end)(big())",
	} {
		for _, call := range []string{"f()", "assert(pcall(f))", "coroutine.wrap(f)()"} {
			source := "local function f() for i = 1, 150 do " + body + " end probe() end " + call
			if grown, err := runCollecting(t, source); err != nil || grown > 2*censusLimit {
				t.Errorf("%s: the heap has grown by %d: %v", source, grown, err)
			}
		}
	}
}

func TestCensusCountsHeldValues(t *testing.T) {
	for _, body := range []string{
		"t[i] = big()",
		"t[big() .. i] = 1",
		"t = setmetatable({}, {t, big()})",
		"local s = big() t[i] = function() return s end",
		"t[i] = big():gmatch('.')",
		"t[i] = (''):gmatch(('x'):rep(1000) .. i)",
		"t[i] = coroutine.wrap(function(s) coroutine.yield() end) t[i](big())",
		"t[i] = loadstring('', big())",
		"tostring({big()})",
		"string.gsub(('x'):rep(20), '.', big)",
		"local function f(...) f(big()) end f()",
		"local function f() local s = big() coroutine.wrap(f)() end f()",
		`local function f()
			local u = {1, 2, 3, big()} table.sort(u, function() u[4] = nil f() end)
		end f()`,
	} {
		if _, err := runCollecting(t, "for i = 1, 20 do "+body+" end"); err != lua.ErrBytes {
			t.Errorf("%s: ended with %v", body, err)
		}
	}
}
