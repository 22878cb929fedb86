package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/bench"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/words"
)

func newBenchCommand(g *command.Globals) *cobra.Command {
	var o bench.Options
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure the throughput and latency of pushes to a cluster",
		Long: `Push to a running cluster in a closed loop: each connection sends its next request when it has
the previous response. Connections are assigned to the endpoints round-robin. The values go to a
temporary stack, which the nodes hold in memory until bench deletes it at the end.

If bench runs on the same machine as the nodes, it competes with them for CPU.`,
		Example: `  drystone bench                                    64 connections for 10 seconds
  drystone bench --connections 256 --keyed --pops   with idempotency keys, and a pop for each push
  drystone --json bench --for 1m --size 1024`,
		Args: command.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			const most = 10_000
			switch {
			case o.Connections < 1 || o.Connections > most:
				return command.Usagef("--connections %d: must be from 1 to %d", o.Connections, most)
			case o.ValueBytes < 0 || o.ValueBytes > 1<<30:
				return command.Usagef("--size %d: must be from 0 to 1 GiB", o.ValueBytes)
			case o.For < 100*time.Millisecond || o.For > 24*time.Hour:
				return command.Usagef("--for %v: must be from 100ms to 24h", o.For)
			case o.WarmUp < 0 || o.WarmUp > time.Hour:
				return command.Usagef("--warm-up %v: must be from 0s to 1h", o.WarmUp)
			}
			credentials, err := g.Credentials()
			if err != nil {
				return err
			}
			scheme, _, _ := strings.Cut(g.Servers()[0], "://")
			for _, url := range g.Servers() {
				address, ok := strings.CutPrefix(url, scheme+"://")
				if !ok || strings.Contains(address, "/") {
					return command.Usagef("--endpoints %s: bench connects directly to nodes, so use host:port",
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
	f.BoolVar(&o.Keyed, "keyed", false, "give each request an idempotency key")
	f.BoolVar(&o.Pops, "pops", false, "pop a value after each push")
	return c
}

func runBench(g *command.Globals, o bench.Options, stdout, stderr io.Writer) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // a second signal ends at once
	r, err := bench.Run(ctx, o)
	if r == nil {
		return command.Errorf("cannot run the benchmark against %s: %s", o.Endpoints[0], words.Cause(err))
	}
	if r.Push.Count == 0 && r.Errors["unauthenticated"]+r.Errors["forbidden"] > 0 {
		return command.Errorf("the nodes refused the token, so no push was applied").
			WithNext("Give a token with the role write and no prefix in --token or DRYSTONE_TOKEN.")
	}
	if err != nil {
		fmt.Fprintf(stderr, "drystone: %v\n", err)
	}
	if g.JSON {
		err = command.PrintJSON(stdout, r)
	} else {
		printBench(stdout, r)
	}
	if err == nil && r.Push.Count == 0 {
		return command.Errorf("no push was applied").WithNext("Run `drystone status` to check the cluster's health.")
	}
	return err
}

func printBench(w io.Writer, r *bench.Result) {
	t := command.Table{Header: []string{"", "PER SECOND", "P50 MS", "P99 MS", "MAX MS", "COUNT"}}
	add := func(name string, c *bench.Calls) {
		t.Add(name, fmt.Sprintf("%.0f", c.PerSecond), fmt.Sprintf("%.2f", c.P50),
			fmt.Sprintf("%.2f", c.P99), fmt.Sprintf("%.2f", c.Max), fmt.Sprint(c.Count))
	}
	add("push", &r.Push)
	if r.Pop != nil {
		add("pop", r.Pop)
	}
	t.Print(w)
	for _, code := range slices.Sorted(maps.Keys(r.Errors)) {
		fmt.Fprintf(w, "%d failed: %s\n", r.Errors[code], code)
	}
}
