package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newDeadCommand(g *cli.Globals) *cobra.Command {
	var newest bool
	c := &cobra.Command{
		Use:   "dead STACK",
		Short: "List the dead letters of a stack, and why each failed",
		Long: `List the values of the dead-letter stack STACK.dead, oldest first. Each line has
the job ID, the number of deliveries, the time of the last failure, its error,
and the value, separated by tabs. An error with control characters is quoted.
--json adds the unique name and the group.

An item that was pushed there, or failed before cluster version 6, has the ID 0.`,
		Example: `  drystone dead jobs
  drystone requeue jobs --job 12`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				for o := (client.ListDeadOptions{Limit: itemsPage, Newest: newest}); ; {
					page, err := cl.ListDead(ctx, args[0], o)
					if err != nil {
						return err
					}
					err = cli.PrintEach(c.OutOrStdout(), page.Items, func(row *client.DeadItem) error {
						return printDead(c, g.JSON, row)
					})
					o.After = page.Next
					if err != nil || page.Next == "" {
						return err
					}
				}
			})
		},
	}
	c.Flags().BoolVar(&newest, "newest", false, "list the newest dead letters first")
	return c
}

func printDead(c *cobra.Command, asJSON bool, d *client.DeadItem) error {
	var exact *string
	when := "-"
	if !d.FailedAt.IsZero() {
		when, exact = d.FailedAt.Format(time.RFC3339), new(words.Timestamp(d.FailedAt.UnixMilli()))
	}
	if !asJSON {
		_, err := fmt.Fprintf(c.OutOrStdout(), "%d\t%d\t%s\t%s\t%s\n", d.Job, d.Deliveries, when,
			errorCell(c, d.Error), cell(c, string(d.Value)))
		return err
	}
	texts, encoding := cli.JSONStrings([][]byte{d.Value})
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Job        uint64  `json:"job"`
		Value      string  `json:"value"`
		Encoding   string  `json:"encoding,omitempty"`
		Deliveries uint64  `json:"deliveries"`
		Error      string  `json:"error"`
		FailedAt   *string `json:"failed_at"`
		Unique     string  `json:"unique,omitempty"`
		Group      string  `json:"group,omitempty"`
	}{d.Job, texts[0], encoding, d.Deliveries, d.Error, exact, d.Unique, d.Group})
}

// errorCell formats a job's error as one field of a line, or as "-" if it is empty. It quotes an
// error with control characters even if the output is a pipe.
func errorCell(c *cobra.Command, text string) string {
	return cli.QuoteCell(c.OutOrStdout(), cmp.Or(text, "-"))
}

// checkJobFlag rejects an explicit --job 0, which must not be treated like an absent flag: requeue
// would then move all jobs.
func checkJobFlag(c *cobra.Command, job uint64) error {
	if c.Flags().Changed("job") && job == 0 {
		return cli.Usagef("invalid --job 0: must be at least 1; a value listed with 0 has no job ID")
	}
	return nil
}

func noSuchJob(stack string, job uint64) error {
	return cli.NotFound(fmt.Sprintf("stack %q has no dead or delayed job %d: it may be waiting, "+
		"running or finished", stack, job))
}

func newRequeueCommand(g *cli.Globals) *cobra.Command {
	var o client.RequeueOptions
	var job uint64
	c := &cobra.Command{
		Use:   "requeue STACK",
		Short: "Move dead letters from STACK.dead back to the stack",
		Long: `Move the oldest values of the dead-letter stack STACK.dead to the top of STACK,
and print how many were moved. Their deliveries count from 0 again.

Without --count, it moves all jobs that were dead when it began. It sends one
atomic request for each 10,000 jobs or 16 MiB.

With --job, make one dead or delayed job wait now. The exit status is 4 if there
is no such job.`,
		Example: `  drystone requeue jobs
  drystone requeue jobs --count 10
  drystone requeue jobs --job 12`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			if c.Flags().Changed("count") && o.Count == 0 {
				return cli.Usagef("invalid --count 0: must be at least 1")
			}
			if err := checkJobFlag(c, job); err != nil {
				return err
			}
			o.WriteOptions = g.Write()
			return g.Call(c, func(ctx context.Context, cl *client.Client) (err error) {
				var r client.Requeued
				if job != 0 {
					r, err = cl.RequeueJob(ctx, args[0], job, o.WriteOptions)
				} else {
					r, err = cl.RequeueAll(ctx, args[0], o)
				}
				if e, ok := errors.AsType[*client.Error](err); ok && r.Moved > 0 {
					return incompleteRequeue(e, r, g.JSON)
				}
				if err != nil {
					return err
				}
				if w := g.RecordWrite(c, r.Meta); g.JSON {
					err = cli.PrintJSON(c.OutOrStdout(), struct {
						Moved uint64 `json:"moved"`
						Size  uint64 `json:"size"`
						Left  uint64 `json:"left,omitempty"`
						cli.WriteMeta
					}{r.Moved, r.Size, r.Left, w})
				}
				switch {
				case job != 0 && r.Moved == 0:
					return cmp.Or(err, noSuchJob(args[0], job))
				case g.JSON:
					return err
				case r.Left > 0:
					printDeadLeft(c, args[0], r.Left)
				case r.Moved == 0:
					c.PrintErrf("nothing was moved: there are no dead letters in %q\n", args[0]+".dead")
				}
				c.PrintErrf("stack %q now has %s%s\n", args[0], words.Plural(int(r.Size), "value"),
					formatParked(ctx, c, cl, args[0], r.Meta))
				_, err = fmt.Fprintln(c.OutOrStdout(), r.Moved)
				return err
			})
		},
	}
	c.Flags().Uint64Var(&o.Count, "count", 0, "move at most `N` jobs (default all)")
	c.Flags().Uint64Var(&job, "job", 0, "move only the dead or delayed job with this `ID`")
	c.MarkFlagsMutuallyExclusive("count", "job")
	return c
}

func printDeadLeft(c *cobra.Command, stack string, left uint64) {
	c.PrintErrf("%s of stack %q did not move; a new requeue moves the rest\n",
		words.Plural(int(left), "dead letter"), stack)
}

func incompleteRequeue(e *client.Error, r client.Requeued, asJSON bool) error {
	return incompleteCommand(e, asJSON, fmt.Sprintf("The requeue is incomplete: it has moved at "+
		"least %d of %d dead letters. Run it again, without --key, for the rest.", r.Moved,
		r.Moved+r.Left))
}

// incompleteCommand returns the error of a command that sends several requests, when a request
// after the first has failed with e. The usual advice, to retry the command with that request's
// idempotency key, does not apply, so next replaces it.
func incompleteCommand(e *client.Error, asJSON bool, next string) error {
	f := cli.Errorf("%s", strings.TrimSuffix(e.Detail, "."))
	f.Status = cli.ExitUnknown
	f.Next = next
	if asJSON {
		e.Next = f.Next
		e.Outcome = client.OutcomeUnknown
		line, _ := json.Marshal(e) // cannot fail: e has only plain fields
		f.JSON = string(line)
	}
	return f
}
