package main

import (
	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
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
		Short: "Run deterministic simulations with disk, network and clock faults",
		Long: `Run whole clusters in one process, in simulated time. The nodes run the same code as
drystone serve, while the simulator injects disk, network and clock faults and checks Raft's safety
properties. A seed determines the whole run, so every failure can be replayed exactly.

If a run violates a property, sim prints the command that replays it, and then shrinks it: it
removes faults and clients as long as the same property is violated. The exit status is then 1.

With --scenario, sim also describes what happened, step by step, on standard error.`,
		Example: `  drystone sim --seeds 1000        # run seeds 1 to 1000
  drystone sim --seed 7 --trace    # run one seed, and print every event
  drystone sim --story 7           # summarize its elections and faults
  drystone sim --scenario figure8  # run a scripted scenario
  drystone sim --scenario list     # name all scenarios`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("seeds") && run.Runs < 1 {
				return cli.Usagef("--seeds %d: must be at least 1", run.Runs)
			}
			var err error
			if run.Engine, err = engines.Named(engine); err != nil {
				return err
			}
			if c.Flags().Changed("story") {
				run.Story, run.Seed = true, story
			}
			if run.JSON = format == "json"; !run.JSON && format != "text" {
				return cli.Usagef("--trace-format %s: must be text or json", format)
			}
			if !noShrink {
				run.Shrink = seeds.ShrinkTime
			}
			if w := cli.Terminal(c.ErrOrStderr()); w != nil {
				run.Progress = w
			}
			run.Narration = c.ErrOrStderr()
			ok, err := run.Run(c.OutOrStdout())
			if err != nil {
				return cli.Usagef("%v", err)
			}
			if !ok {
				return cli.Errorf("a property was violated; the command that replays the run is above")
			}
			return nil
		},
	}
	f := c.Flags()
	f.Uint64Var(&run.Seed, "seed", 1, "the first seed")
	f.IntVar(&run.Runs, "seeds", 1, "number of consecutive seeds to run")
	f.DurationVar(&run.For, "for", 0,
		"run one seed after another for this much wall-clock time (default as long as --seeds takes)")
	f.StringVar(&engine, "engine", engines[0].Name, "Raft implementation: "+engines.String())
	f.IntVar(&run.Nodes, "nodes", 0, "number of nodes, 1 to 7 (default chosen by the seed)")
	f.DurationVar(&run.Duration, "time", 0, "simulated time during which faults are injected "+
		"(default 1m0s)")
	f.IntVar(&run.MinOps, "ops", 0, "minimum number of acknowledged operations in a run (default "+
		"1000)")
	f.IntVar(&run.Workers, "workers", 0, "number of parallel runs (default one for each processor)")
	f.StringVar(&run.Scenario, "scenario", "",
		"run a scripted scenario instead of random faults: a built-in name or FILE.txt; \"list\" "+
			"prints the names")
	f.BoolVar(&run.Service, "service", false,
		"simulate a sample service with blocking operations instead of the store")
	f.IntVar(&run.Clients, "clients", 0, "number of clients (default chosen by the seed)")
	f.StringVar(&run.Only, "only", "", "inject only these fault classes, such as kill,power; or none")
	f.StringVar(&run.Faults, "faults", "",
		"inject only the faults at these positions in the seed's list of faults, such as "+
			"3,7-9, or none")
	f.StringVar(&run.Calm, "calm", "", "background faults to turn off: all, or any of loss, "+
		"duplicate, replay and reorder (message faults), skew (clock skew) and flags (nodes run with "+
		"different flags)")
	f.BoolVar(&noShrink, "no-shrink", false, "do not reduce a failing run to fewer faults and clients")
	f.Uint64Var(&story, "story", 0, "print the run of this seed as a timeline of elections, "+
		"crashes and partitions")
	f.BoolVar(&run.Script, "script", false,
		"print the run as a test script in the format of raft/testdata")
	f.BoolVar(&run.Events, "trace", false, "print every event to standard output")
	f.StringVar(&format, "trace-format", "text", "trace format: text, or json for a recording that "+
		"a node's web page can play")
	cli.ZeroMeansDefault(f, "for", "nodes", "time", "ops", "workers", "clients")
	f.BoolVar(&run.KeepOn, "keep-going", false, "continue after a seed fails")
	return c
}
