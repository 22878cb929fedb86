package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// itemsPage is the number of names or values that one request fetches.
const itemsPage = 1000

func newStackCommand(g *cli.Globals) *cobra.Command {
	c := cli.Parent(&cobra.Command{Use: "stack", Short: "Create, delete, list and read stacks"})
	c.AddCommand(newStackCreate(g), newStackDelete(g), newStackList(g), newStackItems(g))
	return c
}

func newStackCreate(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "create STACK",
		Short: "Create a stack if it does not exist",
		Args:  cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.CreateStack(ctx, args[0], g.Write())
				if err != nil {
					return err
				}
				w := g.RecordWrite(c, r.Meta)
				if g.JSON {
					name, encoding := jsonName(args[0])
					return cli.PrintJSON(c.OutOrStdout(), struct {
						Name     string `json:"name"`
						Encoding string `json:"encoding,omitempty"`
						Size     uint64 `json:"size"`
						Created  bool   `json:"created"`
						cli.WriteMeta
					}{name, encoding, r.Size, r.Created, w})
				}
				if r.Created {
					c.PrintErrf("stack %q was created\n", args[0])
				} else {
					c.PrintErrf("stack %q already exists and has %s%s\n", args[0],
						words.Plural(int(r.Size), "value"), formatParked(ctx, c, cl, args[0], r.Meta))
				}
				return nil
			})
		},
	}
}

func newStackDelete(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "delete STACK",
		Short: "Delete a stack and all its items",
		Long: `Delete a stack and all its items.

A dead-letter stack NAME.dead also holds the alarms of the jobs of NAME that
wait for parts. If a key begins with NAME.when/, the stack stays, and only its
dead letters are deleted. That takes one request for each 10,000 jobs or 16 MiB,
and --json prints "deleted":false and "removed".`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				if queue, isDead := deadLetterQueue(args[0]); isDead {
					return deleteDeadStack(ctx, c, g, cl, queue)
				}
				return deleteStack(ctx, c, g, cl, args[0], nil)
			})
		},
	}
}

// deleteStack deletes a stack, and prints the result. In between, it calls finish, if not nil.
func deleteStack(
	ctx context.Context, c *cobra.Command, g *cli.Globals, cl *client.Client, name string,
	finish func(deleted client.Meta) error,
) error {
	before := lookUpStacks(ctx, cl, []string{name}, client.ReadOptions{})
	defer before.cancel()
	meta, err := cl.DeleteStack(ctx, name, g.Write())
	if err == nil && finish != nil {
		err = finish(meta)
	}
	if err != nil {
		return err
	}
	w := g.RecordWrite(c, meta)
	warnOfDeletedLimits(c, before, []string{name}, meta)
	if g.JSON {
		return cli.PrintJSON(c.OutOrStdout(), struct {
			Deleted bool `json:"deleted"`
			cli.WriteMeta
		}{true, w})
	}
	c.PrintErrf("stack %q was deleted\n", name)
	return nil
}

func newStackList(g *cli.Globals) *cobra.Command {
	var sizes bool
	return listCommand(g, &cobra.Command{Use: "list", Short: "List stacks, sorted by name"}, "sizes",
		&sizes,
		func(ctx context.Context, cl *client.Client, o client.ListOptions) (
			lines []listEntry, next string, err error,
		) {
			r, err := cl.ListStacks(ctx, o)
			for _, s := range r.Stacks {
				name, encoding := jsonName(s.Name)
				lines = append(lines, listEntry{s.Name, s.Size, struct {
					Name     string `json:"name"`
					Size     uint64 `json:"size"`
					Encoding string `json:"encoding,omitempty"`
				}{name, s.Size, encoding}})
			}
			return lines, r.Next, err
		})
}
