package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/bench"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newBenchCommand(g *cli.Globals) *cobra.Command {
	var o bench.Options
	var mix string
	var pops bool
	var percentiles []string
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure the throughput and latency of a cluster",
		Long: `Send pushes, or a mix of pushes, pops, puts and gets, to a running cluster. Connections are
assigned to the endpoints round-robin. The values go to a temporary stack and temporary keys,
which the nodes hold in memory until bench deletes them at the end. Gets are linearizable, and
a pop that finds the stack empty counts as a success.

By default the load is a closed loop: each connection sends its next request when it has the
previous response. That measures throughput. To measure latency at a given load, use --rate:
requests then start on a schedule, and their latency counts from the scheduled start, so that it
includes the wait for a free connection.

If bench runs on the same machine as the nodes, it competes with them for CPU.`,
		Example: `  drystone bench                # 64 connections for 10 seconds
  drystone bench --connections 256 --keyed --pops
  drystone bench --mix put=1,get=9 --rate 5000 --percentiles 50,99,99.9
  drystone --json bench --for 1m --size 1024`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if pops && c.Flags().Changed("mix") {
				return cli.Usagef("--pops cannot be combined with --mix: it is short for --mix push,pop")
			} else if pops {
				mix = "push,pop"
			}
			if o.Mix, err = bench.ParseMix(mix); err != nil {
				return cli.Usagef("--mix: %v", err)
			}
			if o.Percentiles, err = checkPercentiles(percentiles); err != nil {
				return err
			}
			if err := checkBenchOptions(o); err != nil {
				return err
			}
			credentials, err := g.Credentials()
			if err != nil {
				return err
			}
			scheme, _, _ := strings.Cut(g.Servers()[0], "://")
			for _, url := range g.Servers() {
				address, ok := strings.CutPrefix(url, scheme+"://")
				if !ok || strings.Contains(address, "/") {
					return cli.Usagef("--endpoints %s: bench connects directly to nodes, so use host:port",
						url)
				}
				o.Endpoints = append(o.Endpoints, address)
			}
			if err := g.CheckTLS(c.Context(), credentials); err != nil {
				return err
			}
			if scheme == "https" {
				o.TLS = cmp.Or(credentials.TLS, &tls.Config{})
			}
			o.Token, o.Timeout = g.Token, g.Timeout
			return runBench(g, o, c.OutOrStdout(), c.ErrOrStderr())
		},
	}
	f := c.Flags()
	f.IntVar(&o.Connections, "connections", 64, "number of concurrent connections, 1 to 10000")
	f.DurationVar(&o.For, "for", 10*time.Second, "how long to measure")
	f.DurationVar(&o.WarmUp, "warm-up", time.Second, "how long to send requests before measuring")
	f.IntVar(&o.ValueBytes, "size", 128, "size of each value in bytes")
	f.BoolVar(&o.Keyed, "keyed", false, "give each write an idempotency key")
	f.BoolVar(&pops, "pops", false, "pop a value after each push")
	f.StringVar(&mix, "mix", "push",
		"operations and their weights, such as put=1,get=9: push, pop, put and get")
	f.IntVar(&o.Keys, "keys", 1000, "number of keys that puts and gets choose from, 1 to 1000000")
	f.IntVar(&o.Rate, "rate", 0,
		"requests per second, of all connections together (default as many as possible)")
	f.StringSliceVar(&percentiles, "percentiles", nil,
		"comma-separated latency percentiles to report (default 50,99)")
	return c
}

func checkBenchOptions(o bench.Options) error {
	const maxConnections, maxKeys, maxRate = 10_000, 1_000_000, 10_000_000
	switch {
	case o.Connections < 1 || o.Connections > maxConnections:
		return cli.Usagef("--connections %d: must be from 1 to %d", o.Connections, maxConnections)
	case o.ValueBytes < 0 || o.ValueBytes > 1<<30:
		return cli.Usagef("--size %d: must be from 0 to 1 GiB", o.ValueBytes)
	case o.For < 100*time.Millisecond || o.For > 24*time.Hour:
		return cli.Usagef("--for %v: must be from 100ms to 24h", o.For)
	case o.WarmUp < 0 || o.WarmUp > time.Hour:
		return cli.Usagef("--warm-up %v: must be from 0s to 1h", o.WarmUp)
	case o.Keys < 1 || o.Keys > maxKeys:
		return cli.Usagef("--keys %d: must be from 1 to %d", o.Keys, maxKeys)
	case o.Rate < 0 || o.Rate > maxRate:
		return cli.Usagef("--rate %d: must be from 1 to %d, or 0 for no limit", o.Rate, maxRate)
	}
	return nil
}

