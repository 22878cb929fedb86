package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newJobCommand(g *cli.Globals) *cobra.Command {
	var withHistory bool
	c := &cobra.Command{
		Use:   "job STACK NAME",
		Short: "Print the state of a unique job",
		Long: `Print the job that was pushed with --unique NAME. The line has the job ID, the
state, the number of deliveries, and the last error, separated by tabs.

The state is reserved, waiting, delayed or dead. While --keep holds the name, it
may also be done, or removed if the job has left in another way, such as a pop.
A job that waits for the parts of a pipeline is pending, and has the ID 0.

--history adds a line "missing" for each part that has not arrived, and a line
"run" for each recorded delivery, oldest first. A run has its start, duration,
delivery and worker, and then "done" and its result, or "failed" and its error.

The exit status is 4 if there is no such job. A finished job leaves no trace
unless it has --keep, or its worker has --history.`,
		Example: `  drystone job mails receipt-17
  drystone job mails receipt-17 --history`,
		Args: cli.NounArgs("STACK", "NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkUniqueName("NAME", args[1]); err != nil {
				return err
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				h, err := findJob(ctx, cl, args[0], args[1], withHistory)
				if err != nil {
					return err
				}
				return printJob(c, g.JSON, h)
			})
		},
	}
	c.Flags().BoolVar(&withHistory, "history", false, "also print the missing parts and the runs")
	return c
}

// findJob returns the status of a job, and its missing parts and runs if withHistory is set.
func findJob(ctx context.Context, cl *client.Client, stack, name string, withHistory bool) (
	client.History, error,
) {
	jobs := client.NewJobs[any](cl, stack)
	if withHistory {
		return jobs.History(ctx, name)
	}
	// Get misses a pending job, and finds an old dead letter of that name in its place.
	status, err := jobs.Get(ctx, name)
	if errors.Is(err, client.ErrNoSuchJob) || status.State == client.JobDead {
		h, err := jobs.History(ctx, name)
		return client.History{JobStatus: h.JobStatus}, err
	}
	return client.History{JobStatus: status}, err
}

func printJob(c *cobra.Command, asJSON bool, j client.History) error {
	if !asJSON {
		_, err := fmt.Fprintf(c.OutOrStdout(), "%d\t%s\t%d\t%s\n", j.Job, j.State, j.Deliveries,
			errorCell(c, j.Error))
		return cmp.Or(err, printHistory(c, &j))
	}
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Job        uint64          `json:"job"`
		State      client.JobState `json:"state"`
		Deliveries uint64          `json:"deliveries"`
		Error      string          `json:"error"`
		Missing    []string        `json:"missing,omitempty"`
		Runs       []client.Run    `json:"runs,omitempty"`
	}{j.Job, j.State, j.Deliveries, j.Error, j.Missing, j.Runs})
}

// checkUniqueName validates the name of a unique job. source names the flag or argument that gave
// it, for the error message.
func checkUniqueName(source, name string) error {
	switch {
	case name == "":
		return cli.Usagef("%s is empty: a unique name has 1 to %d bytes", source, client.MaxUniqueBytes)
	case len(name) > client.MaxUniqueBytes:
		return cli.Usagef("%s is too long: it has %d bytes, and a unique name has at most %d", source,
			len(name), client.MaxUniqueBytes)
	case !utf8.ValidString(name):
		return cli.Usagef("invalid %s %q: must be valid UTF-8", source, name)
	}
	return nil
}

// checkUniqueFlags validates --unique and --keep of a push. It rejects an empty name, which may
// come from an unset shell variable. A job with an empty name would not be unique.
func checkUniqueFlags(c *cobra.Command, name string, o *client.UniqueOptions) error {
	hasName := c.Flags().Changed("unique")
	hasKeep := c.Flags().Changed("keep")
	switch {
	case hasKeep && !hasName:
		return cli.Usagef("--keep needs --unique, which gives the name to keep")
	case hasKeep && o.Keep <= 0:
		return cli.Usagef("invalid --keep %v: must be greater than 0", o.Keep)
	case hasName:
		return checkUniqueName("--unique", name)
	}
	return nil
}

func reportDuplicate(c *cobra.Command, stack, name string, job uint64) {
	c.PrintErrf("duplicate: job %d of stack %q has the name %q, so nothing was added\n", job, stack,
		name)
}
