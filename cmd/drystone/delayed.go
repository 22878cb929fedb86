package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// checkNotNegative returns a usage error if one of the named flags is negative. Each flag must be a
// number or a duration.
func checkNotNegative(c *cobra.Command, flags ...string) error {
	for _, name := range flags {
		if value := c.Flags().Lookup(name).Value.String(); strings.HasPrefix(value, "-") {
			return cli.Usagef("invalid --%s %s: must not be negative", name, value)
		}
	}
	return nil
}

func newDelayedCommand(g *cli.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:   "delayed STACK",
		Short: "List the delayed jobs of a stack",
		Long: `List the values of a stack that are not due yet, the earliest first. These come
from push --delay or --at, and from retries with backoff. Each line has the ID,
the number of deliveries, the time until it is due, and the value, separated by
tabs. --json adds the unique name and the group.`,
		Example: "  drystone delayed jobs",
		Args:    cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				for o := (client.ListDelayedOptions{Limit: itemsPage}); ; {
					page, err := cl.ListDelayed(ctx, args[0], o)
					if err != nil {
						return err
					}
					err = cli.PrintEach(c.OutOrStdout(), page.Items, func(row *client.DelayedItem) error {
						return printDelayed(c, g.JSON, row)
					})
					o.After = page.Next
					if err != nil || page.Next == "" {
						return err
					}
				}
			})
		},
	}
	return withDetailsFlag(c, "the job ID and the last error, before the value")
}

func printDelayed(c *cobra.Command, asJSON bool, d *client.DelayedItem) error {
	if !asJSON {
		details := ""
		if showsDetails(c) {
			details = fmt.Sprintf("job %d\t%s\t", d.Job, errorCell(c, d.Error))
		}
		_, err := fmt.Fprintf(c.OutOrStdout(), "%d\t%d\t%v\t%s%s\n", d.ID, d.Deliveries,
			d.DueIn.Round(100*time.Millisecond), details, cell(c, string(d.Value)))
		return err
	}
	texts, encoding := cli.JSONStrings([][]byte{d.Value})
	return cli.PrintJSON(c.OutOrStdout(), struct {
		ID         uint64 `json:"id"`
		Value      string `json:"value"`
		Encoding   string `json:"encoding,omitempty"`
		DueInMs    int64  `json:"due_in_ms"`
		Deliveries uint64 `json:"deliveries"`
		Job        uint64 `json:"job,omitempty"`
		Error      string `json:"error,omitempty"`
		Unique     string `json:"unique,omitempty"`
		Group      string `json:"group,omitempty"`
	}{
		d.ID, texts[0], encoding, d.DueIn.Milliseconds(), d.Deliveries, d.Job, d.Error, d.Unique, d.Group,
	})
}

func formatIDs(ids []uint64) (lines [][]byte) {
	for _, id := range ids {
		lines = append(lines, strconv.AppendUint(nil, id, 10))
	}
	return lines
}

