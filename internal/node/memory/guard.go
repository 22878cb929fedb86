package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// If there is enough memory, the heap grows to twice the live data before garbage is collected. A
// node's peak memory is therefore at most:
//
//   - 2 × (state + 1.1 × log) + 96 MB for a leader, even while it sends a snapshot. The log can be
//     as large as the snapshot.
//   - 2 × (old state + new state + 1.1 × log) + 96 MB for a follower that restores a snapshot. Here
//     the log is the part after that snapshot.
//
// TestSnapshotUnderLoad in test/e2e/limits checks these bounds. While a node has its ballast, it
// holds up to ballastBytes of garbage in addition.

// Guard tracks the memory limit of the process, and reports how much of it the heap uses.
type Guard struct {
	limit atomic.Int64 // the memory that the heap can have (limits.usable)
	soft  int64        // the last softLimit
	// collect wakes the goroutine in run. The value true requests a garbage collection. The value
	// false only requests an update of the collector's limit, because the heap may have grown.
	collect chan bool
	closing chan struct{}
	closed  chan struct{}
}

// ballastBytes is the size of the ballast, an allocation that makes garbage collections less
// frequent. It is never touched, so it takes address space but no memory. The collector runs when
// the heap has doubled. Without the ballast, a node with little data and thousands of requests a
// second would collect many times a second, and free a few megabytes each time. With it, the node
// collects only after about 40 MB more.
const ballastBytes = 32 << 20

// NewGuard starts a guard. If fit is true, the guard also adjusts Go's garbage collector to the
// limit until it is closed. That affects the whole process, so only a program that runs nothing but
// a node sets fit.
func NewGuard(fit bool) *Guard {
	g := &Guard{
		collect: make(chan bool, 1), closing: make(chan struct{}), closed: make(chan struct{}),
	}
	g.limit.Store(currentLimits().usable)
	if fit {
		g.fitCollector()
	}
	go g.run(fit)
	return g
}

// Close stops the guard.
func (g *Guard) Close() {
	close(g.closing)
	<-g.closed
}

// Usage returns the size of the live heap, and the memory that the heap can have, in bytes. limit
// is 0 if it is not known.
//
// live was measured at the last garbage collection. maxLive is the caller's threshold for live, or
// 0. If the heap including its garbage exceeds maxLive, Usage requests another collection, to find
// out whether the live heap exceeds it too.
func (g *Guard) Usage(maxLive int64) (live, limit int64) {
	live, withGarbage := heapBytes()
	if limit = g.limit.Load(); limit == unlimited {
		return live, 0
	}
	if withGarbage > limit/3 {
		select {
		case g.collect <- maxLive > 0 && withGarbage > maxLive:
		default:
		}
	}
	return live, limit
}

func heapBytes() (live, withGarbage int64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64()), int64(s[1].Value.Uint64())
}

// run polls the limit, which may change while the process runs, and collects garbage when Usage
// requests it.
func (g *Guard) run(fit bool) {
	defer close(g.closed)
	var ballast []byte
	if fit {
		defer debug.SetMemoryLimit(goLimit)
		if os.Getenv("GOGC") == "" && goLimit == unlimited && g.affordsBallast() {
			ballast = make([]byte, ballastBytes)
		}
	}
	second := time.NewTicker(time.Second)
	defer second.Stop()
	var limitPoll limitPoll
	var collected time.Time
	var took time.Duration
	for {
		select {
		case <-g.closing:
			return
		case <-second.C:
			if _, heap := heapBytes(); limitPoll.isDue(heap, g.limit.Load()) {
				g.limit.Store(currentLimits().usable)
			}
		case wanted := <-g.collect:
			// Spend at most a tenth of the time on requested collections. If there is little garbage,
			// collect at most every two seconds.
			live, withGarbage := heapBytes()
			if idle := time.Since(collected); wanted && idle > 10*took &&
				(withGarbage-live > g.limit.Load()/32 || idle > 2*time.Second) {
				began := time.Now()
				runtime.GC()
				collected, took = time.Now(), time.Since(began)
			}
		}
		if !g.affordsBallast() {
			runtime.KeepAlive(ballast)
			ballast = nil
		}
		if fit {
			g.fitCollector()
		}
	}
}

// limitPoll decides when to read the limit again. Reading it opens several files, which is a
// notable part of an idle node's work.
type limitPoll struct {
	heap    int64 // the heap's size including garbage, when the limit was last read
	seconds int   // the seconds since the limit was last read
}

// isDue reports whether to read the limit now. It is called every second, and normally returns
// true. While the heap is far below the limit and hardly changes, it returns true only every fifth
// time.
func (p *limitPoll) isDue(heap, limit int64) bool {
	p.seconds++
	steady := p.heap <= heap && heap < p.heap+1<<20
	if steady && heap < limit/3 && p.seconds < 5 {
		return false
	}
	*p = limitPoll{heap: heap}
	return true
}

// affordsBallast reports whether the heap is small enough to need a ballast, and the limit large
// enough to hold it.
func (g *Guard) affordsBallast() bool {
	live, _ := heapBytes()
	return live <= 3*ballastBytes && g.limit.Load() >= 32*ballastBytes
}

func (g *Guard) fitCollector() {
	if limit := g.limit.Load(); limit != unlimited {
		live, _ := heapBytes()
		if soft := softLimit(limit, live, mappedBytes()); soft != g.soft {
			g.soft = soft
			debug.SetMemoryLimit(soft)
		}
	}
}

// softLimit returns the value for debug.SetMemoryLimit: the size at which the collector runs at the
// latest. The result stays below limit, to leave a margin for thread stacks and fragmentation. It
// rises with the live heap, because the collector would run continuously if no space were left for
// garbage.
//
// If mapped, the memory that the runtime has mapped, is near limit, softLimit allows less garbage.
// Fragmentation has then used up a part of the margin for good: the runtime never unmaps memory,
// and ulimit -d counts all of it.
func softLimit(limit, live, mapped int64) int64 {
	garbage := live / 2
	if mapped > limit/6*5 {
		garbage = live / 4
	}
	return min(max(limit/2, live+garbage), limit/5*4)
}
