package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// defaultLargestGroups is the number of job groups that --largest lists without --limit.
const defaultLargestGroups = 10

func newGroupsCommand(g *cli.Globals) *cobra.Command {
	var o client.ListGroupsOptions
	c := &cobra.Command{
		Use:   "groups STACK",
		Short: "List the groups of a stack's jobs with their counts",
		Long: `List the groups that jobs got from push --group, sorted by name. A group ends
with its last job, and dead letters do not count.

PARKED is the part of WAITING that is not in the stack yet. RETRY is the ID of a
job that is delayed for a retry, and ERROR is why it failed. A group with a
concurrency of 1 waits for that job: "drystone requeue STACK --job ID" retries
it now, and "drystone cancel STACK --job ID" deletes it.

--largest lists the groups with the most parked jobs: 10, or up to 1000 with
--limit. It omits groups without parked jobs.`,
		Example: `  drystone groups mails --largest
  drystone groups mails --prefix acme --json`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			if o.Largest {
				o.Limit = cmp.Or(o.Limit, defaultLargestGroups)
			}
			if o.Largest && o.Limit > itemsPage {
				return cli.Usagef("invalid --limit %d: --largest lists at most %d groups", o.Limit,
					itemsPage)
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				groups, err := listGroups(ctx, cl, args[0], o)
				if err != nil {
					return err
				}
				return printGroups(c, g.JSON, groups)
			})
		},
	}
	c.Flags().BoolVar(&o.Largest, "largest", false, "list the groups with the most parked jobs")
	c.Flags().StringVar(&o.Prefix, "prefix", "", "list only names with this prefix")
	c.Flags().StringVar(&o.After, "after", "", "list only names that sort after this name")
	c.Flags().Uint64Var(&o.Limit, "limit", 0, "list at most `N` groups (default all)")
	cli.ZeroMeansDefault(c.Flags(), "limit")
	c.MarkFlagsMutuallyExclusive("largest", "prefix")
	c.MarkFlagsMutuallyExclusive("largest", "after")
	return c
}

// listGroups returns the job groups of a stack. It reads pages until it has o.Limit groups, or all
// groups if o.Limit is 0.
func listGroups(ctx context.Context, cl *client.Client, stack string, o client.ListGroupsOptions) (
	groups []client.Group, err error,
) {
	wanted := cmp.Or(o.Limit, math.MaxUint64)
	for uint64(len(groups)) < wanted {
		o.Limit = min(wanted-uint64(len(groups)), itemsPage)
		page, err := cl.ListGroups(ctx, stack, o)
		if err != nil {
			return nil, err
		}
		groups = append(groups, page.Groups...)
		if page.Next == "" {
			break
		}
		o.After = page.Next
	}
	return groups, nil
}

func printGroups(c *cobra.Command, asJSON bool, groups []client.Group) error {
	if asJSON {
		return cli.PrintEach(c.OutOrStdout(), groups, func(group *client.Group) error {
			return cli.PrintJSON(c.OutOrStdout(), group)
		})
	}
	table := cli.Table{
		Header: []string{"NAME", "WAITING", "PARKED", "RESERVED", "DELAYED", "RETRY", "ERROR"},
	}
	for _, group := range groups {
		retry := "-"
		if group.Job != 0 {
			retry = fmt.Sprint(group.Job)
		}
		name := cli.QuoteCell(c.OutOrStdout(), group.Name)
		table.Add(name, fmt.Sprint(group.Waiting), fmt.Sprint(group.Parked),
			fmt.Sprint(group.Reserved), fmt.Sprint(group.Delayed), retry, errorCell(c, group.Error))
	}
	table.Print(c.OutOrStdout())
	printHeldBack(c, groups)
	return nil
}

// printHeldBack notes how many ordered groups wait for a retry, and names the group whose job has
// failed most often.
func printHeldBack(c *cobra.Command, groups []client.Group) {
	var worst client.Group
	count := 0
	for _, group := range groups {
		if !group.Ordered || group.Deliveries == 0 {
			continue
		}
		count++
		if group.Deliveries > worst.Deliveries {
			worst = group
		}
	}
	if count == 0 {
		return
	}
	others := ""
	if count > 1 {
		others = fmt.Sprintf(", and %s by other jobs", words.Plural(count-1, "more group"))
	}
	c.PrintErrf("group %q is held back by job %d after %s%s\n", worst.Name, worst.Job,
		words.Plural(int(worst.Deliveries), "failure"), others)
	c.PrintErrf("Fix the cause, or skip the job with \"drystone cancel STACK --job %d\", which "+
		"deletes it.\n", worst.Job)
}

