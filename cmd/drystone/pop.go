package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/store/native"
)

// maxWait is the longest wait that a node accepts.
const maxWait = 24 * time.Hour

func checkWait(wait time.Duration) error {
	if wait < 0 || wait > maxWait {
		return cli.Usagef("invalid --wait %s: must be between 0 and %s", wait, maxWait)
	}
	return nil
}

func newPopCommand(g *cli.Globals) *cobra.Command {
	var (
		count  uint64
		bottom bool
		wait   time.Duration
		end    delimiter
	)
	c := &cobra.Command{
		Use:   "pop STACK",
		Short: "Remove items from a stack, and print their values",
		Long: `Remove values from the top of a stack, and print them one per line in the order
removed. The exit status is 4 if the stack is empty or does not exist.

With --wait, block until an item is available, even if the stack does not exist
yet. The wait does not count towards --timeout. If you also use --key, keep the
wait well below the time for which the cluster keeps idempotency keys (the
setting request-retention, 10 minutes by default).`,
		Example: `  drystone pop jobs
  drystone pop jobs --count 10
  drystone pop jobs --bottom
  drystone pop jobs --wait 30s
  drystone pop files --count 10 -0 | xargs -0 rm`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			if count == 0 || count > native.MaxListed {
				return cli.Usagef("invalid --count %d: must be between 1 and %d", count,
					uint64(native.MaxListed))
			}
			if err := checkWait(wait); err != nil {
				return err
			}
			o := client.PopOptions{WriteOptions: g.Write(), Count: count, Wait: wait}
			if bottom {
				o.End = client.Bottom
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.Pop(ctx, args[0], o)
				if err != nil {
					return err
				}
				if err := printPopped(c, g, r, end.byte()); err != nil {
					return err
				}
				if r.Empty {
					parked := formatParked(ctx, c, cl, args[0], r.Meta)
					return cli.NotFound(fmt.Sprintf("stack %q is empty%s", args[0], parked))
				}
				return nil
			})
		},
	}
	end.add(c, "end each value with NUL instead of a newline, for xargs -0")
	c.Flags().Uint64Var(&count, "count", 1, "pop up to `N` items, at most 10000")
	c.Flags().BoolVar(&bottom, "bottom", false, "pop from the bottom instead of the top")
	c.Flags().DurationVar(&wait, "wait", 0, "wait up to this long for an item")
	return c
}

func printPopped(c *cobra.Command, g *cli.Globals, r client.Popped, end byte) error {
	w := g.RecordWrite(c, r.Meta)
	if !g.JSON {
		return cli.PrintEnded(c.OutOrStdout(), r.Values, end)
	}
	texts, encoding := cli.JSONStrings(r.Values)
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Values   []string `json:"values"`
		Encoding string   `json:"encoding,omitempty"`
		Empty    bool     `json:"empty"`
		Size     uint64   `json:"size"`
		cli.WriteMeta
	}{texts, encoding, r.Empty, r.Size, w})
}
