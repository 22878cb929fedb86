package scripting

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const (
	fillList = "for i = 1, 3000 do redis.call('lpush', 'k', i) end"
	fillZSet = "for i = 1, 30000 do redis.call('zadd', 'k', i, i) end"
)

// housekeeping has scripts like those with which libraries clean up. The steps are a format.
var housekeeping = []struct {
	name, fill, script, reply string
	steps                     int64
}{
	{"LREM", fillList, `for i = 1, 3000 do redis.call('lrem', 'k', 1, i * 1237 % 3001) end
		return redis.call('llen', 'k')`, ":0", 6616894},
	{"LINSERT", fillList, "return redis.call('linsert', 'k', 'after', 1500, 'x')", ":3001", 10281},
	{"LTRIM", fillList, "return redis.call('ltrim', 'k', 1000, -1000)", "+OK", 11117},
	{"remove", fillZSet, "return redis.call('zremrangebyscore', 'k', 0, 18000)", ":18000", 1452709},
	{"rebuild", fillZSet, "return redis.call('zremrangebyrank', 'k', 0, -1001)", ":29000", 159146},
	{"garbage", "", "local s = '' for i = 1, 3000 do s = s .. 'job:' .. i .. ',' end return #s",
		":25893", 2419226},
}

func TestHousekeepingSteps(t *testing.T) {
	slow.Long(t)
	for _, c := range housekeeping {
		x, run := scriptRunner()
		run(c.fill)
		if got := run(c.script); got != c.reply || x.Scripts.Steps != c.steps {
			t.Errorf("%s: %s in %d steps, want %s in %d", c.name, got, x.Scripts.Steps, c.reply, c.steps)
		}
	}
}

func BenchmarkHousekeeping(b *testing.B) {
	for _, c := range housekeeping {
		b.Run(c.name, func(b *testing.B) {
			var steps int64
			for b.Loop() {
				b.StopTimer()
				x, run := scriptRunner()
				run(c.fill)
				b.StartTimer()
				run(c.script)
				steps += x.Scripts.Steps
			}
			b.ReportMetric(float64(b.Elapsed())/float64(steps), "ns/step")
		})
	}
}

// The test is not parallel, because it reads the heap of the whole process.
func TestShrunkObjectsFreeTheirMemory(t *testing.T) {
	slow.Long(t)
	const objects, members = 64, 130
	for _, c := range []struct{ add, remove string }{
		{"'zadd', k, i, i", "'zpopmin', k"},
		{"'hset', k, i, i", "'hdel', k, i"},
		{"'sadd', k, i", "'srem', k, i"},
		{"'xadd', k, i, 'f', i", "'xdel', k, i"},
		{"'lpush', k, i", "'lpop', k"},
		{"'lpush', k, i", "'rpop', k"},
		{"'rpush', k, i", "'lpop', k"},
		{"'rpush', k, i", "'rpop', k"},
	} {
		for _, left := range []int{1, 2, 16} {
			x, run := scriptRunner()
			for i := range 4096 { // among fewer stacks, a list of one item keeps its body
				x.CreateStack(fmt.Sprint(i))
			}
			measure := func(prefix string) (heap, counted int) {
				if got := run(fmt.Sprintf(`for n = 1, %d do local k = ARGV[1] .. n
					for i = 1, %d do redis.call(%s) end
					for i = 1, %d do redis.call(%s) end
				end`, objects, members, c.add, members-left, c.remove), []byte(prefix)); got != "_" {
					t.Fatal(got)
				}
				x.AppendOffers(nil, false)
				var m runtime.MemStats
				runtime.GC()
				runtime.ReadMemStats(&m)
				return int(m.HeapAlloc), int(x.Bytes())
			}
			heapBefore, countedBefore := measure("first:")
			heap, counted := measure("second:")
			if ratio := float64(heap-heapBefore) / float64(counted-countedBefore); ratio > 2 {
				t.Errorf("%v with %d left: the heap has %.1f times the count", c, left, ratio)
			}
		}
	}
}
