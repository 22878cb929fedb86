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
		Args:  cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				before := lookUpStacks(ctx, cl, args, client.ReadOptions{})
				defer before.cancel()
				meta, err := cl.DeleteStack(ctx, args[0], g.Write())
				if err != nil {
					return err
				}
				w := g.RecordWrite(c, meta)
				warnOfDeletedLimits(c, before, args, meta)
				if g.JSON {
					return cli.PrintJSON(c.OutOrStdout(), struct {
						Deleted bool `json:"deleted"`
						cli.WriteMeta
					}{true, w})
				}
				c.PrintErrf("stack %q was deleted\n", args[0])
				return nil
			})
		},
	}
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
