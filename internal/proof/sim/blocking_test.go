package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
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

// TestBlockingWakeByModel: a node must wake a read that is ready at the entry that it has applied.
// Its only excuse is that the leader has checked the read for it, and rightly found it not ready at
// a later entry.
func TestBlockingWakeByModel(t *testing.T) {
	w := newWorld(Options{Seed: 1, Service: true}.onStore())
	model, peek := &w.truth, []byte{'p', 0}
	model.watch(peek)
	for _, command := range [][]byte{{'a', 0}, {'t', 0}} { // entry 1 adds one job, entry 2 takes it
		model.application.Apply(&statemachine.Context{}, command)
		model.Index++
		model.extend(model.historyOf(peek))
	}
	if model.mustWake(peek, 0) || !model.mustWake(peek, 1) || model.mustWake(peek, 2) {
		t.Error("the read must be woken at entry 1, and only there")
	}
	leaderFindsNoJob := func(index uint64) {
		w.clients.checkLook(w.hosts[0], 0, &replica.Query{Kind: api.WaitQuery, Query: peek},
			&api.ReadResult{Reply: []byte{1}, Index: index})
	}
	breaks(t, rightAnswer, func() { leaderFindsNoJob(1) })
	leaderFindsNoJob(2)
	if model.mustWake(peek, 1) {
		t.Error("a node at entry 1 must wake a read that the leader found not ready at entry 2")
	}
}
