package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// TestBlockingService runs a service's blocking writes and reads under faults. Beside the
// properties of every run, no two operations get the same job, and none gets a missing job.
func TestBlockingService(t *testing.T) {
	t.Parallel()
	seen := map[string]int{}
	for seed := range uint64(24) {
		o := Options{Seed: seed + 1, Duration: 8 * time.Second, MinOps: 100, Service: true}
		w := newWorld(o.onStore())
		mustHold(t, w, fmt.Sprintf("seed %d", o.Seed))
		taken := map[string]bool{}
		for _, op := range w.clients.ops {
			if op.done == nil || op.kind != api.MachineCommand || !jobsWait(op.command) {
				continue
			}
			job := string(op.done.Reply)
			if taken[job] || job == "none" {
				t.Errorf("seed %d: op %d takes the job %q, which is not there", o.Seed, op.done.Op, job)
			}
			taken[job] = true
		}
		for _, a := range w.clients.attempts {
			if op := &w.clients.ops[a.op]; a.slept && op.outcome == api.Applied {
				seen[map[bool]string{false: "write after sleep", true: "read after sleep"}[op.read]]++
			}
		}
		for _, m := range []mark{markTryInVain, markWaitedInVain, markWaitRepeated, markShipped} {
			seen[markNames[m]] += int(w.reached[m])
		}
	}
	t.Log(seen)
	for _, state := range []string{
		"write after sleep", "read after sleep", "try in vain", "waited in vain", "wait repeated",
		"shipped",
	} {
		if seen[state] == 0 {
			t.Errorf("no seed reaches the state %q", state)
		}
	}
}