// checkGroupName validates the value of --group. It rejects an empty name, which may come from an
// unset shell variable. A push with an empty name would silently get no job group.
func checkGroupName(name string) error {
	switch {
	case name == "":
		return cli.Usagef("--group is empty: a group's name has 1 to %d bytes", client.MaxGroupBytes)
	case len(name) > client.MaxGroupBytes:
		return cli.Usagef("--group is too long: it has %d bytes, and a group's name has at most %d",
			len(name), client.MaxGroupBytes)
	case !utf8.ValidString(name):
		return cli.Usagef("invalid --group %q: must be valid UTF-8", name)
	}
	return nil
}

// checkGroupFlags validates --group and --group-concurrency of a push.
func checkGroupFlags(c *cobra.Command, o *client.PushOptions, bottom bool) error {
	hasGroup := c.Flags().Changed("group")
	switch {
	case c.Flags().Changed("group-concurrency") && !hasGroup:
		return cli.Usagef("--group-concurrency needs --group, which names the jobs that it counts")
	case o.GroupConcurrency < 0 || o.GroupConcurrency > keyspace.MaxLimit:
		return cli.Usagef("invalid --group-concurrency %d: must be from 0 to %d", o.GroupConcurrency,
			keyspace.MaxLimit)
	case hasGroup && bottom:
		return cli.Usagef("--group excludes --bottom: the jobs of a group enter at the top")
	case hasGroup:
		return checkGroupName(o.Group)
	}
	return nil
}

// completeGroups lets the shell complete --group with the job groups of the command's stack.
func completeGroups(g *cli.Globals, c *cobra.Command) {
	complete := func(c *cobra.Command, args []string, start string) (
		[]string, cobra.ShellCompDirective,
	) {
		if len(args) == 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		list := func(ctx context.Context, cl *client.Client, prefix string) (names []string, _ error) {
			r, err := cl.ListGroups(ctx, args[0], client.ListGroupsOptions{Prefix: prefix})
			for _, group := range r.Groups {
				names = append(names, group.Name)
			}
			return names, err
		}
		return g.Names(list)(c, nil, start)
	}
	_ = c.RegisterFlagCompletionFunc("group", complete) // it fails only if the flag is missing
}

// cancelGroup implements `drystone cancel --group`.
func cancelGroup(c *cobra.Command, g *cli.Globals, stack, group string) error {
	if err := checkGroupName(group); err != nil {
		return err
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		r, err := cancelWholeGroup(ctx, cl, stack, group, g.Write())
		if e, ok := errors.AsType[*client.Error](err); ok && r.Removed > 0 {
			return incompleteCommand(e, g.JSON, fmt.Sprintf("The cancel is incomplete: it has deleted at "+
				"least %d of %d jobs. Run it again, without --key, for the rest.", r.Removed, r.Removed+r.Left))
		}
		if err != nil {
			return err
		}
		w := g.RecordWrite(c, r.Meta)
		if g.JSON {
			err = cli.PrintJSON(c.OutOrStdout(), struct {
				Cancelled bool   `json:"cancelled"`
				Removed   uint64 `json:"removed"`
				cli.WriteMeta
			}{r.Removed > 0, r.Removed, w})
		} else if r.Removed > 0 {
			c.PrintErrf("deleted %s of group %q in stack %q; any that are running, or next in the "+
				"stack, stay\n", words.Plural(int(r.Removed), "job"), group, stack)
			_, err = fmt.Fprintln(c.OutOrStdout(), r.Removed)
		}
		if err == nil && r.Removed == 0 {
			return cli.NotFound(fmt.Sprintf("stack %q has no parked or delayed job in group %q", stack,
				group))
		}
		return err
	})
}

// cancelWholeGroup sends cancel requests until the job group has no parked or delayed job, and
// returns their combined result. After an error, the result covers only the requests that
// succeeded. Its Meta comes from the first request, except that Index is the last request's, and
// Replayed is set only if every reply was replayed.
//
// The idempotency keys of the later requests derive from o.Key. A retry therefore resumes an
// interrupted command, and the retry of a completed command deletes no newer jobs.
func cancelWholeGroup(
	ctx context.Context, cl *client.Client, stack, group string, o client.WriteOptions,
) (client.CancelledGroup, error) {
	all, err := cl.CancelGroup(ctx, stack, group, o)
	for err == nil && all.Left > 0 {
		if o.Key != "" {
			o.Key = fmt.Sprintf("after-%x", sha256.Sum256([]byte(o.Key)))
		}
		part, err := cl.CancelGroup(ctx, stack, group, o)
		if err != nil {
			return all, err
		}
		all.Removed += part.Removed
		all.Left = part.Left
		all.Index = part.Index
		all.Replayed = all.Replayed && part.Replayed
	}
	return all, err
}
