package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newQueuesCommand(g *cli.Globals) *cobra.Command {
	o := client.ListOptions{Limit: itemsPage}
	c := &cobra.Command{
		Use:   "queues",
		Short: "List stacks and consumer groups with their counts and ages",
		Long: `List the stacks of all databases. DEAD is the size of NAME.dead. OLDEST is the
wait of the oldest waiting job. A stack's line ends with its limits, and with
"paused" if it is paused. --json adds the counts of done jobs, failed deliveries
and kept names.

WAITING includes the jobs that are parked until the turn of their group. The
line then has their number, as in "parked=12"; see "drystone groups".

A list that only Redis commands have used has "-" for RESERVED, DELAYED and
DEAD: its job library stores those jobs elsewhere.

Each consumer group of a stream has a line too, with its name under GROUP. Its
lag is WAITING, and its pending entries are RESERVED.`,
		Example: "  drystone queues --prefix shop/",
		Args:    cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				var all []client.Queue
				for {
					page, err := cl.ListQueues(ctx, o)
					if err != nil {
						return err
					}
					if all, o.After = append(all, page.Queues...), page.Next; page.Next == "" {
						return printQueues(c, g.JSON, all)
					}
				}
			})
		},
	}
	c.Flags().StringVar(&o.Prefix, "prefix", "", "list only names with this prefix")
	return c
}

func printQueues(c *cobra.Command, asJSON bool, queues []client.Queue) error {
	if asJSON {
		return cli.PrintEach(c.OutOrStdout(), queues, func(q *client.Queue) error {
			return printQueueJSON(c, *q)
		})
	}
	header := []string{"NAME", "DB", "WAITING", "RESERVED", "DELAYED", "DEAD", "OLDEST"}
	if slices.ContainsFunc(queues, func(q client.Queue) bool { return q.IsGroup }) {
		header = append(header, "GROUP")
	}
	table := cli.Table{Header: append(header, "")}
	for _, q := range queues {
		reserved, delayed, dead, group := "-", "-", "-", "-"
		if q.IsGroup {
			reserved, group = fmt.Sprint(q.Reserved), cli.QuoteCell(c.OutOrStdout(), q.Group)
		} else if !q.RedisOnly {
			reserved, delayed, dead = fmt.Sprint(q.Reserved), fmt.Sprint(q.Delayed), fmt.Sprint(q.Dead)
		}
		name := cli.QuoteCell(c.OutOrStdout(), q.Name)
		cells := []string{name, fmt.Sprint(q.DB), fmt.Sprint(q.Waiting), reserved,
			delayed, dead, q.Oldest.Truncate(time.Second).String(), group}
		table.Add(append(cells[:len(header)], formatQueueNotes(q))...)
	}
	table.Print(c.OutOrStdout())
	return nil
}

func printQueueJSON(c *cobra.Command, q client.Queue) error {
	row := struct {
		Name     string  `json:"name"`
		Group    *string `json:"group,omitempty"`
		Encoding string  `json:"encoding,omitempty"`
		DB       uint64  `json:"db"`
		Waiting  uint64  `json:"waiting"`
		Parked   uint64  `json:"parked,omitempty"`
		Reserved *uint64 `json:"reserved,omitempty"`
		Delayed  *uint64 `json:"delayed,omitempty"`
		Dead     *uint64 `json:"dead,omitempty"`
		OldestMs int64   `json:"oldest_ms"`
		Paused   bool    `json:"paused"`
		Done     *uint64 `json:"done,omitempty"`
		Failed   *uint64 `json:"failed,omitempty"`
		Kept     *uint64 `json:"kept,omitempty"`

		Limit       client.QueueLimit `json:"limit,omitzero"`
		ThrottledMs int64             `json:"throttled_ms,omitempty"`
	}{
		DB: q.DB, Waiting: q.Waiting, OldestMs: q.Oldest.Milliseconds(), Paused: q.Paused,
		Limit: q.Limit, ThrottledMs: q.Throttled.Milliseconds(), Parked: q.Parked,
	}
	if row.Name, row.Encoding = jsonName(q.Name); !q.RedisOnly {
		row.Reserved, row.Delayed, row.Dead = &q.Reserved, &q.Delayed, &q.Dead
	}
	if q.HasKept {
		row.Kept = &q.Kept
	}
	if q.HasCounts {
		row.Done = &q.Done
		row.Failed = &q.Failed
	}
	if q.IsGroup {
		row.Group, row.Delayed, row.Dead = &q.Group, nil, nil
		if encode := base64.StdEncoding.EncodeToString; row.Encoding != "" || !utf8.ValidString(q.Group) {
			row.Name, row.Group = encode([]byte(q.Name)), new(encode([]byte(q.Group)))
			row.Encoding = "base64"
		}
	}
	return cli.PrintJSON(c.OutOrStdout(), row)
}

// newPauseCommands returns the commands pause and resume.
func newPauseCommands(g *cli.Globals) []*cobra.Command {
	run := func(c *cobra.Command, args []string) error {
		return g.Call(c, func(ctx context.Context, cl *client.Client) error {
			set, paused := cl.Resume, c.Name() == "pause"
			if paused {
				set = cl.Pause
			}
			meta, err := set(ctx, args[0], g.Write())
			if err != nil {
				return err
			}
			if w := g.RecordWrite(c, meta); g.JSON {
				return cli.PrintJSON(c.OutOrStdout(), struct {
					Paused bool `json:"paused"`
					cli.WriteMeta
				}{paused, w})
			}
			reportPause(c, args[0], paused)
			return nil
		})
	}
	return []*cobra.Command{{
		Use: "pause STACK", Short: "Stop the delivery of a stack's jobs to work and reserve",
		Long: `Make reserve and work treat a stack as empty, until "drystone resume". Pushes,
pops and open leases go on, and work --until-empty keeps waiting.

Redis clients still pop jobs. To stop the workers of a library such as Celery or
BullMQ, use that library's own commands, or stop their processes.`,
		Example: "  drystone pause jobs", Args: cli.ExactArgs("STACK"), RunE: run,
	}, {
		Use: "resume STACK", Short: "Deliver the jobs of a paused stack again",
		Example: "  drystone resume jobs", Args: cli.ExactArgs("STACK"), RunE: run,
	}}
}

// reportPause prints that a stack was paused or resumed.
func reportPause(c *cobra.Command, stack string, paused bool) {
	if !paused {
		c.PrintErrf("stack %q was resumed\n", stack)
		return
	}
	c.PrintErrf("stack %q was paused: work and reserve get no jobs, but Redis clients still pop "+
		"them\n", stack)
}
