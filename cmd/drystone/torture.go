package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/proof/torture"
)

func newTortureCommand() *cobra.Command {
	o := torture.Options{Version: version}
	faults := "all"
	c := &cobra.Command{
		Use:   "torture",
		Short: "Inject faults into a real cluster, and record the clients' history",
		Long: `Start a cluster of real processes on this machine, in a temporary directory, and inject faults
while clients use stacks, keys, decisions and transactions. Nodes are killed, paused and restarted,
and disks fill up. Links between nodes and from clients are partitioned, and lose, duplicate and
delay messages. Then all faults heal, and torture checks that each acknowledged write took effect
exactly once and that all nodes have the same state.

The clients' requests and responses go to a history file, which drystone check verifies.
Fault classes: ` +
			strings.Join(torture.FaultNames(), ",") + `.

The exit status is 1 if a check fails. The nodes' directories and logs are then kept.`,
		Example: `  drystone torture              # one minute, five nodes, all faults
  drystone torture --for 10m --faults kill,partition
  drystone torture --seed 7 --out seven.jsonl && drystone check seven.jsonl`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if !c.Flags().Changed("seed") {
				o.Seed = rand.Uint64() >> 32
			}
			if err := completeTorture(&o, faults, givenFlags(c.Flags())); err != nil {
				return err
			}
			return runTorture(o, c.OutOrStdout(), c.ErrOrStderr())
		},
	}
	f := c.Flags()
	f.IntVar(&o.Nodes, "nodes", 5, "number of nodes, 1 to 9")
	f.IntVar(&o.NonVoters, "non-voters", 0, "how many of the nodes are non-voters")
	f.DurationVar(&o.For, "for", time.Minute, "how long to inject faults")
	f.StringVar(&faults, "faults", faults,
		"fault classes to inject: a comma-separated list, all, or none")
	f.StringVar(&o.Engine, "engine", "native", "Raft implementation of the nodes")
	f.Uint64Var(&o.Seed, "seed", 0, "random seed for the faults and the requests; their timing "+
		"still varies between runs (default random)")
	f.StringVar(&o.File, "out", "", "write the history to this file (default torture-SEED.jsonl)")
	f.StringVar(&o.Record, "record", "", "record the nodes' events to this file, for playback on a "+
		"node's web page")
	cli.ZeroMeansDefault(f, "out", "record")
	f.IntVar(&o.Clients, "clients", 12, "number of concurrent clients, 1 to 200")
	f.Float64Var(&o.Rate, "rate", 300, "operations per second, for all clients together")
	return c
}

// completeTorture checks the flags and fills in what they leave open.
func completeTorture(o *torture.Options, faults string, given map[string]string) error {
	switch {
	case o.Nodes < 1 || o.Nodes > torture.NodesMax:
		return cli.Usagef("--nodes %d: must be from 1 to %d", o.Nodes, torture.NodesMax)
	case o.NonVoters < 0 || o.NonVoters >= o.Nodes:
		return cli.Usagef("--non-voters %d: must be from 0 to %d, so that one of the nodes votes",
			o.NonVoters, o.Nodes-1)
	case o.For < time.Second || o.For > 24*time.Hour:
		return cli.Usagef("--for %v: must be from 1s to 24h", o.For)
	case o.Clients < 1 || o.Clients > 200:
		return cli.Usagef("--clients %d: must be from 1 to 200", o.Clients)
	case !(o.Rate > 0 && o.Rate <= 100_000):
		return cli.Usagef("--rate %v: must be above 0 and at most 100000", o.Rate)
	}
	switch faults {
	case "all":
		o.Faults = torture.FaultNames()
	case "none":
	default:
		o.Faults = strings.Split(faults, ",")
		for _, name := range o.Faults {
			if !slices.Contains(torture.FaultNames(), name) {
				return cli.Usagef("--faults %s: unknown fault class %q; use all, none, or some of %s",
					faults, name, strings.Join(torture.FaultNames(), ", "))
			}
		}
	}
	if o.File == "" {
		o.File = fmt.Sprintf("torture-%d.jsonl", o.Seed)
	}
	self, err := os.Executable()
	if err != nil {
		return cli.Errorf("cannot find the path of this executable: %s", words.Cause(err))
	}
	o.Binary, o.Flags = self, given
	return nil
}

