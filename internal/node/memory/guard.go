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

// Guard follows the memory limit of the process, and reports how much of it the heap takes.
type Guard struct {
	limit   atomic.Int64 // limits.usable
	soft    int64        // the last softLimit
	collect chan bool    // false only fits the collector to a heap that may have grown
	closing chan struct{}
	closed  chan struct{}
}

// The ballast is never touched, so it takes addresses and no memory. The collector runs when the
// heap has doubled. A node with little data, and thousands of requests a second, would collect many
// times a second, for a few megabytes each time; with this, it does when there are some 40 more.
const ballastBytes = 32 << 20

// NewGuard starts a guard. With fit, it also fits Go's garbage collector to the limit until it is
// closed. That concerns the whole process, so only a program that is nothing but a node sets fit.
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
// The size is as of the last garbage collection. While the heap with its garbage is above maxLive,
// unless that is 0, Usage asks for another collection, because the live heap may be on either side.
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

// run follows the limit, which may change while the process runs, and collects on request.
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
			// Collect for a tenth of the time at most, and rarely if little has been allocated.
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

// limitPoll decides when to read the limit again. That opens several files, which is a notable
// part of an idle node's work.
type limitPoll struct {
	heap    int64 // with its garbage, at the last reading
	seconds int   // since then
}

// isDue is called every second. It returns true, but only every fifth time while the heap is far
// below the limit and hardly changes.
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

// softLimit returns the size at which the collector runs at the latest. It leaves room for thread
// stacks and fragmentation, and rises with a live heap that is near it, or the collector would run
// without a pause. The runtime never unmaps memory, and ulimit -d counts what is mapped. So once
// fragmentation has used a part of that room, less garbage is allowed.
func softLimit(limit, live, mapped int64) int64 {
	garbage := live / 2
	if mapped > limit/6*5 {
		garbage = live / 4
	}
	return min(max(limit/2, live+garbage), limit/5*4)
}
