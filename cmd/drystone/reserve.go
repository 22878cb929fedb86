package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newReserveCommand(g *cli.Globals) *cobra.Command {
	o := client.ReserveOptions{Lease: 30 * time.Second}
	var bottom, top bool
	var count uint64
	c := &cobra.Command{
		Use:   "reserve STACK...",
		Short: "Take a job under a lease; it returns unless acknowledged",
		Long: `Take a job from a stack under a lease, and print its value. The lease ID is
printed to standard error, or with --json next to the value.

Which job is taken depends on the form of the command:
  reserve jobs            the newest, from the top of the stack
  reserve jobs --bottom   the oldest; use this form for a queue
  reserve jobs --count N  the N oldest, even if N is 1
  reserve urgent bulk     the oldest of the first stack that has a job

With --top, the last two forms take the newest instead. Each job gets a lease of
its own.

Run "drystone ack" once the job is done. If the lease expires first, the job
returns to the stack, so it is not lost when a worker crashes. "drystone work"
does all of this for you, oldest job first.

The exit status is 4 if the stack is empty, paused or at its limit, or does not
exist.`,
		Example: `  drystone reserve jobs --bottom --wait 1m
  drystone reserve jobs --bottom --lease 5m --max-deliveries 3
  drystone reserve urgent bulk --count 10 --backoff 1s --json
  drystone ack jobs 12`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > client.MaxReserveStacks {
				return cli.Usagef("too many stacks: at most %d", client.MaxReserveStacks)
			}
			return cli.ExactArgs("STACK")(c, args[:min(1, len(args))])
		},
		RunE: func(c *cobra.Command, args []string) error {
			if o.Lease <= 0 {
				return cli.Usagef("invalid --lease %s: must be greater than 0", o.Lease)
			}
			if count == 0 || count > client.MaxReserveCount {
				return cli.Usagef("invalid --count %d: must be between 1 and %d", count,
					client.MaxReserveCount)
			}
			if err := cmp.Or(checkWait(o.Wait), checkNotNegative(c, "backoff", "max-backoff")); err != nil {
				return err
			}
			if o.WriteOptions = g.Write(); bottom {
				o.End = client.Bottom
			} else if top {
				o.End = client.Top
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				if len(args) > 1 || c.Flags().Changed("count") {
					r, err := cl.ReserveMany(ctx, args, count, o)
					if err != nil {
						return err
					}
					if err := printBatch(c, g, r); err != nil || len(r.Items) > 0 {
						return err
					}
					return noJobError(ctx, cl, args, r.Meta, formatNoneWaiting(args))
				}
				r, err := cl.Reserve(ctx, args[0], o)
				if err == nil {
					err = printReserved(c, g, args[0], r)
				}
				if err == nil && r.Empty {
					return noJobError(ctx, cl, args, r.Meta, fmt.Sprintf("stack %q is empty", args[0]))
				}
				return err
			})
		},
	}
	c.Flags().DurationVar(&o.Lease, "lease", o.Lease, "time until the lease expires, unless it is "+
		"extended")
	c.Flags().Uint64Var(&o.MaxDeliveries, "max-deliveries", 0,
		"move a job to the dead-letter stack STACK.dead after `N` unacknowledged reservations "+
			"(default no limit)")
	c.Flags().BoolVar(&bottom, "bottom", false, "take the oldest job instead of the newest")
	c.Flags().DurationVar(&o.Wait, "wait", 0, "wait up to this long for a job")
	c.Flags().BoolVar(&top, "top", false, "take the newest, even with --count or several stacks")
	c.MarkFlagsMutuallyExclusive("bottom", "top")
	c.Flags().Uint64Var(&count, "count", 1, "reserve up to `N` jobs, at most 1000, oldest first")
	c.Flags().DurationVar(&o.Backoff, "backoff", 0,
		"delay a job by up to this time after its first nack or expired lease; the time "+
			"doubles with each further failure")
	c.Flags().DurationVar(&o.MaxBackoff, "max-backoff", 0, "upper limit of the backoff (default 1h)")
	cli.ZeroMeansDefault(c.Flags(), "max-backoff")
	return withDetailsFlag(c, "the job ID, after the lease")
}

// noJobError returns the failure of a reserve that got no job. The reply to a reserve does not
// distinguish an empty stack from a pause or a limit, so noJobError reads the stacks. Its text is
// ifEmpty unless it finds jobs that are held back.
func noJobError(
	ctx context.Context, cl *client.Client, names []string, reserve client.Meta, ifEmpty string,
) error {
	if reserve.Replayed {
		return cli.NotFound(ifEmpty) // the present state does not explain an earlier reply
	}
	// A stale read costs no round trip to the other nodes.
	lookup := lookUpStacks(ctx, cl, names, client.ReadOptions{Stale: true, MinIndex: reserve.Index})
	defer lookup.cancel()
	var reasons []string
	for i, name := range names {
		stack := lookup.get(name)
		if stack.Size+stack.Parked == 0 || slices.Contains(names[:i], name) {
			continue
		}
		waiting := fmt.Sprintf("stack %q has %s", name,
			words.Plural(int(stack.Size+stack.Parked), "waiting job"))
		limit := stack.Limit
		switch {
		case stack.Paused:
			reasons = append(reasons, waiting+", but is paused")
		case stack.Size == 0:
			reasons = append(reasons, fmt.Sprintf("stack %q has %s, whose groups wait for a running job "+
				"or a retry", name, words.Plural(int(stack.Parked), "parked job")))
		case limit.Concurrency > 0 && stack.Reserved >= uint64(limit.Concurrency):
			reasons = append(reasons, waiting+", but is at its limit ("+formatLimit(limit)+")")
		case limit.Rate > 0: // the read shows no tokens, and the jobs may have come after the reserve
			reasons = append(reasons, waiting+", but may be at its limit ("+formatLimit(limit)+")")
		}
	}
	return cli.NotFound(cmp.Or(strings.Join(reasons, "; "), ifEmpty))
}