// givenFlags are the flags of a command as they were given.
func givenFlags(fs *pflag.FlagSet) map[string]string {
	given := map[string]string{}
	fs.Visit(func(f *pflag.Flag) { given[f.Name] = f.Value.String() })
	return given
}

func runTorture(o torture.Options, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM,
		syscall.SIGHUP)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // a second signal ends at once
	fmt.Fprintf(stderr, "seed %d, %d nodes, history in %s\n", o.Seed, o.Nodes, o.File)
	line := newProgressLine(stderr)
	o.Progress = func(p torture.Progress) { line.show(tortureWords(o.For, p)) }
	r, err := torture.Run(ctx, o)
	line.clear()
	switch {
	case ctx.Err() != nil && err != nil:
		return cli.Errorf("interrupted before the cluster had formed")
	case err != nil:
		return cannotBegin(err)
	}
	if r.LeftOut != "" {
		fmt.Fprintf(stderr, "skipped: %s", r.LeftOut)
	}
	if r.Returned > 0 {
		fmt.Fprintf(stderr, "undelivered items that the nodes put back: %d\n", r.Returned)
	}
	const most = 10
	for i, p := range r.Problems {
		if i == most {
			fmt.Fprintf(stderr, "and %d more\n", len(r.Problems)-most)
			break
		}
		fmt.Fprintf(stderr, "BROKEN: %s\n", p)
	}
	fmt.Fprintln(stdout, r)
	switch {
	case r.Kept != "":
		return cli.Errorf("a check failed (see above); the nodes' directories and logs are in %s",
			r.Kept).WithNext("For more details, check the history: drystone check %s", o.File)
	case r.Interrupted:
		return cli.Errorf("interrupted; all nodes were stopped, and the history so far is in %s",
			o.File)
	}
	fmt.Fprintf(stderr, "next: drystone check %s\n", words.ShellPath(o.File))
	return nil
}

// cannotBegin says why there was no run.
func cannotBegin(err error) error {
	text := err.Error()
	var path *fs.PathError
	if errors.As(err, &path) {
		text = path.Path + ": " + words.File(err)
	}
	return cli.Errorf("cannot start the run: %s", text)
}

// tortureWords is a run's progress in a line.
func tortureWords(whole time.Duration, p torture.Progress) string {
	leader := "no leader"
	if p.Leader != 0 {
		leader = fmt.Sprintf("leader %d", p.Leader)
	}
	now := "none"
	if len(p.FaultsRunning) > 0 {
		now = strings.Join(p.FaultsRunning, " ")
	}
	return fmt.Sprintf("%s %s/%s  %d ops, %d acked, %d unknown  %s, term %d  %d faults, active: %s",
		p.Doing, p.At.Round(time.Second), whole, p.Ops, p.Acked, p.Unknown, leader, p.Term,
		p.FaultsSoFar, now)
}

// progressLine is one line on a terminal that is written again and again; nothing elsewhere.
type progressLine struct{ terminal *os.File }

func newProgressLine(w io.Writer) *progressLine {
	return &progressLine{cli.Terminal(w)}
}

func (l *progressLine) show(words string) {
	if l.terminal == nil {
		return
	}
	if width, _, err := term.GetSize(int(l.terminal.Fd())); err == nil && len(words) >= width {
		words = words[:max(0, width-1)]
	}
	fmt.Fprintf(l.terminal, "\r\x1b[K%s", words)
}

func (l *progressLine) clear() {
	if l.terminal != nil {
		fmt.Fprint(l.terminal, "\r\x1b[K")
	}
}
