package seeds

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/proof/sim"
	"github.com/drystone-store/drystone/raft"
)

// tell runs a simulation, and returns its timeline in plain words.
func tell(o sim.Options) (sim.Report, string) {
	s, e := newTimeline(), &ear{}
	e.hears = func(node uint64, line string) {
		m, words, ok := e.mishapOf(line)
		switch {
		case !ok || m.minor:
		case m.cuts && m.mends:
			s.Network(e.time(), "")
		case m.cuts:
			s.Network(e.time(), words)
		case m.state != asItWas:
			s.Falls(e.time(), node, words)
		case m.runs:
			s.Starts(node)
		case node > 0:
			s.Tell(e.time(), kindOther, "node %d %s.", node, words)
		default:
			s.Tell(e.time(), kindOther, "%s.", words)
		}
	}
	e.listen(&o)
	kind := o.Engine.OrNative()
	o.Engine.Name, o.Engine.New = kind.Name, func(c raft.Config, d raft.Restored) replica.Engine {
		trace := c.Trace
		c.Trace = func(x raft.Event) {
			trace(x)
			s.Decided(e.time(), &x)
		}
		return kind.New(c, d)
	}
	r := sim.Run(o)
	what := fmt.Sprintf("seed %d", o.Seed)
	if o.Scenario != "" {
		what = "scenario " + o.Scenario
	}
	return r, fmt.Sprintf("%d nodes, %s.\n\n%s\n%s\n%s\n", r.Nodes, what, timelineLegend, s,
		ending(&r))
}

// ending says what came of a run.
func ending(r *sim.Report) string {
	if !r.OK() {
		why, _, _ := strings.Cut(r.Detail, "\n")
		return fmt.Sprintf("Property violated: %s. %s\nreplay: %s", r.Property, why,
			r.Replay())
	}
	return fmt.Sprintf("After %.0f s the log has %d committed entries, the same on all nodes. The "+
		"clients received %d\nacknowledgements. No write was executed twice, and no acknowledged "+
		"write was lost.",
		r.Simulated.Seconds(), r.Committed, r.Acked)
}
