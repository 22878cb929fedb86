// Command interference measures what mass expiry and unrelated watchers cost a node, at the usual
// size and at ten times that. It runs the node as a process, so that only the node's CPU time
// counts, and it needs Linux to read that time. It exits with status 1 if a ratio of CPU times
// passes its limit. docs/reference/limits.md has its figures.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// Limits on ratios of CPU time.
const (
	maxExpiryRatio  = 12  // of ten times the keys or leases to the usual number
	maxWatcherRatio = 1.5 // of a write beside watchers to a write beside none
)

func main() {
	keys := flag.Int("keys", 100_000, "number of keys that expire at the same time; also measured "+
		"with 10 times as many; 0 skips this test")
	leases := flag.Int("leases", 10_000, "number of leases that expire one after another; also "+
		"measured with 10 times as many; 0 skips this test")
	watchers := flag.Int("watchers", 200, "number of watchers on keys that are not written; also "+
		"measured with 10 times as many; 0 skips this test")
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: interference [flags] BINARY\nMeasures how "+
			"expiry and watchers slow down a drystone binary.")
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	binary := flag.Arg(0)
	if err := errors.Join(
		reportExpiry(ctx, binary, keysTogether, *keys),
		reportExpiry(ctx, binary, leasesInTurn, *leases),
		reportWatchers(ctx, binary, *watchers),
	); err != nil {
		fmt.Fprintln(os.Stderr, "interference:", err)
		stop()
		os.Exit(1)
	}
}

func reportExpiry(ctx context.Context, binary string, w workload, usual int) error {
	if usual <= 0 {
		return nil
	}
	fmt.Printf("\n| %s | CPU | CPU ratio to first row (limit %d) | time to expire all | longest "+
		"write |\n|---|---|---|---|---|\n", w.name, maxExpiryRatio)
	var base time.Duration
	var ratio float64
	// A large run always includes garbage collections, and a small run only now and then. So the
	// small figure is a mean.
	for _, size := range []struct{ count, runs int }{{usual, 5}, {10 * usual, 1}} {
		count := size.count
		f, err := w.measure(ctx, binary, count, size.runs)
		if err != nil {
			return fmt.Errorf("%d %s: %w", count, w.name, err)
		}
		if count == usual {
			base = f.cpu
		}
		ratio = float64(f.cpu) / float64(base)
		fmt.Printf("| %d | %.0f ms | %.1f | %.1f s | %.0f ms |\n",
			count, ms(f.cpu), ratio, f.took.Seconds(), ms(f.longest))
	}
	if ratio > maxExpiryRatio {
		return fmt.Errorf("with 10 times as many %s, the node uses %.1f times the CPU, which exceeds "+
			"the limit", w.name, ratio)
	}
	return nil
}

func reportWatchers(ctx context.Context, binary string, usual int) error {
	if usual <= 0 {
		return nil
	}
	counts := []int{0, usual, 10 * usual}
	all, err := measureWatchers(ctx, binary, counts)
	if err != nil {
		return fmt.Errorf("watchers: %w", err)
	}
	fmt.Printf("\n| unrelated watchers | write | CPU per write | CPU ratio to no watchers (limit "+
		"%.1f) | longest write |\n|---|---|---|---|---|\n", maxWatcherRatio)
	for w, write := range writes {
		for i, count := range counts {
			f := all[i][w]
			ratio := float64(f.cpu) / float64(all[0][w].cpu)
			fmt.Printf("| %d | %s | %.2f ms | %.2f | %.0f ms |\n",
				count, write.name, ms(f.cpu)/(rounds*writesPerRound), ratio, ms(f.longest))
			if ratio > maxWatcherRatio {
				err = errors.Join(err,
					fmt.Errorf("a %s with %d unrelated watchers uses %.2f times as much CPU as with none, which "+
						"exceeds the limit", write.name, count, ratio))
			}
		}
	}
	return err
}

// figures are the result of one measurement.
type figures struct {
	cpu     time.Duration // of the node
	took    time.Duration // wall time
	longest time.Duration // of a single write
}

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }
