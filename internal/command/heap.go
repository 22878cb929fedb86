package command

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// The ballast is never touched, so it takes addresses and no memory. The collector runs when the
// heap has doubled. A node with little data, and thousands of requests a second, would collect many
// times a second, for a few megabytes each time; with this, it does when there are some 40 more.
const ballastBytes = 32 << 20

// setBallast makes the ballast, unless whoever starts the node has decided about the collector. A
// node with much data collects rarely anyway, and drops it.
func setBallast() {
	if os.Getenv("GOGC") != "" || debug.SetMemoryLimit(-1) < math.MaxInt64 {
		return
	}
	ballast := make([]byte, ballastBytes)
	go func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for range time.Tick(time.Second) {
			if metrics.Read(live); live[0].Value.Uint64() > 3*ballastBytes {
				runtime.KeepAlive(ballast)
				return
			}
		}
	}()
}