func printReserved(c *cobra.Command, g *cli.Globals, stack string, r client.Reserved) error {
	w := g.RecordWrite(c, r.Meta)
	switch {
	case g.JSON:
		texts, encoding := cli.JSONStrings([][]byte{r.Value})
		return cli.PrintJSON(c.OutOrStdout(), struct {
			Lease      uint64 `json:"lease"`
			Value      string `json:"value"`
			Encoding   string `json:"encoding,omitempty"`
			Deliveries uint64 `json:"deliveries"`
			Empty      bool   `json:"empty"`
			Job        uint64 `json:"job,omitempty"`
			Unique     string `json:"unique,omitempty"`
			cli.WriteMeta
		}{r.Lease, texts[0], encoding, r.Deliveries, r.Empty, r.Job, r.Unique, w})
	case r.Empty:
		return nil
	}
	printLease(c, stack, r.Lease, r.Deliveries, r.Job)
	return cli.PrintValues(c.OutOrStdout(), [][]byte{r.Value})
}

func printLease(c *cobra.Command, stack string, lease, deliveries, job uint64) {
	more := ""
	if deliveries > 1 {
		more = fmt.Sprintf(", delivered %d times", deliveries)
	}
	if job != 0 && showsDetails(c) {
		more += fmt.Sprint(", job ", job)
	}
	c.PrintErrf("lease %d of stack %q%s\n", lease, stack, more)
}

// newLeaseCommands returns the commands ack, nack and extend.
func newLeaseCommands(g *cli.Globals) []*cobra.Command {
	later := 30 * time.Second
	extend := leaseCommand(g, "extend", "Extend the lease on a reserved job", "was extended",
		func(ctx context.Context, c *client.Client, stack string, lease uint64) (client.Meta, error) {
			return c.Extend(ctx, stack, lease, later, g.Write())
		})
	extend.Flags().DurationVar(&later, "lease", later, "time from now until the lease expires")
	cli.ZeroMeansDefault(extend.Flags(), "lease")
	return []*cobra.Command{
		leaseCommand(g, "ack", "Acknowledge a reserved job, which deletes it", "was acknowledged",
			func(ctx context.Context, c *client.Client, stack string, lease uint64) (client.Meta, error) {
				return c.Ack(ctx, stack, lease, g.Write())
			}),
		newNackCommand(g),
		extend,
	}
}

func newNackCommand(g *cli.Globals) *cobra.Command {
	var o client.NackOptions
	var deadErr error
	c := leaseCommand(g, "nack", "Return a reserved job to its stack", "was released",
		func(ctx context.Context, c *client.Client, stack string, lease uint64) (client.Meta, error) {
			o.WriteOptions = g.Write()
			meta, err := c.NackWith(ctx, stack, lease, o)
			if err == nil && o.Dead {
				deadErr = c.CheckDead(ctx, stack)
			}
			return meta, err
		})
	c.PostRun = func(c *cobra.Command, _ []string) {
		if errors.Is(deadErr, client.ErrDeadBlocked) {
			c.PrintErrln("warning: the value will be delivered again, because", deadErr)
		}
	}
	c.PreRunE = func(c *cobra.Command, _ []string) error { return checkNotNegative(c, "delay") }
	c.Flags().DurationVar(&o.Delay, "delay", 0,
		"return the job after this time (default the --backoff of reserve, or at once)")
	cli.ZeroMeansDefault(c.Flags(), "delay")
	c.Flags().BoolVar(&o.Uncounted, "uncounted", false,
		"do not count this delivery; the job returns after --delay, or at once")
	c.Flags().StringVar(&o.Error, "error", "", "record this `TEXT` as the cause, cut to 1 KiB")
	c.Flags().BoolVar(&o.Dead, "dead", false, "move the job to the dead letters at once")
	c.MarkFlagsMutuallyExclusive("delay", "dead")
	c.MarkFlagsMutuallyExclusive("uncounted", "dead")
	return c
}

func leaseCommand(
	g *cli.Globals, name, short, done string,
	do func(context.Context, *client.Client, string, uint64) (client.Meta, error),
) *cobra.Command {
	return &cobra.Command{
		Use:     name + " STACK LEASE",
		Short:   short,
		Example: "  drystone " + name + " jobs 12",
		Args:    cli.ExactArgs("STACK", "LEASE"),
		RunE: func(c *cobra.Command, args []string) error {
			lease, err := strconv.ParseUint(args[1], 10, 64)
			if err != nil || lease == 0 {
				return cli.Usagef("invalid LEASE %q: must be the lease ID that reserve printed", args[1])
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				meta, err := do(ctx, cl, args[0], lease)
				if err != nil {
					return err
				}
				if g.JSON {
					return printResult(c, g, meta, "lease", lease)
				}
				g.RecordWrite(c, meta)
				c.PrintErrf("lease %d of stack %q %s\n", lease, args[0], done)
				return nil
			})
		},
	}
}
