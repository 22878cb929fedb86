package drystonetest

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/sim"
	"github.com/drystone-store/drystone/internal/service/application"
)

// clusters are how many Check simulates, in all tests equal.
const clusters = 6

// simulate runs the application in whole clusters, in simulated time. Nodes crash and lose what
// they had not synced, networks part, disks fail and fill up, and members are replaced. Clients
// make the calls of the histories.
func simulate(t *testing.T, all *application.App, seen *tally) {
	t.Helper()
	next := 0
	waits := func(encoded []byte) bool { return seen.blocking[string(encoded)] }
	a := &sim.Application{
		New: func() statemachine.Machine { return begun(all) },
		Draw: func(below func(int) int, read bool) []byte {
			among := seen.commands
			if read {
				among = seen.queries
			}
			if len(among) == 0 {
				return nil
			}
			// In the order of a history, a blocking call is nearly always ready. Extra ones must wait.
			if extra := among[below(len(among))]; waits(extra) && below(3) > 0 {
				return extra
			}
			next += 1 + below(2) // nearly in their order, in which they build on each other
			return among[next%len(among)]
		},
		Waits: waits,
		Differ: func(a, b statemachine.Machine) (string, bool) {
			field, differ := a.(*application.Machine).Differ(b.(*application.Machine))
			return "field " + field, differ
		},
	}
	for seed := range uint64(clusters) {
		o := sim.Options{Seed: seed + 1, Nodes: 3 + int(seed%2)*2, Duration: 5 * time.Second, MinOps: 100}
		o.Application = a
		if r := sim.Run(o); !r.OK() {
			t.Fatalf("simulated cluster %d of %d, with %d nodes, violates %s: %s", seed+1, clusters,
				r.Nodes, r.Property, r.Detail)
		}
	}
}
