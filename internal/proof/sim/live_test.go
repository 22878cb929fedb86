package sim

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// TestOutgrownCore: a learner that falls ill as it becomes a voter may leave those who are well
// without a majority. Nobody did wrong: the cluster waits until all are well.
func TestOutgrownCore(t *testing.T) {
	const seeds = 60
	s := seedsOK(t, Options{Scenario: "learner-falls-ill"}, 1, seeds)
	if s.met[markNames[markOutgrown]].times == 0 {
		t.Errorf("in none of %d runs those who were well were no majority any more", seeds)
	}
}

// TestStability: leaders that operators asked for are no sign of illness, others are.
func TestStability(t *testing.T) {
	w := scripted(5, 3)
	w.Options.MinOps = 150 // so many take a while after the last fault
	moves := 0
	var script func()
	script = func() {
		if moves < 2*electionsHealthy {
			w.always(20*ms, script)
		}
		if l := w.leader(); w.phase > phaseCore && l != nil {
			moves++
			l.transfer(l.id%3 + 1)
			l.wake()
		}
	}
	w.always(w.Options.Duration.Microseconds(), script)
	mustHold(t, w, "leadership moves on request")
	if n := len(w.check.leaders); n <= electionsHealthy+2 {
		t.Errorf("%d leaders in all", n)
	}
	w, _, follower := ended(t)
	w.elections = 0
	breaks(t, "Stability", func() {
		for range electionsHealthy + 1 {
			w.stable(follower)
		}
	})
}

// TestLivenessRetriesAnOverloadedProbe: a probe may share its entry with a command that uses up the
// entry's steps. Its client retries it, and the refusal itself never counts as served.
func TestLivenessRetriesAnOverloadedProbe(t *testing.T) {
	w, _, _ := ended(t)
	c := &w.clients
	probe := &c.ops[w.probes]
	probe.code = api.CodeOverload
	for tries := range 20 {
		c.all[probe.client] = client{op: w.probes, tries: tries}
		c.settle(probe.client, api.NotApplied)
		if c.all[probe.client].op != w.probes {
			t.Fatalf("the probe is given up after %d tries", tries)
		}
	}
	probe.outcome = api.NotApplied
	breaks(t, liveness, w.check.ends)
}
