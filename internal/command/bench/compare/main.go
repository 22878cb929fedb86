// Command compare compares the speed of two drystone binaries on this machine. Each round starts
// three nodes of A, then three of B, then three of A again, called A'. A' differs from A only by
// chance. So a difference between A and B means something only if it is larger.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/command/bench"
)

func main() {
	var o bench.Options
	rounds := flag.Int("rounds", 5, "number of rounds")
	connections := flag.String("connections", "1,64,256",
		"comma-separated numbers of connections to measure")
	flag.DurationVar(&o.For, "for", 4*time.Second, "how long each measurement takes")
	flag.IntVar(&o.ValueBytes, "size", 128, "size of each value in bytes")
	flag.BoolVar(&o.Keyed, "keyed", false, "give each request an idempotency key")
	pops := flag.Bool("pops", false, "pop a value after each push")
	backup := flag.Bool("backup", false, "measure how backups slow down the writes of one binary")
	data := flag.Int("data", 100, "with -backup: MiB of data in the cluster")
	secure := flag.Bool("tls", false, "run B with TLS and tokens, to measure their cost")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(),
			"usage: compare [flags] A B\n       compare [flags] -backup A\n"+
				"Compares the speed of the drystone binaries A and B, or of A with and without backups.")
		flag.PrintDefaults()
	}
	flag.Parse()
	if *backup && flag.NArg() != 1 || !*backup && flag.NArg() != 2 {
		flag.Usage()
		os.Exit(2)
	}
	if *pops {
		o.Mix = bench.Mix{bench.Push: 1, bench.Pop: 1}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	counts, err := splitCounts(*connections)
	switch {
	case err != nil:
	case *backup:
		err = compareBackup(ctx, o, flag.Arg(0), counts, *rounds, *data)
	default:
		err = compare(ctx, o, flag.Arg(0), flag.Arg(1), counts, *rounds, *secure)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		stop()
		os.Exit(1)
	}
}

// sample is one measurement: pushes a second, and the nodes' processor time for each.
type sample struct{ rate, cpu float64 }

// side is one of A, B and A'. Its samples are by number of connections, then by round.
type side struct {
	name, binary string
	secure       bool // the nodes run with --certs
	samples      map[int][]sample
}

func splitCounts(connections string) (counts []int, _ error) {
	for _, text := range strings.Split(connections, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return nil, fmt.Errorf("-connections %s: expected positive integers, separated by commas",
				connections)
		}
		counts = append(counts, n)
	}
	return counts, nil
}

func compare(
	ctx context.Context, o bench.Options, a, b string, counts []int, rounds int, secure bool,
) error {
	sides := []*side{{"A", a, false, nil}, {"B", b, secure, nil}, {"A'", a, false, nil}}
	for _, s := range sides {
		s.samples = map[int][]sample{}
	}
	for round := range rounds {
		for i := range sides {
			s := sides[(i+round)%len(sides)] // none is always the first
			if err := s.measure(ctx, o, counts); err != nil {
				return fmt.Errorf("%s, %s: %w", s.name, s.binary, err)
			}
		}
		fmt.Printf("\nmedians after %d of %d rounds:\n", round+1, rounds)
		for _, n := range counts {
			printRow(n, sides)
		}
	}
	return nil
}

// measure starts a cluster and takes one sample for each number of connections.
func (s *side) measure(ctx context.Context, o bench.Options, counts []int) error {
	c, err := start(ctx, s.binary, s.secure)
	if err != nil {
		return err
	}
	defer c.end()
	o.Endpoints, o.Token, o.TLS, o.Timeout = c.http, c.access.Token, c.access.TLS, 10*time.Second
	for _, n := range counts {
		o.Connections = n
		warm := o
		warm.For = time.Second
		if _, err := bench.Run(ctx, warm); err != nil {
			return err
		}
		before, err := c.cpu()
		if err != nil {
			return err
		}
		r, err := bench.Run(ctx, o)
		if err != nil {
			return err
		}
		after, err := c.cpu()
		if err != nil {
			return err
		}
		if r.Push.Count == 0 || len(r.Errors) > 0 {
			return fmt.Errorf("the measurement with %d connections failed: %d pushes succeeded; errors: %v",
				n, r.Push.Count, r.Errors)
		}
		s.samples[n] = append(s.samples[n], sample{
			r.Push.PerSecond, float64((after - before).Microseconds()) / float64(r.Push.Count),
		})
	}
	return nil
}

func printRow(connections int, sides []*side) {
	rate := func(s sample) float64 { return s.rate }
	cpu := func(s sample) float64 { return s.cpu }
	fmt.Printf("%4d connections:  pushes/s %s\n%19s CPU µs/push %s\n", connections,
		words(connections, sides, rate), "", words(connections, sides, cpu))
}

// words are the medians of A and B, and what B and A' are of A: the median of the rounds' ratios,
// with the lowest and the highest.
func words(connections int, sides []*side, of func(sample) float64) string {
	a, b, again := sides[0].samples[connections], sides[1].samples[connections],
		sides[2].samples[connections]
	ratio := func(x []sample) string {
		var all []float64
		for i := range x {
			all = append(all, of(x[i])/of(a[i]))
		}
		return fmt.Sprintf("%.3f (%.2f to %.2f)", median(all), slices.Min(all), slices.Max(all))
	}
	all := func(x []sample) (out []float64) {
		for _, s := range x {
			out = append(out, of(s))
		}
		return out
	}
	return fmt.Sprintf("A %.0f  B %.0f  B/A %s  A'/A %s", median(all(a)), median(all(b)), ratio(b),
		ratio(again))
}

func median(all []float64) float64 {
	all = slices.Sorted(slices.Values(all))
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}
