package scripting

import (
	"fmt"
	"reflect"
	"runtime"
	"testing"

	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// These tests are not parallel, because some read the allocations of the whole process.

func TestScriptCommandsRarelyAllocate(t *testing.T) {
	_, run := newScriptRunner(true)
	run("redis.call('set', 'key', 'value') redis.call('rpush', 'list', 'one', 'two')")
	for _, command := range []string{
		"'get', 'key'", "'EXISTS', 'key'", "'lrange', 'list', 0, -1", "'hmget', 'none', 'f1', 'f2'",
		"'zrem', 'none', 'member'", "'rpoplpush', 'none', 'list'",
	} {
		allocations := func(calls int) float64 {
			text := fmt.Sprintf("for i = 1, %d do redis.call(%s) end", calls, command)
			return testing.AllocsPerRun(20, func() { run(text) })
		}
		if more := allocations(101) - allocations(1); more > 20 {
			t.Errorf("100 calls of %s take %v allocations", command, more)
		}
	}
}

func TestScriptRowsAreBoundedAndKeepNoArguments(t *testing.T) {
	x, run := scriptRunner()
	got := run(`for i = 0, 299 do
		local name = string.gsub('zrangebyscore', '()(.)', function(at, letter)
			return bit.band(i, 2 ^ (at - 1)) > 0 and letter:upper() end)
		redis.call(name, 'secret', 1, 2)
	end
	redis.acl_check_cmd('set', 'secret', 1)
	return redis.call('del', 'secret') + redis.call('del', 'a', 'b')`)
	rows := interpreterOf(x).command.rows.bySpelling
	if got != ":0" || len(rows) == 0 || len(rows) > maxKeptRows {
		t.Fatalf("got %s, and %d rows", got, len(rows))
	}
	for name, row := range rows {
		for _, step := range []redis.ScriptStep{row.cache.Latest, row.cache.Previous} {
			if step.Argument != nil && !reflect.ValueOf(step.Argument).Elem().IsZero() {
				t.Errorf("%s keeps %+v", name, step.Argument)
			}
		}
	}
}

// Each write is followed by reads that fill a chunk of strings. If the data kept a part of that
// chunk, it would take 1 KiB more than without the reads.
func TestStoredDataPinsNoChunk(t *testing.T) {
	slow.Long(t)
	const writes = 500
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	for _, command := range []string{
		"'set', k, k, 'ex', 99", "'rpush', k, k", "'hset', k, k, k", "'hset', 'h', k, k",
		"'hincrby', 'h', k, 10", "'sadd', 's', k", "'zadd', 'z', 1, k", "'xadd', 'x', '*', k, k",
		"'xadd', k, '*', k, k", "'hset', k, k, k:rep(500)",
	} {
		size := func(reads int) int {
			before := heap()
			x, run := scriptRunner()
			if got := run(fmt.Sprintf(`for i = 1, %d do local k = 'name' .. i redis.call(%s)
				for j = 1, %d do redis.call('get', ('x'):rep(250) .. j) end
			end`, writes, command, reads)); got != "_" {
				t.Fatalf("%s: %s", command, got)
			}
			x.AppendOffers(nil, false)
			defer runtime.KeepAlive(x)
			return heap() - before
		}
		if more := (size(4) - size(0)) / writes; more > 100 {
			t.Errorf("each %s keeps %d bytes of other strings", command, more)
		}
	}
}
