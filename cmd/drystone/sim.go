package main

import (
	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/proof/seeds"
)

func newSimCommand() *cobra.Command {
	var run seeds.Command
	var engine string
	var noShrink bool
	var format string
	var story uint64
	c := &cobra.Command{
		Use:   "sim",
		Short: "Run simulated clusters whose disks, networks and clocks fail",
		Long: `Run whole clusters in one process and in simulated time: the code that serve runs, on
disks, networks and clocks that fail in every way they know. A seed decides all that happens, so a
run that breaks a property can be repeated exactly.

A run that broke a property is printed with the command that repeats it, and then shrunk: whatever
can be left out of it is, as long as the same property breaks. Exit status 1 says that one broke.`,
		Example: `  drystone sim --seeds 1000          a thousand clusters, from seed 1 on
  drystone sim --seed 7 --trace      one cluster, with a line for every event
  drystone sim --scenario figure8    a story instead of chance; list prints them all`,
		Args: command.NoArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("seeds") && run.Runs < 1 {
				return command.Misused("--seeds %d: at least 1", run.Runs)
			}
			var err error
			if run.Engine, err = engines.Named(engine); err != nil {
				return err
			}
			if c.Flags().Changed("story") {
				run.Story, run.Seed = true, story
			}
			if run.JSON = format == "json"; !run.JSON && format != "text" {
				return command.Misused("--trace-format %s: text or json", format)
			}
			if !noShrink {
				run.Shrink = seeds.ShrinkTime
			}
			if w := command.Terminal(c.ErrOrStderr()); w != nil {
				run.Progress = w
			}
			ok, err := run.Run(c.OutOrStdout())
			if err != nil {
				return command.Misused("%v", err)
			}
			if !ok {
				return command.Failed("a property broke, as told above with the command that repeats it")
			}
			return nil
		},
	}
	f := c.Flags()
	f.Uint64Var(&run.Seed, "seed", 1, "the first seed")
	f.IntVar(&run.Runs, "seeds", 1, "so many seeds, one after the other")
	f.DurationVar(&run.For, "for", 0, "seeds until so much real time has passed (default --seeds)")
	f.StringVar(&engine, "engine", engines[0].Name, "which Raft, "+engines.String())
	f.IntVar(&run.Nodes, "nodes", 0, "size of the cluster, 1 to 7 (default the seed decides)")
	f.DurationVar(&run.Duration, "time", 0, "simulated time with faults (default 1m0s)")
	f.IntVar(&run.MinOps, "ops", 0, "operations acknowledged in a run, at least (default 1000)")
	f.IntVar(&run.Workers, "workers", 0, "runs at a time (default one for each processor)")
	f.StringVar(&run.Scenario, "scenario", "",
		"a story instead of chance: its name, or your FILE.txt; list prints them all")
	f.IntVar(&run.Clients, "clients", 0, "so many clients (default the seed decides)")
	f.StringVar(&run.Only, "only", "", "classes of faults, like kill,power: no others strike; or none")
	f.StringVar(&run.Faults, "faults", "",
		"of the faults that would strike, only these, like 3,7-9; or none")
	f.StringVar(&run.Calm, "calm", "", "what never happens by chance: loss, duplicate, replay, "+
		"reorder, skew; or all")
	f.BoolVar(&noShrink, "no-shrink", false, "do not look for a smaller run than one that failed")
	f.Uint64Var(&story, "story", 0, "tell in plain words what happens to this seed")
	f.BoolVar(&run.Script, "script", false, "print the run as a golden script for raft/testdata")
	f.BoolVar(&run.Events, "trace", false, "a line for every event, on standard output")
	f.StringVar(&format, "trace-format", "text", "text, or json: a recording for the page of a node")
	command.ZeroMeansDefault(f, "for", "nodes", "time", "ops", "workers", "clients")
	f.BoolVar(&run.KeepOn, "keep-going", false, "do not stop at the first seed that fails")
	return c
}
