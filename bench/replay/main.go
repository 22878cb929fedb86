// Command replay applies recorded logs in process, and reports the applier's cost for each job.
// It uses only the store and the state machine, so it also compiles in the tree of an earlier
// commit. bench/README.md describes `make record` and `make replay`.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/bench/replay/recording"
)

type options struct {
	rounds                 int
	against                string
	cpuProfile, memProfile string
}

func main() {
	runtime.MemProfileRate = 0
	debug.SetGCPercent(100) // override GOGC in the environment
	var o options
	flag.IntVar(&o.rounds, "rounds", 7, "number of rounds")
	flag.StringVar(&o.against, "against", "",
		"comma-separated other builds of this program, to take turns with; the first is the baseline")
	flag.StringVar(&o.cpuProfile, "cpuprofile", "", "write a CPU profile; not with -against")
	flag.StringVar(&o.memProfile, "memprofile", "",
		"write a profile of every measured allocation, which slows them down; not with -against")
	flag.Parse()
	var err error
	switch {
	case flag.NArg() == 0 || o.rounds < 1 || o.against != "" && o.cpuProfile+o.memProfile != "":
		fmt.Fprintln(os.Stderr, "usage: replay [FLAGS] LOG...")
		flag.PrintDefaults()
		os.Exit(2)
	case flag.Arg(0) == childMode:
		err = runChild(flag.Arg(1))
	default:
		err = o.run(flag.Args(), os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "replay:", err)
		os.Exit(1)
	}
}

func (o options) run(paths []string, stdout io.Writer) error {
	if o.cpuProfile != "" {
		f, err := os.Create(o.cpuProfile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	programs := append(strings.FieldsFunc(o.against, func(r rune) bool { return r == ',' }), self)
	for _, path := range paths {
		rounds := make([][]result, o.rounds)
		for i := range rounds {
			if rounds[i], err = o.runRound(programs, path); err != nil {
				return err
			}
		}
		if err := report(stdout, path, programs, rounds); err != nil {
			return err
		}
	}
	if o.memProfile == "" {
		return nil
	}
	f, err := os.Create(o.memProfile)
	if err != nil {
		return err
	}
	runtime.GC() // the profile includes only allocations up to the last collection
	return errors.Join(pprof.Lookup("allocs").WriteTo(f, 0), f.Close())
}

// runRound returns a result for each program.
func (o options) runRound(programs []string, path string) ([]result, error) {
	if len(programs) > 1 {
		return replayInTurns(programs, path)
	}
	l, err := recording.Read(path)
	if err != nil {
		return nil, err
	}
	r, err := replay(l, func() {
		if o.memProfile != "" {
			runtime.MemProfileRate = 1 // record every allocation, until measure resets the rate
		}
	})
	return []result{r}, err
}

// report prints each program's medians. It returns an error if any two digests differ.
func report(w io.Writer, path string, programs []string, rounds [][]result) (err error) {
	first := rounds[0][0]
	fmt.Fprintf(w, "%s: cluster version %d; a job has %.2f entries and %.0f steps\n",
		path, first.Version, first.Entries, first.Steps)
	for i, program := range programs {
		var micros, allocations, bytes, ratios []float64
		for _, round := range rounds {
			r := round[i]
			micros, ratios = append(micros, r.Micros), append(ratios, r.Micros/round[0].Micros)
			allocations, bytes = append(allocations, r.Allocations), append(bytes, r.Bytes)
			if r.Digest != first.Digest {
				err = fmt.Errorf("%s: %s has the digest %s, not %s", path, program, r.Digest, first.Digest)
			}
		}
		fmt.Fprintf(w, "  %-16s %6.1f µs %6.1f allocations %6.0f bytes  digest %s",
			filepath.Base(program), median(micros), median(allocations), median(bytes), rounds[0][i].Digest)
		if i > 0 {
			fmt.Fprintf(w, "  CPU %.2f (%.2f to %.2f)",
				median(ratios), slices.Min(ratios), slices.Max(ratios))
		}
		fmt.Fprintln(w)
	}
	return err
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