// checkPercentiles returns the values of --percentiles in ascending order.
func checkPercentiles(list []string) (percents []float64, _ error) {
	for _, item := range list {
		percent, err := strconv.ParseFloat(strings.TrimSpace(item), 64)
		if err != nil || !(percent > 0 && percent <= 100) {
			return nil, cli.Usagef("--percentiles: %q must be a number above 0 and at most 100, "+
				"such as 99.9", item)
		}
		percents = append(percents, percent)
	}
	slices.Sort(percents)
	return slices.Compact(percents), nil
}

func runBench(g *cli.Globals, o bench.Options, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // a second signal ends at once
	terminal := cli.Terminal(stderr)
	if terminal != nil {
		o.Progress = func(p bench.Progress) { fmt.Fprint(terminal, clearLine, formatProgress(p, o.For)) }
	}
	r, err := bench.Run(ctx, o)
	if terminal != nil {
		fmt.Fprint(terminal, clearLine)
	}
	var refusal bench.Refusal
	errors.As(err, &refusal)
	switch {
	case r == nil && (refusal == "unauthenticated" || refusal == "forbidden"),
		r != nil && r.Count() == 0 && r.Errors["unauthenticated"]+r.Errors["forbidden"] > 0:
		return cli.Errorf("the nodes refused the token, so no request was applied").
			WithNext("Give a token with the role write and no prefix in --token or DRYSTONE_TOKEN.")
	case r == nil && refusal != "":
		return cli.Errorf("cannot run the benchmark: %v", err).
			WithNext("Lower --size or --keys, or run `drystone status` to check the cluster's health.")
	case r == nil:
		return cli.Errorf("cannot run the benchmark against %s: %s", o.Endpoints[0], words.Cause(err))
	case err != nil:
		fmt.Fprintf(stderr, "drystone: %v\n", err)
	}
	if g.JSON {
		err = cli.PrintJSON(stdout, r)
	} else {
		printBench(stdout, o, r)
	}
	if err == nil && r.Count() == 0 {
		return cli.Errorf("no request was applied").
			WithNext("Run `drystone status` to check the cluster's health.")
	}
	return err
}

// clearLine erases the terminal's current line.
const clearLine = "\r\x1b[K"

func formatProgress(p bench.Progress, total time.Duration) string {
	if p.Elapsed < 100*time.Millisecond {
		return "warming up"
	}
	line := fmt.Sprintf("%v of %v: %d requests, %.0f per second", p.Elapsed.Truncate(time.Second),
		total, p.Count, float64(p.Count)/p.Elapsed.Seconds())
	if p.Failures > 0 {
		line += fmt.Sprintf(", %d failed", p.Failures)
	}
	return line
}

func printBench(w io.Writer, o bench.Options, r *bench.Result) {
	percentiles := []string{"P50 MS", "P99 MS"}
	if o.Percentiles != nil {
		percentiles = nil
		for _, percent := range o.Percentiles {
			percentiles = append(percentiles, "P"+bench.FormatPercent(percent)+" MS")
		}
	}
	t := cli.Table{
		Header: slices.Concat([]string{"", "PER SECOND"}, percentiles, []string{"MAX MS", "COUNT"}),
	}
	for op, c := range r.All() {
		if o.Mix[op] == 0 {
			continue
		}
		latencies := []float64{c.P50, c.P99}
		if o.Percentiles != nil {
			latencies = nil
			for _, percent := range o.Percentiles {
				latencies = append(latencies, c.Percentiles[bench.FormatPercent(percent)])
			}
		}
		row := []string{op.String(), fmt.Sprintf("%.0f", c.PerSecond)}
		for _, ms := range append(latencies, c.Max) {
			row = append(row, fmt.Sprintf("%.2f", ms))
		}
		t.Add(append(row, fmt.Sprint(c.Count))...)
	}
	t.Print(w)
	for _, code := range slices.Sorted(maps.Keys(r.Errors)) {
		fmt.Fprintf(w, "%d failed: %s\n", r.Errors[code], code)
	}
	if r.Unsent > 0 {
		fmt.Fprintf(w, "%d not sent: every connection was busy; lower --rate, or raise --connections\n",
			r.Unsent)
	}
}
