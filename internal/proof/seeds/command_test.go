package seeds

import (
	"bytes"
	"flag"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/sim"
	"github.com/drystone-store/drystone/internal/proof/workload/storeload"
)

// TestCommand: one run ends with a line about it, several with a summary.
func TestCommand(t *testing.T) {
	c := Command{Options: sim.Options{Seed: 9, Nodes: 3, Duration: time.Second, MinOps: 10}}
	line := strings.TrimSpace(mustRun(t, c))
	if !strings.HasPrefix(line, "seed=9 nodes=3 steps=") || !strings.HasSuffix(line, "x ok") {
		t.Errorf("last line %q", line)
	}
	c.Runs, c.Workers = 3, 2
	for _, c := range []Command{c, {Options: sim.Options{Scenario: "chain", Seed: 5}, Runs: 3}} {
		if out := mustRun(t, c); !strings.Contains(out, "runs=3 ") {
			t.Error(out)
		}
	}
	list := mustRun(t, Command{Options: sim.Options{Scenario: "list"}})
	if !strings.Contains(list, "\nchain ") {
		t.Error(list)
	}
}

func mustRun(t *testing.T, c Command) string {
	t.Helper()
	var out bytes.Buffer
	if ok, err := c.Run(&out); !ok || err != nil {
		t.Fatalf("%v %v\n%s", ok, err, out.String())
	}
	return out.String()
}

// TestMisuse: flags that make no sense are refused, and nothing is printed.
func TestMisuse(t *testing.T) {
	for _, bad := range []Command{
		{Script: true, Events: true}, {Script: true, Runs: 2}, {Runs: -1}, {Workers: -1},
		{Events: true, Runs: 2}, {Options: sim.Options{Nodes: 8}},
	} {
		var out bytes.Buffer
		if _, err := bad.Run(&out); err == nil || out.Len() > 0 {
			t.Errorf("%+v is accepted, or prints %q", bad, out.String())
		}
	}
}

// TestFailing: the command prints how to repeat a failed run, and a smaller one that fails in the
// same way.
func TestFailing(t *testing.T) {
	var out, progress bytes.Buffer
	c := Command{Shrink: time.Hour, Progress: &progress}
	for r := range failing(t) {
		if s := Shrink(r, time.Hour, 60, nil); s.Smaller() {
			c.Options = r.Options
			break
		}
	}
	if ok, err := c.Run(&out); ok || err != nil {
		t.Fatalf("%v %v", ok, err)
	}
	for _, want := range []string{
		`^(.+): .*\nreplay: drystone sim --seed \d+ --nodes 3 --time 8s --trace\n`,
		`\nshrunk the failing simulation from \d+ to \d+ trace lines and from \d+ to \d+ faults in \d+ attempts\n`,
		`\nas a script: drystone sim --seed \d+ .*--script\nseed=\d+ .* FAIL .*\n$`,
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("no %s in\n%s", want, out.String())
		}
	}
	if !strings.Contains(progress.String(), "shrinking: ") {
		t.Errorf("progress %q", progress.String())
	}

	short := sim.Options{Engine: forgetful, Store: storeload.New}
	f := flag.NewFlagSet("", flag.PanicOnError)
	f.Uint64Var(&short.Seed, "seed", 0, "")
	f.IntVar(&short.Nodes, "nodes", 0, "")
	f.DurationVar(&short.Duration, "time", 0, "")
	f.IntVar(&short.MinOps, "ops", 0, "")
	f.StringVar(&short.Only, "only", "", "")
	f.StringVar(&short.Faults, "faults", "", "")
	f.StringVar(&short.Calm, "calm", "", "")
	f.IntVar(&short.Clients, "clients", 0, "")
	f.Bool("trace", false, "")
	_, replay, _ := strings.Cut(out.String(), "\nshrunk")
	_, replay, _ = strings.Cut(replay, "drystone sim ")
	replay, _, _ = strings.Cut(replay, "\n")
	if err := f.Parse(strings.Fields(replay)); err != nil {
		t.Fatal(err)
	}
	property, _, _ := strings.Cut(out.String(), ":")
	if r := sim.Run(short); r.Property != property {
		t.Errorf("%s breaks %q, not %s", replay, r.Property, property)
	}
}
