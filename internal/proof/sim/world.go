package sim

import (
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// world is one run: some nodes, the network between them, their clients, and everything that
// happens to them, in one thread and in virtual time. Nothing in it depends on anything but its
// Options, so that a seed is a name for a run.
type world struct {
	Report     // what has come of it so far
	plan       plan
	now        int64 // µs
	agenda     agenda
	random     random
	hosts      []*server
	addresses  map[string]*server
	operators  operators
	images     images
	moving     moving
	founding   founding
	careless   careless
	fullStop   fullStop
	net        network
	clients    clients
	truth      truth
	draws      draws
	walls      wallClocks
	check      checker
	trace      tracer
	healing    bool // the safety phase is over: no more faults
	healed     int64
	done       bool
	story      *story // nil: a seed's run
	phase      phase
	phaseSince int64
	coreGoal   int   // acknowledged operations that a core of a majority must get to
	missing    int64 // acknowledged operations, when the last fault was over
	elections  int   // since the last fault
	trial      trial
	applying   applyTrial
	link       linkTrial
	leaving    leavingTrial
	narrow     narrowTrial
	probes     int // the first probe among the operations
}

// failure is a broken property. It travels as a panic, so that the world stops in the state
// that shows it.
type failure struct{ property, detail string }

func (w *world) fail(property, format string, args ...any) {
	panic(failure{property, fmt.Sprintf(format, args...)})
}

// newWorld makes the world of a seed, or that of a scenario.
func newWorld(o Options) *world {
	if o.Scenario != "" {
		return newStoryWorld(o, mustScenario(o.Scenario))
	}
	chance := random{o.Seed}
	shape := chance.fork()
	p := draw(&shape, o.Nodes)
	p.selfRepair = o.Seed%4 != 0
	p.delaysEntries = o.Seed%5 < 3
	p.skipsTicks = drawSkipsTicks(o.Seed)
	p.founding = usesBootstrap(o.Seed)
	p.smallDisks = p.every[faultFull] > 0
	p.applyFocus(&shape, o)
	if hasLimits(o.Seed) && o.Application == nil {
		p.addLimits()
	}
	if hasJobGroups(o.Seed) && o.Application == nil {
		p.addJobGroups()
	}
	if hasIdleWorkers(o.Seed) && o.Application == nil {
		p.addIdleWorkers()
	}
	return newPlannedWorld(o, p, chance)
}

func newPlannedWorld(o Options, p plan, chance random) *world {
	w := &world{
		Report: Report{Options: o, Nodes: p.nodes, reached: make([]uint64, len(markNames))},
		plan:   p, random: chance, addresses: map[string]*server{},
		draws: draws{of: map[uint64]uint64{}, by: map[uint64]uint64{}},
	}
	w.takeOut()
	w.trace = tracer{out: o.Trace, world: w}
	w.net = network{random: w.random.fork()}
	w.check = newChecker(w)
	for i := range w.plan.nodes {
		w.newHost(raft.NodeID(i + 1))
	}
	for _, h := range w.hosts {
		for i := range w.plan.nodes {
			h.listed = append(h.listed, uint64(i+1))
		}
	}
	w.drawFounding()
	w.operators = operators{world: w, random: w.random.fork()}
	w.images.random = random{o.Seed << 34}
	w.moving.random = random{o.Seed << 35}
	w.clients = newClients(w)
	w.truth = newTruth(w)
	if o.Trace != nil {
		w.trace.plan(w.plan)
	}
	return w
}

// run goes on until the world is done.
func (w *world) run() {
	w.planCarelessStart()
	for _, h := range w.hosts {
		w.after(w.random.between(0, 300*ms), h, h.restart)
	}
	for f := range faultCount {
		w.planFault(f)
	}
	w.operators.start()
	w.planAllMove()
	w.planRollingUpgrade()
	w.planFullStop()
	if w.story != nil {
		w.story.begin()
	} else {
		w.clients.start()
		w.always(w.Options.Duration.Microseconds(), w.onHeal)
	}
	for w.goesOn() {
		e := w.agenda.pop()
		w.now = e.at
		w.Steps++
		w.Digest = mix(w.Digest, uint64(e.at)<<24^e.seq)
		w.handle(e)
		if w.story != nil {
			w.story.advance()
		}
	}
}

// progressEvery is in events.
const progressEvery = 1 << 13

// goesOn says whether anything is left to happen, or of interest to whoever runs this world.
func (w *world) goesOn() bool {
	o := &w.Options
	if o.OnProgress != nil && w.Steps%progressEvery == 0 {
		o.OnProgress(time.Duration(w.now) * time.Microsecond)
	}
	return !w.done && (o.StepsMax == 0 || w.Steps < o.StepsMax)
}

// incarnation is a fresh name for a directory.
func (w *world) incarnation() string {
	high, low := w.random.next(), w.random.next()
	return members.NewIncarnation(high<<32 | low>>32)
}
