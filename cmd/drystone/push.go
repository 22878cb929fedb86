package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/rules"
)

func newPushCommand(g *cli.Globals) *cobra.Command {
	var bottom, mustExist, lines bool
	var end delimiter
	var o client.UniqueOptions
	var at, unique string
	c := &cobra.Command{
		Use:   "push STACK VALUE...",
		Short: "Push items onto a stack",
		Long: `Push an item for each VALUE, in order, so that the last one ends up on top, and
print the stack's new size. The push is atomic. The stack is created if it does
not exist.

If VALUE is "-", the value is all of standard input, byte for byte (echo adds a
newline, printf does not). With --lines, each non-empty line of standard input
is a value, without its CR or LF. With -0, values on standard input are
separated by NUL bytes and are pushed unchanged. One push takes at most 10,000
values.

With --delay or --at, the items are invisible until they are due, and their IDs
for "drystone cancel" are printed instead of the size. With a delay of 0, or a
time that has passed, they are pushed at once, and 0 is printed, which is no ID.

With --unique, one VALUE is pushed unless a job of that name is waiting or
delayed. With --keep, the name also stays taken while the job runs, and for the
delay plus that time from the push. A duplicate is a success, with a note on
standard error. "drystone job" prints the state of the job.

With --group, the jobs take turns with the jobs of other groups, such as other
customers. A group has at most one job in the stack. Its others are parked: the
size leaves them out, and "drystone groups" counts them. Give all jobs of a
stack a group, or none. With --group-concurrency N, a job starts only while
fewer than N jobs of its group are running. With 1, it also waits for the
group's retries, so the group runs in order.`,
		Example: `  drystone push jobs one two
  printf 'any bytes' | drystone push jobs -
  ls | drystone push files --lines
  drystone push --key order-17 jobs once
  drystone push mails "to anna" --delay 10m
  drystone push mails "order 17" --unique receipt-17 --keep 24h
  drystone push mails "to anna" --group acme
  drystone push ledger "debit 5" --group acct-7 --group-concurrency 1`,
		Args: func(c *cobra.Command, args []string) error {
			if lines || end.null {
				if len(args) > 1 {
					return cli.Usagef("unexpected argument %q: --lines and -0 read the values from "+
						"standard input", args[1])
				}
				return cli.ExactArgs("STACK")(c, args)
			}
			switch len(args) {
			case 0:
				return cli.Usagef("missing STACK and VALUE")
			case 1:
				return cli.Usagef(`missing VALUE; use "-" to read it from standard input`)
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkNotNegative(c, "delay"); err != nil {
				return err
			}
			if err := checkUniqueFlags(c, unique, &o); err != nil {
				return err
			}
			if err := checkGroupFlags(c, &o.PushOptions, bottom); err != nil {
				return err
			}
			// With --json the node refuses the push, because a script needs its error and code.
			if err := checkTenYears(&o); err != nil && !g.JSON {
				return err
			}
			if c.Flags().Changed("at") {
				var err error
				if o.At, err = cli.ParseTime("at", at, ""); err != nil {
					return err
				}
			}
			read := func() ([][]byte, error) { return g.Values(c, args[1:]) }
			if lines || end.null {
				read = func() ([][]byte, error) { return end.values(g, c) }
			}
			values, err := read()
			if err != nil {
				return err
			}
			if unique != "" && len(values) != 1 {
				return cli.Usagef("--unique names exactly one value, and several were given: push " +
					"each with a name of its own")
			}
			o.WriteOptions, o.MustExist = g.Write(), mustExist
			if bottom {
				o.End = client.Bottom
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := push(ctx, cl, args[0], unique, values, o)
				if err != nil {
					if len(values) > rules.MaxValues {
						adviseParts(err, g, args[0], lines, end)
					}
					return err
				}
				w := g.RecordWrite(c, r.Meta)
				if r.Duplicate {
					reportDuplicate(c, args[0], unique, r.Job)
				}
				if g.JSON {
					return cli.PrintJSON(c.OutOrStdout(), struct {
						Size      uint64   `json:"size"`
						Delayed   []uint64 `json:"delayed,omitempty"`
						Job       uint64   `json:"job,omitempty"`
						Duplicate bool     `json:"duplicate,omitempty"`
						Parked    uint64   `json:"parked,omitempty"`
						cli.WriteMeta
					}{r.Size, r.IDs, r.Job, r.Duplicate, r.Parked, w})
				}
				if r.Duplicate && (o.Delay > 0 || time.Until(o.At) > 0) {
					r.IDs = []uint64{r.Job} // cancel takes it too
				}
				if len(r.IDs) > 0 {
					return cli.PrintValues(c.OutOrStdout(), formatIDs(r.IDs))
				}
				if c.Flags().Changed("at") && len(values) > 0 && !r.Duplicate {
					c.PrintErrln("warning: the time of --at has passed, so the values were pushed at once")
				}
				if r.Parked > 0 && cli.Terminal(c.OutOrStdout()) != nil {
					c.PrintErrf("besides its size, stack %q has %s\n", args[0],
						words.Plural(int(r.Parked), "parked job"))
				}
				if c.Flags().Changed("at") || c.Flags().Changed("delay") {
					r.Size = 0 // a script would take the size for an ID
				}
				_, err = fmt.Fprintln(c.OutOrStdout(), r.Size)
				return err
			})
		},
	}
	c.Flags().BoolVar(&lines, "lines", false, "push each line of standard input as a value")
	end.add(c, "read NUL-separated values from standard input, as from find -print0")
	c.Flags().BoolVar(&bottom, "bottom", false, "push onto the bottom; the last item ends up lowest")
	c.Flags().BoolVar(&mustExist, "must-exist", false, "fail if the stack does not exist")
	c.Flags().DurationVar(&o.Delay, "delay", 0,
		"deliver the items after this time, such as 10m or 2d")
	c.Flags().StringVar(&at, "at", "", "deliver the items at `TIME`, such as 2030-01-31T09:00Z; it needs a zone")
	c.Flags().StringVar(&unique, "unique", "", "add nothing if a job with this `NAME` is waiting or delayed")
	c.Flags().DurationVar(&o.Keep, "keep", 0,
		"keep the name of --unique taken for this long, even after the job is done")
	c.Flags().StringVar(&o.Group, "group", "", "add the jobs to the group with this `NAME`")
	c.Flags().IntVar(&o.GroupConcurrency, "group-concurrency", 0,
		"run at most `N` jobs of --group at once, and with 1 in order (default no limit)")
	c.MarkFlagsMutuallyExclusive("delay", "at")
	completeGroups(g, c)
	return c
}

