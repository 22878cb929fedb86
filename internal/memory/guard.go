package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// Guard fits Go's garbage collector to the memory of the process, and reports when that runs low.
// A process has one Guard at most.
type Guard struct {
	limit   atomic.Int64
	collect chan struct{}
	closed  chan struct{}
}

// The ballast is never touched, so it takes addresses and no memory. The collector runs when the
// heap has doubled. A node with little data, and thousands of requests a second, would collect many
// times a second, for a few megabytes each time; with this, it does when there are some 40 more.
const ballastBytes = 32 << 20

// NewGuard starts a guard. It leaves the collector alone if GOMEMLIMIT is set.
func NewGuard() *Guard {
	g := &Guard{collect: make(chan struct{}, 1), closed: make(chan struct{})}
	g.limit.Store(currentLimit())
	go g.run(debug.SetMemoryLimit(-1) == unlimited)
	return g
}

// Close stops the guard.
func (g *Guard) Close() { close(g.closed) }

// Low reports whether the live heap takes more than half of the memory. The other half is for
// garbage, and for a second state while a snapshot is restored.
func (g *Guard) Low() bool {
	half := g.limit.Load() / 2
	live, withGarbage := heapBytes()
	if withGarbage > half { // live is as of the last collection, and may be wrong either way
		select {
		case g.collect <- struct{}{}:
		default:
		}
	}
	return live > half
}

func currentLimit() int64 {
	mapped := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
	metrics.Read(mapped)
	return limitIn(os.DirFS("/"), int64(mapped[0].Value.Uint64()))
}

func heapBytes() (live, withGarbage int64) {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64()), int64(s[1].Value.Uint64())
}

// run follows the limit, which may change while the process runs, and collects on request.
func (g *Guard) run(tune bool) {
	var ballast []byte
	if tune && os.Getenv("GOGC") == "" {
		ballast = make([]byte, ballastBytes)
	}
	second := time.NewTicker(time.Second)
	defer second.Stop()
	var collected time.Time
	var took time.Duration
	for {
		limit := g.limit.Load()
		live, _ := heapBytes()
		if live > 3*ballastBytes || limit < 32*ballastBytes { // it is not needed, or too dear
			runtime.KeepAlive(ballast)
			ballast = nil
		}
		if tune && limit != unlimited {
			debug.SetMemoryLimit(softLimit(limit, live))
		}
		select {
		case <-g.closed:
			return
		case <-second.C:
			g.limit.Store(currentLimit())
		case <-g.collect:
			// Collect for a tenth of the time at most, and rarely if little has been allocated.
			live, withGarbage := heapBytes()
			if idle := time.Since(collected); idle > 10*took &&
				(withGarbage-live > limit/32 || idle > 2*time.Second) {
				began := time.Now()
				runtime.GC()
				collected, took = time.Now(), time.Since(began)
			}
		}
	}
}

// softLimit returns the size at which the collector runs at the latest. It leaves room for thread
// stacks and fragmentation, and rises with a live heap that is near it, or the collector would run
// without a pause.
func softLimit(limit, live int64) int64 { return min(max(limit/2, live+live/4), limit/10*9) }
