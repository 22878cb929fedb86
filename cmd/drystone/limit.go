package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

func newLimitCommand(g *cli.Globals) *cobra.Command {
	var concurrency int
	var rate rateFlag
	var none bool
	c := &cobra.Command{
		Use:   "limit STACK",
		Short: "Show or set how many jobs all workers may take from a stack",
		Long: `Limit the running jobs of a stack, and their rate, across all workers. At its
limit, the stack counts as empty for work and reserve. Pops and Redis clients
ignore limits.

A limit whose flag you leave out stays as it is. To remove one, give
--concurrency 0 or --rate none. A missing stack is created. Without flags, the
command only shows the limits.

Jobs are spread evenly over the period, and a backlog gets about nine tenths of
the rate. Retries count too. A crashed worker holds its place until its lease
expires. Jobs start a little after their delivery, so to stay within a strict
limit, give both flags, and subtract the concurrency from that limit.`,
		Example: `  drystone limit mails --concurrency 5 --rate 100/1m
  drystone limit mails
  drystone limit mails --none`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			hasLimit := c.Flags().Changed("concurrency") || c.Flags().Changed("rate")
			switch {
			case none && hasLimit:
				return cli.Usagef("--none removes both limits, so leave out --concurrency and --rate")
			case concurrency < 0 || concurrency > keyspace.MaxLimit:
				return cli.Usagef("--concurrency must be from 1 to %d, or 0 for no limit", keyspace.MaxLimit)
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				if !none && !hasLimit {
					return showLimit(ctx, c, g, cl, args[0])
				}
				limit := client.QueueLimit{Concurrency: concurrency, Rate: rate.count, Per: rate.per}
				return setLimit(ctx, c, g, cl, args[0], limit)
			})
		},
	}
	c.Flags().IntVar(&concurrency, "concurrency", 0, "the maximum number of open leases")
	c.Flags().Var(&rate, "rate", "the maximum deliveries in any period, such as 20/s, or none")
	c.Flags().BoolVar(&none, "none", false, "remove both limits")
	return c
}

func showLimit(
	ctx context.Context, c *cobra.Command, g *cli.Globals, cl *client.Client, name string,
) error {
	stack, _, err := cl.GetStack(ctx, name, client.ReadOptions{})
	if err != nil {
		return err
	}
	if g.JSON {
		return cli.PrintJSON(c.OutOrStdout(), limitJSON{stack.Limit})
	}
	return printLimit(c, stack.Limit)
}

// setLimit sets the limits whose flags are given. The cluster replaces both limits together, so the
// other one is sent with its current value.
func setLimit(
	ctx context.Context, c *cobra.Command, g *cli.Globals, cl *client.Client, name string,
	limit client.QueueLimit,
) error {
	before, _, err := cl.GetStack(ctx, name, client.ReadOptions{})
	isMissing := errors.Is(err, client.ErrNoSuchStack)
	if err != nil && !isMissing {
		return err
	}
	isGiven := c.Flags().Changed
	if isGiven("rate") && !isGiven("concurrency") {
		limit.Concurrency = before.Limit.Concurrency
	}
	if isGiven("concurrency") && !isGiven("rate") {
		limit.Rate = before.Limit.Rate
		limit.Per = before.Limit.Per
	}
	meta, err := cl.SetLimit(ctx, name, limit, g.Write())
	if err != nil {
		return err
	}
	if isMissing && limit != (client.QueueLimit{}) {
		c.PrintErrf("stack %q was created\n", name)
	}
	write := g.RecordWrite(c, meta)
	if g.JSON {
		return cli.PrintJSON(c.OutOrStdout(), struct {
			limitJSON
			cli.WriteMeta
		}{limitJSON{limit}, write})
	}
	return printLimit(c, limit)
}

type limitJSON struct {
	Limit client.QueueLimit `json:"limit"`
}

// printLimit prints the concurrency limit and the rate limit. If either is set, it adds a note that
// pops and Redis clients ignore them.
func printLimit(c *cobra.Command, limit client.QueueLimit) error {
	concurrency, rate := "none", "none"
	if limit.Concurrency > 0 {
		concurrency = strconv.Itoa(limit.Concurrency)
	}
	if limit.Rate > 0 {
		rate = formatRate(limit.Rate, limit.Per)
	}
	_, err := fmt.Fprintf(c.OutOrStdout(), "concurrency  %s\nrate         %s\n", concurrency, rate)
	if limit != (client.QueueLimit{}) {
		c.PrintErrln("work and reserve obey these limits, but pops and Redis clients ignore them")
	}
	return err
}

// formatQueueNotes returns the last column of a queue's row in a table: the number of parked jobs,
// the limits, and "paused", each only if it applies.
func formatQueueNotes(q client.Queue) string {
	var notes []string
	if q.Parked > 0 {
		notes = append(notes, fmt.Sprintf("parked=%d", q.Parked))
	}
	if q.Limit.Concurrency > 0 {
		notes = append(notes, fmt.Sprintf("concurrency=%d", q.Limit.Concurrency))
	}
	if q.Limit.Rate > 0 {
		notes = append(notes, "rate="+formatRate(q.Limit.Rate, q.Limit.Per))
	}
	if q.Paused {
		notes = append(notes, "paused")
	}
	return strings.Join(notes, " ")
}

// warnOfDeletedLimits prints a warning for each named stack that had a limit when write deleted it.
// before holds the stacks as they were read before the deletion.
func warnOfDeletedLimits(c *cobra.Command, before *stackLookup, names []string, write client.Meta) {
	for _, name := range names {
		stack := before.get(name)
		// Skip a stack that was read at or after the index of the deletion. That happens in a retry with
		// --key, which returns the index of the original deletion. The stack has been created again since
		// then, and the retry has not deleted it.
		if stack.Limit == (client.QueueLimit{}) || stack.index >= write.Index {
			continue
		}
		c.PrintErrf("warning: deleting stack %q has ended its limit (%s), so workers take new jobs at "+
			"full speed\n  To set it again, run `drystone limit STACK` with those values.\n",
			name, formatLimit(stack.Limit))
	}
}

// formatLimit returns a limit as the table of queues shows it, such as "concurrency=5 rate=1/1s".
func formatLimit(limit client.QueueLimit) string {
	return formatQueueNotes(client.Queue{Limit: limit})
}
