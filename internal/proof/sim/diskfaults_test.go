package sim

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
)

// TestDiskFaults lets the disk of one node of three fail once, or fill up, at many moments of a
// run, from its first start on. The node stops, or waits for room, and loses nothing.
func TestDiskFaults(t *testing.T) {
	for name, c := range map[string]struct {
		strike func(h *server)
		then   mark
	}{
		"sync":  {func(h *server) { h.mem.Arm(simdisk.SyncFails, "") }, markSyncStopped},
		"write": {func(h *server) { h.mem.Arm(simdisk.WriteShort, "") }, markShortWrite},
		"read":  {func(h *server) { h.crash(lifePower); h.mem.Arm(simdisk.ReadFails, "") }, markUnread},
		"full":  {func(h *server) { h.fill() }, markFull},
	} {
		var reached atomic.Uint64
		// About one run in a hundred needs a new log segment just while its disk is full. So the test
		// repeats the moments with further seeds, until a run has reached the mark.
		const moments = 40
		for first := 0; first < 15*moments && reached.Load() == 0; first += moments {
			inParallel(moments, func(i int) {
				w := scripted(uint64(first+i), 3)
				w.always(int64(i)*25*ms, func() {
					if h := w.hosts[0]; h.up {
						c.strike(h)
					}
				})
				mustHold(t, w, fmt.Sprintf("%s, run %d", name, first+i))
				reached.Add(w.reached[c.then])
			})
		}
		if reached.Load() == 0 {
			t.Errorf("%s: no run reached %q", name, markNames[c.then])
		}
	}
}
