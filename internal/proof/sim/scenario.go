package sim

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/scenario"
	"github.com/drystone-store/drystone/raft"
)

// rule is a kind of line: how it is written, and what it does. One that sets story.waits is called
// again after the next event.
type rule struct {
	form string
	do   func(*story, *line)
}

type line = scenario.Line

// scenarioNamed reads a scenario of the library, or a file, whose name ends in .txt.
func scenarioNamed(name string) (*scenario.Scenario, error) {
	return scenario.Load(name, forms(settings), forms(allSteps()))
}

func forms(rules []rule) (all []string) {
	for _, r := range rules {
		all = append(all, r.form)
	}
	return all
}

// mustScenario reads one that was read before.
func mustScenario(name string) *scenario.Scenario {
	s, err := scenarioNamed(name)
	if err != nil {
		panic("sim: " + err.Error())
	}
	return s
}

// ListScenarios prints every scenario of the library with its title.
func ListScenarios(out io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, name := range scenario.Names() {
		fmt.Fprintf(table, "%s\t%s\n", name, mustScenario(name).Title)
	}
	return table.Flush()
}

// storyPlan is a cluster to which nothing happens by chance: a quick network, true clocks, roomy
// limits.
func storyPlan() plan {
	p := plan{
		nodes:    3,
		delayMin: 200, delayMean: 200,
		writeMean: 300, applyMean: 50, saveMean: 2 * ms, serverMean: 100 * ms,
		raft: raft.Config{
			HeartbeatTicks: 5, ElectionTicks: 30, DiskTicks: 200, MaxAppendBytes: 4 << 10,
			MaxInflight: 8, TrailingBytes: 1 << 20, MaxApplyBytes: 1 << 20,
		},
		flags: flags{
			settings: api.DefaultSettings(), segmentBytes: 64 << 10, maxInflight: 64 << 20,
			snapEntries: 100_000, snapBytes: 1 << 30,
		},
		spares: 250_000, maxEntry: 1 << 20, retryMs: 300,
		clients: 4, thinkMean: 60 * ms, stacks: 1, valueMax: 20,
		keyed: 500_000, reads: 200_000, timeoutMs: []uint64{2000},
	}
	p.settings.MaxValueBytes, p.settings.RequestRetentionMs = 4096, 600_000
	return p
}

// settings are the first lines of a scenario. They change its plan.
var settings = []rule{
	{"nodes SIZE", func(s *story, l *line) { s.plan.nodes = l.Count }},
	{"clients 1..24", func(s *story, l *line) { s.plan.clients, s.busy = l.Count, true }},
	{"delay TIME", func(s *story, l *line) { s.plan.delayMin = l.Time.Microseconds() }},
	{"segment 4096..1048576", func(s *story, l *line) { s.plan.segmentBytes = int64(l.Count) }},
	{"snapshot 1..1048576", func(s *story, l *line) { s.plan.snapEntries = uint64(l.Count) }},
	{"trailing 0..1048576", func(s *story, l *line) { s.plan.raft.TrailingBytes = l.Count }},
	{"upgraded", func(s *story, _ *line) { s.isUpgraded = true }},
	{"one-by-one", func(s *story, _ *line) {
		s.plan.raft.MaxAppendBytes, s.plan.raft.MaxInflight = 1, 1
	}},
}

// story is a scenario that is played in a world.
type story struct {
	*scenario.Scenario
	plan  plan
	world *world
	busy  bool  // clients do what they like during the scenario
	began int64 // when its first step did; 0: not yet
	next  int   // step
	since int64 // when that step began; 0: not yet
	waits bool  // and it is not done
	terms int   // that had a leader by then

	nodes    map[string]*server      // by the names that `let` gave
	requests map[string]int          // by their names: indexes into clients.ops
	places   map[int][]raft.Position // where in logs those operations were seen

	isUpgraded bool // no founder runs an older release, whatever the seed

	narrator *narrator // nil without Options.Narrate
}

// brokenScenario is the property of every scenario: what it expects comes true.
const brokenScenario = "Scenario"

