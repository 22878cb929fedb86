package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command"
)

func newLeasesCommand(g *command.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "leases STACK",
		Short: "List the reserved values of a stack",
		Long: `List the reserved values of a stack, oldest first. Each line has the lease ID,
the number of deliveries, the time until the lease expires, and the value,
separated by tabs.`,
		Example: "  drystone leases jobs",
		Args:    command.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				for o := (client.LeasesOptions{Limit: itemsPage}); ; {
					page, err := cl.Leases(ctx, args[0], o)
					for i := 0; i < len(page.Leases) && err == nil; i++ {
						err = printListedLease(c, g, &page.Leases[i])
					}
					if o.After = page.Next; err != nil || page.Next == "" {
						return err
					}
				}
			})
		},
	}
}

func printListedLease(c *cobra.Command, g *command.Globals, l *client.Lease) error {
	out := c.OutOrStdout()
	if !g.JSON {
		_, err := fmt.Fprintf(out, "%d\t%d\t%v\t%s\n", l.ID, l.Deliveries,
			l.ExpiresIn.Round(100*time.Millisecond), cell(c, string(l.Value)))
		return err
	}
	texts, encoding := command.JSONStrings([][]byte{l.Value})
	return command.PrintJSON(out, struct {
		Lease       uint64 `json:"lease"`
		Value       string `json:"value"`
		Encoding    string `json:"encoding,omitempty"`
		Deliveries  uint64 `json:"deliveries"`
		ExpiresInMs int64  `json:"expires_in_ms"`
	}{l.ID, texts[0], encoding, l.Deliveries, l.ExpiresIn.Milliseconds()})
}

func newRequeueCommand(g *command.Globals) *cobra.Command {
	var o client.RequeueOptions
	c := &cobra.Command{
		Use:   "requeue STACK",
		Short: "Move dead letters from STACK.dead back to the stack",
		Long: `Move the oldest values of the dead-letter stack STACK.dead to the top of STACK,
and print how many were moved. Their deliveries count from 0 again.

This is one atomic request, which moves at most 10,000 values or 16 MiB. Run it
again for the rest.`,
		Example: `  drystone requeue jobs
  drystone requeue jobs --count 10`,
		Args: command.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("count") && o.Count == 0 {
				return command.Usagef("invalid --count 0: must be at least 1")
			}
			o.WriteOptions = g.Write()
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.Requeue(ctx, args[0], o)
				if err != nil {
					return err
				}
				if w := g.RecordWrite(c, r.Meta); g.JSON {
					return command.PrintJSON(c.OutOrStdout(), struct {
						Moved uint64 `json:"moved"`
						Size  uint64 `json:"size"`
						command.WriteMeta
					}{r.Moved, r.Size, w})
				}
				if r.Moved == 0 {
					c.PrintErrf("nothing was moved: there are no dead letters in %q\n", args[0]+".dead")
				}
				c.PrintErrf("stack %q now has %s\n", args[0], words.Plural(int(r.Size), "value"))
				_, err = fmt.Fprintln(c.OutOrStdout(), r.Moved)
				return err
			})
		},
	}
	c.Flags().Uint64Var(&o.Count, "count", 0, "move at most `N` values (default all)")
	return c
}
