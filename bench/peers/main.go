// Command peers measures drystone beside etcd, hashicorp/raft and a floor, each as a cluster of
// processes on this machine. The machine's speed drifts, so each round measures every system on a
// new cluster, and the result is the median of the ratios within a round. `make bench-peers` runs
// it from the root of the repository, and docs/reference/performance.md describes the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

type options struct {
	rows, systems    string
	rounds           int
	warmUp, duration time.Duration
	scale            float64

	drystone, etcd, self string // programs
	dataDir, profileDir  string
	resultsPath          string
	progress             io.Writer
}

func main() {
	runIfNode()
	o := &options{progress: os.Stderr}
	flag.StringVar(&o.rows, "rows", defaultGroup,
		"comma-separated rows or groups of rows; push stands for push/1, push/64 and push/256")
	flag.StringVar(&o.systems, "systems", "",
		"measure only these of drystone, etcd, hashicorp and floor (default all that the rows compare)")
	flag.IntVar(&o.rounds, "rounds", 5, "number of rounds")
	flag.DurationVar(&o.duration, "for", 2*time.Second, "duration of each measurement")
	flag.DurationVar(&o.warmUp, "warm-up", 300*time.Millisecond, "load before each measurement")
	flag.Float64Var(&o.scale, "scale", 1,
		"for a trial of the groups large and elections: the share of their data or time, such as 0.01")
	docs := flag.Bool("docs", false,
		"measure nothing, and put the figures from the files in the arguments into the documentation")
	flag.StringVar(&o.drystone, "drystone", "./drystone", "the drystone binary")
	flag.StringVar(&o.etcd, "etcd", "bench/out/etcd", "the etcd binary")
	flag.StringVar(&o.dataDir, "dir", os.TempDir(), "where the nodes store data; it must be on a disk")
	flag.StringVar(&o.profileDir, "profile", "",
		"write CPU profiles of drystone's leader and of a follower, of the last round, to this directory")
	flag.StringVar(&o.resultsPath, "save", time.Now().Format("bench/out/2006-01-02T150405.json"),
		"save the results to this file")
	flag.Usage = printUsage
	flag.Parse()
	inRange := o.rounds >= 1 && o.duration > 0 && o.warmUp >= 0 && o.scale > 0
	if !inRange || *docs != (flag.NArg() > 0) {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if *docs {
		err = writeDocs(".", flag.Args(), os.Stdout)
	} else {
		err = run(ctx, o, os.Stdout)
	}
	if ctx.Err() != nil {
		err = errors.New("interrupted")
	}
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func printUsage() {
	w := flag.CommandLine.Output()
	fmt.Fprint(w, "usage: make bench-peers PEERS='FLAGS'\n"+
		"       make bench-peers PEERS='-docs RESULTS.json...'\n\n")
	flag.PrintDefaults()
	fmt.Fprintln(w)
	t := table{{"group", "row"}}
	for _, r := range rows {
		t = append(t, []string{r.group, r.name, r.title})
	}
	t.print(w)
}

// run measures the rounds and prints the results. If it fails or ctx ends, it still prints and
// saves the rounds that are complete.
func run(ctx context.Context, o *options, stdout io.Writer) error {
	selected, err := selectRows(o.rows)
	if err != nil {
		return err
	}
	wanted, err := selectSeries(selected, o.systems)
	if err != nil {
		return err
	}
	if o.self, err = os.Executable(); err != nil {
		return err
	}
	for _, dir := range []string{o.profileDir, filepath.Dir(o.resultsPath)} {
		if err := os.MkdirAll(filepath.Clean(dir), 0o777); err != nil {
			return err
		}
	}
	r := &results{Command: formatCommand(), Scale: o.scale, Samples: map[series][]load.Sample{}}
	for _, row := range selected {
		r.Rows = append(r.Rows, row.name)
	}
	if r.Machine, err = describeMachine(ctx, o.dataDir); err != nil {
		return err
	}
	if warning := r.Machine.warning(); warning != "" {
		fmt.Fprintln(o.progress, warning)
	}
	for round := 0; round < o.rounds && err == nil; round++ {
		var samples map[series]load.Sample
		samples, err = runRound(ctx, o, round, wanted)
		for s, sample := range samples {
			r.Samples[s] = append(r.Samples[s], sample)
		}
	}
	if len(r.Samples) > 0 {
		r.print(stdout)
		if err := r.save(o.resultsPath); err != nil {
			return err
		}
		fmt.Fprintln(stdout, "The results are in", o.resultsPath)
	}
	return err
}

// formatCommand returns the command that repeats this run, without the flags that name files.
func formatCommand() string {
	var flags []string
	flag.Visit(func(f *flag.Flag) {
		switch f.Name {
		case "save", "dir", "drystone", "etcd":
		default:
			flags = append(flags, fmt.Sprintf("-%s %v", f.Name, f.Value))
		}
	})
	if flags == nil {
		return "make bench-peers"
	}
	return fmt.Sprintf("make bench-peers PEERS='%s'", strings.Join(flags, " "))
}