// newStoryWorld makes the world in which a scenario is played.
func newStoryWorld(o Options, text *scenario.Scenario) *world {
	s := &story{
		Scenario: text, plan: storyPlan(), nodes: map[string]*server{}, requests: map[string]int{},
		places: map[int][]raft.Position{},
	}
	for i := range text.Settings {
		settings[text.Settings[i].Form].do(s, &text.Settings[i])
	}
	s.world = newPlannedWorld(o, s.plan, random{o.Seed})
	s.world.story = s
	for _, h := range s.world.hosts {
		if s.isUpgraded || h.isBelowFloor() { // a scenario has no full stop
			h.knows = api.ClusterVersion
		}
	}
	if o.Narrate {
		s.narrator = &narrator{
			story: s, world: s.world, written: map[int][]narratedEntry{},
			stepDowns: map[*server]string{},
		}
	}
	return s.world
}

func (s *story) begin() {
	s.beat()
	if s.busy {
		s.world.clients.start()
	}
}

// beat lets something happen even when all nodes are down.
func (s *story) beat() {
	if !s.world.healing {
		s.world.always(10*ms, s.beat)
	}
}

// formingMax is in what time a cluster forms if nothing disturbs it.
const formingMax = 10 * second

// advance is called after every event. So a step runs within the event for which it waits.
func (s *story) advance() {
	w := s.world
	switch {
	case s.began > 0:
	case w.founded() && w.converged():
		s.began = w.now
	case w.now > formingMax:
		w.fail(liveness, "the cluster has not formed; %s", w.diagnosis())
	}
	for s.began > 0 && !w.healing {
		if s.next == len(s.Steps) {
			s.narrator.finish()
			s.end()
			return
		}
		x := &s.Steps[s.next]
		s.narrator.beforeStep(x)
		if w.now-s.began < x.At.Microseconds() {
			return
		}
		if s.since == 0 {
			s.since, s.terms = w.now, len(w.check.leaders)
		}
		s.waits = false
		if allSteps()[x.Form].do(s, x); s.waits {
			return
		}
		s.narrator.afterStep(x)
		w.trace.line(nil, "did: %s", x.Text)
		s.since = 0
		s.next++
	}
}

// end begins the recovery that follows every run.
func (s *story) end() {
	w := s.world
	for i := range w.clients.all {
		w.clients.all[i].scripted = false
	}
	for _, h := range w.hosts {
		h.ill = false
	}
	if !s.busy {
		w.clients.start()
	}
	w.onHeal()
}

// waited is how long the current step has taken.
func (s *story) waited() time.Duration {
	return time.Duration(s.world.now-s.since) * time.Microsecond
}

// fail breaks the scenario at its current line.
func (s *story) fail(why string, args ...any) {
	x := &s.Steps[s.next]
	s.world.fail(brokenScenario, "%s, line %d, %q: %s; %s", s.Name, x.Number, x.Text,
		fmt.Sprintf(why, args...), s.world.diagnosis())
}

// machines returns those that are meant now: at least one.
func (s *story) machines(names []string) (all []*server) {
	for _, name := range names {
		for _, h := range s.world.hosts {
			if s.means(name, h) && !slices.Contains(all, h) {
				all = append(all, h)
			}
		}
	}
	if len(all) == 0 {
		s.fail("there is no %s now", strings.Join(names, ","))
	}
	return all
}

// machine returns the only one that is meant.
func (s *story) machine(names []string) *server {
	all := s.machines(names)
	if len(all) > 1 {
		s.fail("%s matches %d nodes, but the step needs exactly one", strings.Join(names, ","), len(all))
	}
	return all[0]
}

func (s *story) means(name string, h *server) bool {
	leads := h == s.world.leader()
	switch name {
	case "all":
		return true
	case "leader":
		return leads
	case "followers":
		return !leads && h.up
	case "others":
		return !leads && !slices.Contains(slices.Collect(maps.Values(s.nodes)), h)
	}
	number, _ := scenario.NodeNumber(name)
	return number == int(h.id) || s.nodes[name] == h
}
