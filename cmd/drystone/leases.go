package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newLeasesCommand(g *cli.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:   "leases STACK",
		Short: "List the reserved jobs of a stack",
		Long: `List the reserved jobs of a stack, oldest first. Each line has the lease ID,
the number of deliveries, the time until the lease expires, and the value,
separated by tabs. --json adds the unique name, the group, the worker and the
running time.`,
		Example: "  drystone leases jobs",
		Args:    cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				for o := (client.LeasesOptions{Limit: itemsPage}); ; {
					page, err := cl.Leases(ctx, args[0], o)
					if err != nil {
						return err
					}
					err = cli.PrintEach(c.OutOrStdout(), page.Leases, func(row *client.Lease) error {
						return printListedLease(c, g, row)
					})
					o.After = page.Next
					if err != nil || page.Next == "" {
						return err
					}
				}
			})
		},
	}
	return withDetailsFlag(c, "the job ID, before the value")
}

func printListedLease(c *cobra.Command, g *cli.Globals, l *client.Lease) error {
	out := c.OutOrStdout()
	if !g.JSON {
		details := ""
		if showsDetails(c) {
			details = fmt.Sprintf("job %d\t", l.Job)
		}
		_, err := fmt.Fprintf(out, "%d\t%d\t%v\t%s%s\n", l.ID, l.Deliveries,
			l.ExpiresIn.Round(100*time.Millisecond), details, cell(c, string(l.Value)))
		return err
	}
	texts, encoding := cli.JSONStrings([][]byte{l.Value})
	return cli.PrintJSON(out, struct {
		Lease       uint64 `json:"lease"`
		Value       string `json:"value"`
		Encoding    string `json:"encoding,omitempty"`
		Deliveries  uint64 `json:"deliveries"`
		ExpiresInMs int64  `json:"expires_in_ms"`
		Job         uint64 `json:"job,omitempty"`
		Unique      string `json:"unique,omitempty"`
		Group       string `json:"group,omitempty"`
		Worker      string `json:"worker,omitempty"`
		RunningMs   int64  `json:"running_ms,omitempty"`
	}{
		l.ID, texts[0], encoding, l.Deliveries, l.ExpiresIn.Milliseconds(), l.Job, l.Unique, l.Group,
		l.Worker, l.Running.Milliseconds(),
	})
}

// withDetailsFlag adds --details to c, and returns c. The flag makes the command print extra
// fields, and the argument what names them in the flag's help. The flag is on by default only on a
// terminal, because the output that scripts parse must not change.
func withDetailsFlag(c *cobra.Command, what string) *cobra.Command {
	c.Flags().Bool("details", false, "also print "+what+" (default on a terminal)")
	return c
}

func showsDetails(c *cobra.Command) bool {
	if !c.Flags().Changed("details") {
		return cli.Terminal(c.OutOrStdout()) != nil
	}
	details, _ := c.Flags().GetBool("details")
	return details
}
