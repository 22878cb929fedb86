package sim

import (
	"cmp"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/proof/workload"
)

// Options are what a run depends on: equal Options but Trace, equal runs. Each is a flag of
// `drystone sim`, in its words.
type Options struct {
	Seed     uint64
	Nodes    int                // 1 to 7; 0: the seed decides
	Duration time.Duration      // --time: simulated, with faults; 0: a minute
	MinOps   int                // --ops: acknowledged at least; 0: 1000, after a scenario 30
	Engine   replica.EngineKind // zero: replica.Native
	Scenario string             // of the library, or FILE.txt; "": the seed decides what happens
	Service  bool               // run a service with blocking operations instead of the store

	// What is left out of what the seed decides. "", 0: nothing. The lists may be all or none.
	Only    string // classes of faults that strike, like kill,power
	Faults  string // faults that strike, counted from 1 on in the order in which all would: 3,7-9
	Calm    string // troubles that do not happen, like loss,skew
	Clients int    // so many clients

	Trace    io.Writer // a line for every event; nil: none
	Observer Observer  // optional
	Narrate  bool      // describe the steps of a scenario in Report.Narration

	OnProgress func(now time.Duration) // is called now and then; nil: nobody wants to know
	StepsMax   uint64                  // the run ends unfinished after so many events; 0: it does not

	// The cluster runs Application, or Store if that is nil. These two are not flags.
	Application *Application
	Store       func(workload.Config) workload.Store
}

func (o Options) withDefaults() Options {
	o.Duration = cmp.Or(o.Duration, time.Minute)
	if o.Scenario != "" {
		o.MinOps = cmp.Or(o.MinOps, 30)
	}
	o.MinOps = cmp.Or(o.MinOps, 1000)
	o.Engine = o.Engine.OrNative()
	if o.Service {
		o.Application = jobService
	}
	o.Only, o.Faults, o.Calm = cmp.Or(o.Only, "all"), cmp.Or(o.Faults, "all"), cmp.Or(o.Calm, "none")
	return o
}

// Flags are those of a command line, but for what is the default.
func (o *Options) Flags() string {
	text, d := fmt.Sprintf("--seed %d", o.Seed), Options{Scenario: o.Scenario}.withDefaults()
	add := func(flag string, value, unless any) {
		if value != unless && value != "" {
			text += fmt.Sprintf(" --%s %v", flag, value)
		}
	}
	if o.Service {
		text += " --service"
	}
	add("scenario", o.Scenario, "")
	add("engine", o.Engine.OrNative().Name, d.Engine.Name)
	add("nodes", o.Nodes, 0)
	add("time", o.Duration, d.Duration)
	add("ops", o.MinOps, d.MinOps)
	add("only", o.Only, d.Only)
	add("faults", o.Faults, d.Faults)
	add("calm", o.Calm, d.Calm)
	add("clients", o.Clients, 0)
	return text
}

// Report is what came of a run.
type Report struct {
	Options   Options
	Nodes     int
	Steps     uint64        // events
	Simulated time.Duration // virtual time
	Took      time.Duration // real time
	Committed uint64        // log entries
	Acked     int           // operations whose clients know that they took effect, and reads
	Faults    uint64
	Struck    int // faults that were to strike, those of operators too
	Clients   int
	Digest    uint64 // of everything that happened: equal for equal Options

	// Property is the one that broke; "" when the run went well. Detail says how.
	Property string
	Detail   string

	Narration []Part // see Options.Narrate

	faults  [faultCount]uint64
	reached []uint64 // times, by mark
}

// Met says whether a class of faults struck. Nobody counts what operators do: true.
func (r *Report) Met(class string) bool {
	f := slices.Index(faultNames[:], class)
	return f < 0 || r.faults[f] > 0
}

// OK says whether every property held.
func (r *Report) OK() bool { return r.Property == "" }

// String is the last line of a run. With a trace it leaves out the speed, the only thing that would
// differ the next time.
func (r *Report) String() string {
	verdict := "ok"
	if !r.OK() {
		verdict = "FAIL " + r.Property
	}
	speed := ""
	if r.Took > 0 && r.Options.Trace == nil {
		speed = fmt.Sprintf("speed=%.0fx ", r.Simulated.Seconds()/r.Took.Seconds())
	}
	return fmt.Sprintf("seed=%d nodes=%d steps=%d simulated=%.1fs committed=%d acked=%d faults=%d "+
		"%s%s", r.Options.Seed, r.Nodes, r.Steps, r.Simulated.Seconds(), r.Committed, r.Acked,
		r.Faults, speed, verdict)
}

// Replay is the command that runs the same again, with a line for every event.
func (r *Report) Replay() string { return "drystone sim " + r.Options.Flags() + " --trace" }

// Run runs one world to its end, or to the first property that breaks. It panics if there is no
// such scenario.
func Run(o Options) Report { return newWorld(o.withDefaults()).report() }

// report runs the world and tells what came of it.
func (w *world) report() Report {
	began := time.Now()
	w.Property, w.Detail = w.outcome()
	if w.story != nil {
		w.story.narrator.finish()
	}
	w.Took, w.Simulated = time.Since(began), time.Duration(w.now)*time.Microsecond
	w.Committed, w.Acked = uint64(len(w.check.committed)), w.clients.acked
	w.Clients = w.plan.clients
	for _, n := range w.faults {
		w.Faults += n
	}
	return w.Report
}

// Assertion is the property that breaks when code panics.
const Assertion = "Assertion"

// outcome runs the world. A panic in any package ends only this world, as a broken property.
func (w *world) outcome() (property, detail string) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case failure:
			property, detail = p.property, p.detail
		default:
			property, detail = Assertion, fmt.Sprintf("%v\n%s", p, debug.Stack())
		}
		if property != "" {
			w.trace.line(nil, "FAIL %s: %s", property, detail)
		}
	}()
	w.run()
	return "", ""
}