func newCancelCommand(g *cli.Globals) *cobra.Command {
	var job uint64
	var unique, group string
	var free bool
	c := &cobra.Command{
		Use:   "cancel STACK [ID]",
		Short: "Delete a delayed job, a dead letter or a group's backlog",
		Long: `Delete a delayed value, by the ID that push or delayed printed. With --job in
place of that ID, delete a dead or delayed job. With --unique, delete the
delayed jobs of that name, and free the name. The exit status is 4 if nothing
has changed.

A name that was pushed with --keep stays taken if its job is done, dead, or
cancelled by an ID. --unique with --free ends that. A waiting job still holds
the name, and so does a running job that was pushed with --keep.

The ID from push also finds a job that is delayed for a retry, so success does
not prove that the job never ran.

With --group, delete the parked and delayed jobs of that group, and print how
many were deleted. It sends one atomic request for each 1,000 jobs or 16 MiB,
until none is left. Running jobs, dead letters, kept names and the group's one
job in the stack stay.`,
		Example: `  drystone cancel jobs 12
  drystone cancel jobs --job 7
  drystone cancel mails --unique reminder-17
  drystone cancel mails --unique receipt-17 --free
  drystone cancel mails --group acme`,
		Args: func(c *cobra.Command, args []string) error {
			if free && !c.Flags().Changed("unique") {
				return cli.Usagef("--free needs --unique, which gives the name to free")
			}
			if c.Flags().Changed("job") {
				return cmp.Or(cli.ExactArgs("STACK")(c, args), checkJobFlag(c, job))
			}
			if c.Flags().Changed("unique") || c.Flags().Changed("group") {
				return cli.ExactArgs("STACK")(c, args)
			}
			return cli.ExactArgs("STACK", "ID")(c, args)
		},
		RunE: func(c *cobra.Command, args []string) (err error) {
			if c.Flags().Changed("group") {
				return cancelGroup(c, g, args[0], group)
			}
			if free {
				return cancelAndFree(c, g, args[0], unique)
			}
			if c.Flags().Changed("unique") {
				return cancelUnique(c, g, args[0], unique)
			}
			id, noun, cancel, missing := job, "job", (*client.Client).CancelJob, noSuchJob(args[0], job)
			if job == 0 {
				if id, err = strconv.ParseUint(args[1], 10, 64); err != nil {
					return cli.Usagef("invalid ID %q: must be an ID that push or delayed printed", args[1])
				} else if id == 0 {
					return cli.NotFound("no delayed value has the ID 0: push prints it for values that " +
						"were due at once")
				}
				noun, cancel = "delayed value", (*client.Client).Cancel
				missing = cli.NotFound(fmt.Sprintf("stack %q has no delayed value %d: it may have "+
					"become due, or been cancelled", args[0], id))
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cancel(cl, ctx, args[0], id, g.Write())
				if err != nil {
					return err
				}
				return printCancelled(c, g, r, fmt.Sprintf("%s %d of stack %q", noun, id, args[0]), missing)
			})
		},
	}
	c.Flags().Uint64Var(&job, "job", 0, "delete the dead or delayed job with this `ID`")
	c.Flags().StringVar(&unique, "unique", "",
		"delete the delayed jobs with this `NAME`, and free the name")
	c.Flags().BoolVar(&free, "free", false,
		"also stop keeping the name of --unique, whatever became of its job")
	c.Flags().StringVar(&group, "group", "",
		"delete the parked and delayed jobs of the group with this `NAME`")
	c.MarkFlagsMutuallyExclusive("job", "unique")
	c.MarkFlagsMutuallyExclusive("job", "group")
	c.MarkFlagsMutuallyExclusive("unique", "group")
	completeGroups(g, c)
	return c
}

func cancelUnique(c *cobra.Command, g *cli.Globals, stack, name string) error {
	if err := checkUniqueName("--unique", name); err != nil {
		return err
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		r, err := cl.CancelUnique(ctx, stack, name, g.Write())
		if err != nil {
			return err
		}
		missing := cli.NotFound(fmt.Sprintf("stack %q has no delayed job %q: it may be waiting, "+
			"running or finished", stack, name))
		return printCancelled(c, g, r, fmt.Sprintf("job %q of stack %q", name, stack), missing)
	})
}

func cancelAndFree(c *cobra.Command, g *cli.Globals, stack, name string) error {
	if err := checkUniqueName("--unique", name); err != nil {
		return err
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		r, err := cl.CancelAndFree(ctx, stack, name, g.Write())
		if err != nil {
			return err
		}
		w := g.RecordWrite(c, r.Meta)
		if g.JSON {
			err = cli.PrintJSON(c.OutOrStdout(), struct {
				Cancelled bool `json:"cancelled"`
				Freed     bool `json:"freed"`
				cli.WriteMeta
			}{r.Cancelled, r.Freed, w})
		} else {
			if r.Cancelled {
				c.PrintErrf("job %q of stack %q was cancelled\n", name, stack)
			}
			if r.Freed {
				reportFreed(c, stack, name)
			}
		}
		if err == nil && !r.Cancelled && !r.Freed {
			return cli.NotFound(fmt.Sprintf("stack %q has no delayed job %q, and does not keep that name",
				stack, name))
		}
		return err
	})
}

func reportFreed(c *cobra.Command, stack, name string) {
	c.PrintErrf("stack %q no longer keeps the name %q\n", stack, name)
}

// printCancelled prints the result of a cancel. If nothing was deleted, it returns the error given
// as missing.
func printCancelled(
	c *cobra.Command, g *cli.Globals, r client.Cancelled, subject string, missing error,
) (err error) {
	w := g.RecordWrite(c, r.Meta)
	if g.JSON {
		err = cli.PrintJSON(c.OutOrStdout(), struct {
			Cancelled bool `json:"cancelled"`
			cli.WriteMeta
		}{r.Cancelled, w})
	} else if r.Cancelled {
		c.PrintErrln(subject, "was cancelled")
	}
	if err == nil && !r.Cancelled {
		return missing
	}
	return err
}
