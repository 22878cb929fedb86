package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/words"
)

// itemsPage is how many names or values are asked for at a time.
const itemsPage = 1000

func newStackCommand(g *command.Globals) *cobra.Command {
	c := command.Family(&cobra.Command{Use: "stack", Short: "Create, delete, list and read stacks"})
	c.AddCommand(newStackCreate(g), newStackDelete(g), newStackList(g), newStackItems(g))
	return c
}

func newStackCreate(g *command.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "create STACK",
		Short: "Create a stack; one that stands is left alone",
		Args:  command.Exactly("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.CreateStack(ctx, args[0], g.Write())
				if err != nil {
					return err
				}
				w := g.Wrote(c, r.Meta)
				if g.JSON {
					return command.PrintJSON(c.OutOrStdout(), struct {
						Name    string `json:"name"`
						Size    uint64 `json:"size"`
						Created bool   `json:"created"`
						command.Wrote
					}{args[0], r.Size, r.Created, w})
				}
				if r.Created {
					c.PrintErrf("stack %q was created\n", args[0])
				} else {
					c.PrintErrf("stack %q stood already; it holds %s\n", args[0],
						words.Plural(int(r.Size), "value"))
				}
				return nil
			})
		},
	}
}

func newStackDelete(g *command.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "delete STACK",
		Short: "Delete a stack with its values",
		Args:  command.Exactly("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				meta, err := cl.DeleteStack(ctx, args[0], g.Write())
				if err != nil {
					return err
				}
				w := g.Wrote(c, meta)
				if g.JSON {
					return command.PrintJSON(c.OutOrStdout(), struct {
						Deleted bool `json:"deleted"`
						command.Wrote
					}{true, w})
				}
				c.PrintErrf("stack %q was deleted\n", args[0])
				return nil
			})
		},
	}
}

func newStackList(g *command.Globals) *cobra.Command {
	var sizes bool
	return listCommand(g, &cobra.Command{Use: "list", Short: "List stacks by name"}, "sizes", &sizes,
		func(ctx context.Context, cl *client.Client, o client.ListOptions) (
			lines []listed, next string, err error,
		) {
			r, err := cl.ListStacks(ctx, o)
			for _, s := range r.Stacks {
				lines = append(lines, listed{s.Name, s.Size, s})
			}
			return lines, r.Next, err
		})
}

func newStackItems(g *command.Globals) *cobra.Command {
	var offset, limit uint64
	c := &cobra.Command{
		Use:   "items STACK",
		Short: "Show a stack's values from the top, and leave them there",
		Args:  command.Exactly("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				left, all := limit, limit == 0
				for first, size := true, uint64(0); all || left > 0; first = false {
					page := uint64(itemsPage)
					if !all {
						page = min(page, left)
					}
					r, err := cl.Items(ctx, args[0], offset, page, client.ReadOptions{})
					if err != nil {
						return err
					}
					if !first && r.Size != size {
						c.PrintErrln("note: the stack changed while it was read; values may be missing or doubled")
					}
					size = r.Size
					if err := printItems(c, g, r); err != nil {
						return err
					}
					n := uint64(len(r.Values))
					offset += n
					left -= min(left, n)
					if n == 0 || offset >= r.Size {
						return nil
					}
				}
				return nil
			})
		},
	}
	c.Flags().Uint64Var(&offset, "offset", 0, "skip so many from the top")
	c.Flags().Uint64Var(&limit, "limit", 0, "at most so many (default all)")
	command.ZeroMeansDefault(c.Flags(), "limit")
	return c
}

func printItems(c *cobra.Command, g *command.Globals, r client.ListedItems) error {
	if !g.JSON {
		return command.PrintValues(c.OutOrStdout(), r.Values)
	}
	texts, encoding := command.Texts(r.Values)
	return command.PrintJSON(c.OutOrStdout(), struct {
		Values   []string `json:"values"`
		Encoding string   `json:"encoding,omitempty"`
		Size     uint64   `json:"size"`
		Index    uint64   `json:"index"`
	}{texts, encoding, r.Size, r.Index})
}
