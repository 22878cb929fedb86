package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/store"
)

// maxWait is as long as a node waits.
const maxWait = 24 * time.Hour

func checkWait(wait time.Duration) error {
	if wait < 0 || wait > maxWait {
		return command.Misused("--wait %s: from 0 to %s", wait, maxWait)
	}
	return nil
}

func newPopCommand(g *command.Globals) *cobra.Command {
	var (
		count  uint64
		bottom bool
		wait   time.Duration
		end    delimiter
	)
	c := &cobra.Command{
		Use:   "pop STACK",
		Short: "Take values off a stack",
		Long: `Take values off the top of a stack and print them, one a line, in the order taken.
Exit status 4 says that there was nothing to take. With --wait it waits for a value, also for the
stack; --timeout is for the rest. With --key besides, the wait should be well below the time for
which the cluster remembers a key, 10 minutes unless it is set otherwise.`,
		Example: `  drystone pop jobs
  drystone pop jobs --count 10
  drystone pop jobs --bottom
  drystone pop jobs --wait 30s
  drystone pop files --count 10 -0 | xargs -0 rm`,
		Args: command.Exactly("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			if count == 0 {
				return command.Misused("--count 0: at least 1")
			}
			if count > store.MaxListed {
				return command.Misused("--count %d: %d is the most at a time", count, uint64(store.MaxListed))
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
					return command.Nothing(fmt.Sprintf("stack %q is empty", args[0]))
				}
				return nil
			})
		},
	}
	end.add(c, "end each value with a zero byte instead of a newline, as for xargs -0")
	c.Flags().Uint64Var(&count, "count", 1, "take up to so many, 10000 at most")
	c.Flags().BoolVar(&bottom, "bottom", false, "take from the bottom")
	c.Flags().DurationVar(&wait, "wait", 0, "how long to wait for a value")
	return c
}

func printPopped(c *cobra.Command, g *command.Globals, r client.Popped, end byte) error {
	w := g.Wrote(c, r.Meta)
	if !g.JSON {
		return command.PrintEnded(c.OutOrStdout(), r.Values, end)
	}
	texts, encoding := command.Texts(r.Values)
	return command.PrintJSON(c.OutOrStdout(), struct {
		Values   []string `json:"values"`
		Encoding string   `json:"encoding,omitempty"`
		Empty    bool     `json:"empty"`
		Size     uint64   `json:"size"`
		command.Wrote
	}{texts, encoding, r.Empty, r.Size, w})
}
