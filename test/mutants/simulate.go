package main

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// survived stands for the number of seeds until a mutant is killed, if none kills it.
const survived = math.MaxInt

// limits bound how long the simulator tries to kill a mutant.
type limits struct {
	runs    int           // each from a seed of its own
	seeds   int           // of all runs together
	within  time.Duration // of all runs together
	workers int           // seeds at a time; 0: one for each processor
}

// outcome is what was found out about a mutant.
type outcome struct {
	seeds []int    // of each run: how many until one killed the mutant, or survived
	by    []string // of each run that killed it: what noticed it
	tried int      // seeds of all runs
	took  time.Duration
	tests []string // other tests that notice it, by layer
}

func (o *outcome) killed() bool { return len(o.by) > 0 }

// survivals returns the number of runs that did not kill the mutant.
func (o *outcome) survivals() int { return len(o.seeds) - len(o.by) }

// median returns the median of the seeds of all runs. Runs that did not kill the mutant count as
// longer than all others.
func (o *outcome) median() int {
	if len(o.seeds) == 0 {
		return survived
	}
	s := slices.Sorted(slices.Values(o.seeds))
	return s[(len(s)-1)/2]
}

// firstSeed returns the first seed of a run. It is far from those of other runs, so that no two
// runs use the same seeds.
func firstSeed(run int) int { return 1 + run*1_000_000 }

// hangGrace is how much longer than allowed a run may take before it counts as hanging. It is long,
// because a busy machine must not look like a mutant that was killed.
const hangGrace = 2 * time.Minute

// simulate runs the simulator of a binary several times, from different seeds, each time until a
// seed fails. What one run leaves of its seeds and time is shared by those after it.
func simulate(binary string, m *mutant, l limits) (outcome, error) {
	began := time.Now()
	var o outcome
	for run := range l.runs {
		slot := max(time.Second, (l.within-time.Since(began))/time.Duration(l.runs-run))
		seeds := (l.seeds - o.tried) / (l.runs - run)
		v, err := simulateFrom(binary, m, firstSeed(run), seeds, slot, l.workers)
		if err != nil {
			return o, err
		}
		o.tried += v.tried
		o.took += v.cpu
		o.seeds = append(o.seeds, v.seeds)
		if v.seeds != survived {
			o.by = append(o.by, v.property)
		}
	}
	return o, nil
}

// verdict is the result of one run of the simulator, as read from its output.
type verdict struct {
	seeds    int // until one failed, or survived
	tried    int
	seed     int // that failed
	property string
	cpu      time.Duration // the processor time, which a busy machine does not change
}

func simulateFrom(binary string, m *mutant, first, seeds int, within time.Duration, workers int) (
	v verdict, err error,
) {
	ctx, cancel := context.WithTimeout(context.Background(), within+hangGrace)
	defer cancel()
	c := exec.CommandContext(ctx, binary, "sim", "--seed", strconv.Itoa(first),
		"--seeds", strconv.Itoa(max(seeds, 2)), "--for", within.String(),
		"--workers", strconv.Itoa(workers), "--no-shrink")
	c.Args = append(c.Args, strings.Fields(m.flags)...)
	var out bytes.Buffer
	c.Stdout, c.Stderr = &out, &out
	err = selecting(m.id, c).Run()
	if c.ProcessState == nil {
		return v, fmt.Errorf("run the simulator: %w", err)
	}
	if ctx.Err() != nil {
		// One seed does not end. Anybody would notice that, so it counts as a kill.
		v, err = hung(out.String(), first), nil
	} else {
		v, err = read(out.String(), first)
	}
	v.cpu = c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	return v, err
}

// hung returns the verdict on a run that hung and was ended. The simulator prints now and then how
// many seeds it has done; the one that hangs is about the next.
func hung(out string, first int) verdict {
	ended := 0
	for _, m := range toldLine.FindAllStringSubmatch(out, -1) {
		ended, _ = strconv.Atoi(m[1])
	}
	return verdict{seeds: ended + 1, tried: ended + 1, seed: first + ended, property: "Hang"}
}

var (
	toldLine = regexp.MustCompile(`(?m)^(\d+) runs, \d+ failed`)
	failLine = regexp.MustCompile(`(?m)^seed=(\d+) .* FAIL (.+)$`)
	runsLine = regexp.MustCompile(`(?m)^runs=(\d+) `)
)

// read reads the output of `drystone sim --seeds`.
func read(out string, first int) (verdict, error) {
	v := verdict{seeds: survived}
	if m := runsLine.FindStringSubmatch(out); m != nil {
		v.tried, _ = strconv.Atoi(m[1])
	}
	m := failLine.FindStringSubmatch(out)
	switch {
	case m != nil:
		v.seed, _ = strconv.Atoi(m[1])
		v.seeds, v.property = v.seed-first+1, m[2]
		v.tried = max(v.tried, v.seeds)
	case strings.Contains(out, "\nfatal error: ") || strings.HasPrefix(out, "fatal error: "):
		v.seeds, v.tried, v.seed, v.property = 1, 1, first, "Crash"
	case v.tried == 0:
		return v, fmt.Errorf("the simulator says neither ok nor FAIL:\n%s", out)
	}
	if v.property == "Assertion" {
		v.property = "Assertion " + asserted(out)
	}
	return v, nil
}

// asserted returns the assertion that failed, without the state that is printed with it.
func asserted(out string) string {
	_, text, _ := strings.Cut(out, "Assertion: ")
	text, _, _ = strings.Cut(text, "\n")
	if parts := strings.SplitN(text, ": ", 3); len(parts) > 2 {
		text = parts[0] + ": " + parts[1]
	}
	return "(" + text + ")"
}
