// Package seeds is `drystone sim`: it runs one simulated cluster or many, tells how far it is and
// what
// came of them, and shrinks a run that failed.
package seeds

import (
	"errors"
	"fmt"
	"io"
	"math"
	"runtime/debug"
	"time"

	"github.com/drystone-store/drystone/internal/proof/sim"
	"github.com/drystone-store/drystone/internal/proof/workload/storeload"
)

// Command is the body of `drystone sim`. Its fields are flags.
type Command struct {
	sim.Options
	Runs    int           // --seeds: so many, from Seed on; 0: one
	For     time.Duration // seeds until so much real time has passed; 0: --seeds
	Workers int           // runs at a time; 0: one for each processor
	Events  bool          // --trace: a line for every event
	JSON    bool          // --trace-format json: the lines are a recording
	KeepOn  bool          // --keep-going: do not stop at the first seed that fails
	Script  bool          // a golden script of raft's instead of a report
	Story   bool          // --story: what happened, in plain words

	Shrink    time.Duration // a failing seed is shrunk for so long; 0: not at all
	Progress  io.Writer     // a terminal that is told how far it is; nil: none
	Narration io.Writer     // receives the description of a scenario's run; nil: none
}

// ShrinkTime is how long a failing seed is shrunk, unless somebody says otherwise.
const ShrinkTime = 30 * time.Second

// shrinkTries bounds it for small worlds.
const shrinkTries = 2000

// check returns what is wrong with the flags.
func (c *Command) check() error {
	several := c.Runs > 1 || c.For > 0
	switch {
	case min(int64(c.For), int64(min(c.Runs, c.Workers))) < 0:
		return errors.New("--seeds, --for and --workers must not be negative")
	case c.Script && (c.Events || several):
		return errors.New("--script needs a single seed, and cannot be combined with --trace")
	case c.Story && (c.Events || c.Script || several):
		return errors.New("--story needs a single seed, and cannot be combined with --trace or --script")
	case c.Events && several:
		return errors.New("--trace needs a single seed")
	case c.JSON && !c.Events:
		return errors.New("--trace-format needs --trace")
	}
	return c.Options.Check()
}

// Run runs and prints, and says whether every property held in every run. The error is a mistake
// in the flags.
func (c Command) Run(out io.Writer) (ok bool, err error) {
	if err := c.check(); err != nil {
		return false, err
	}
	c.Store = storeload.New
	switch {
	case c.Scenario == "list":
		return true, sim.ListScenarios(out)
	case c.Script:
		text, r := sim.Script(c.Options)
		_, err := io.WriteString(out, text)
		return r.OK(), err
	case c.Runs > 1 || c.For > 0:
		return c.many(out), nil
	}
	if c.JSON {
		r, err := record(c.Options, out)
		return r.OK(), err
	}
	c.Narrate = c.Narration != nil && !c.Events
	if c.Story {
		r, timeline := tell(c.Options)
		c.narrate(&r)
		_, err := io.WriteString(out, timeline)
		return r.OK(), err
	}
	if c.Events {
		c.Trace = out
	}
	c.OnProgress = func(now time.Duration) { c.tell("%s simulated", now.Round(time.Second)) }
	r := sim.Run(c.Options)
	c.tell("")
	c.narrate(&r)
	if !r.OK() {
		printFailure(out, &r)
		c.shrink(&r, out)
	}
	fmt.Fprintln(out, &r)
	return r.OK(), nil
}

// tell writes over what the terminal was told before.
func (c *Command) tell(text string, args ...any) {
	if c.Progress != nil {
		fmt.Fprintf(c.Progress, "\r%-60s\r", fmt.Sprintf(text, args...))
	}
}

func printFailure(out io.Writer, r *sim.Report) {
	fmt.Fprintf(out, "%s: %s\nreplay: %s\n", r.Property, r.Detail, r.Replay())
}

// shrink looks for a smaller run that fails in the same way, and prints how to repeat it.
func (c *Command) shrink(r *sim.Report, out io.Writer) {
	if c.Events || c.Shrink == 0 || c.Scenario != "" {
		return
	}
	s := Shrink(*r, c.Shrink, shrinkTries, func(tries int, best *sim.Report) {
		c.tell("shrinking: %d attempts, down to %d of %d events", tries, best.Steps, r.Steps)
	})
	c.tell("")
	if !s.Smaller() {
		fmt.Fprintf(out, "found no smaller simulation that fails in the same way (%d attempts)\n",
			s.Tries)
	} else {
		fmt.Fprintf(out, "shrunk the failing simulation from %d to %d trace lines and from %d to %d "+
			"faults in %d attempts\n",
			s.LinesBefore, s.LinesAfter, r.Faults, s.Report.Faults, s.Tries)
		printFailure(out, &s.Report)
	}
	fmt.Fprintf(out, "as a script: drystone sim %s --script\n", s.Report.Options.Flags())
}

func (c *Command) many(out io.Writer) bool {
	// Worlds leave much garbage and little behind: collect it less often.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	count := max(c.Runs, 1)
	if c.For > 0 && count == 1 {
		count = math.MaxInt
	}
	var s sim.Summary
	began, told := time.Now(), time.Now()
	for r := range sim.Seeds(c.Options, count, c.Workers) {
		s.Add(&r)
		if !r.OK() {
			printFailure(out, &r)
			fmt.Fprintln(out, &r)
		}
		s.Took = time.Since(began)
		if time.Since(told) > 10*time.Second {
			told = time.Now()
			fmt.Fprintf(out, "%d runs, %d failed, %s\n", s.Runs, len(s.Failed), s.Took.Round(time.Second))
		}
		if len(s.Failed) > 0 && !c.KeepOn || c.For > 0 && s.Took >= c.For {
			break
		}
	}
	c.narrateOneOf(&s)
	if len(s.Failed) > 0 {
		c.shrink(&s.Failed[0], out)
	}
	fmt.Fprint(out, s.String())
	return len(s.Failed) == 0
}