// push pushes a unique job, or plain values if unique is empty.
func push(
	ctx context.Context, cl *client.Client, stack, unique string, values [][]byte,
	o client.UniqueOptions,
) (client.PushedUnique, error) {
	if unique != "" {
		return cl.PushUnique(ctx, stack, unique, values[0], o)
	}
	delay := client.DelayOptions{PushOptions: o.PushOptions, Delay: o.Delay, At: o.At}
	r, err := cl.PushDelayed(ctx, stack, values, delay)
	return client.PushedUnique{Meta: r.Meta, Size: r.Size, IDs: r.IDs, Parked: r.Parked}, err
}

// adviseParts replaces the advice in a node's refusal of too many values. The command does not
// split the values itself, because a push is atomic.
func adviseParts(err error, g *cli.Globals, stack string, lines bool, end delimiter) {
	var e *client.Error
	if !errors.As(err, &e) || e.Code != "value_too_large" {
		return
	}
	e.Next = "Nothing was pushed. Push the values in parts; each part is atomic on its own."
	if !lines && !end.null {
		return
	}
	program, split, flag := "split", "split", "--lines"
	if end.null {
		program = "GNU split"
		split = `split -t '\0'`
		flag = "-0"
	}
	e.Next += fmt.Sprintf("\nWith %s, and your other flags of push except --key:\n"+
		`  mkdir parts && %s -l %d FILE parts/ && for p in parts/*; do %s push %s -- %s <"$p" || `+
		"break; done", program, split, rules.MaxValues, g.CommandPrefix(), flag, words.Shell(stack))
}

// checkTenYears refuses the durations that a node would refuse, but names their flags. The exit
// status is that of the node's refusal.
func checkTenYears(o *client.UniqueOptions) error {
	const tenYears = keyspace.MaxDelayMs * time.Millisecond
	switch {
	case o.Delay > tenYears:
		return cli.Errorf("--delay must be at most ten years; nothing was pushed")
	case o.Keep > tenYears:
		return cli.Errorf("--keep must be at most ten years; nothing was pushed")
	}
	return nil
}
