package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// listEntry is one line of a list command's output.
type listEntry struct {
	name string
	more any // the optional second column
	json any
}

// listCommand makes c a command that lists names, fetching them with page. more names the flag that
// enables the second column, and adds points to its value.
func listCommand(
	g *cli.Globals, c *cobra.Command, more string, adds *bool,
	page func(context.Context, *client.Client, client.ListOptions) ([]listEntry, string, error),
) *cobra.Command {
	var o client.ListOptions
	c.Args = cli.NoArgs
	c.RunE = func(c *cobra.Command, _ []string) error {
		return g.Call(c, func(ctx context.Context, cl *client.Client) error {
			left, all := o.Limit, o.Limit == 0
			for all || left > 0 {
				o.Limit = itemsPage
				if !all {
					o.Limit = min(left, itemsPage)
				}
				lines, next, err := page(ctx, cl, o)
				if err != nil {
					return err
				}
				err = cli.PrintEach(c.OutOrStdout(), lines, func(l *listEntry) error {
					return l.print(c, g, *adds)
				})
				if err != nil {
					return err
				}
				if o.After = next; next == "" {
					return nil
				}
				left -= min(left, uint64(len(lines)))
			}
			return nil
		})
	}
	c.Flags().StringVar(&o.Prefix, "prefix", "", "list only names with this prefix")
	c.Flags().StringVar(&o.After, "after", "", "list only names that sort after this name")
	c.Flags().Uint64Var(&o.Limit, "limit", 0, "list at most `N` names (default all)")
	cli.ZeroMeansDefault(c.Flags(), "limit")
	c.Flags().BoolVar(adds, more, false, "also print "+more+", separated by a tab")
	return c
}

func (l *listEntry) print(c *cobra.Command, g *cli.Globals, more bool) error {
	name := cell(c, l.name)
	switch {
	case g.JSON:
		return cli.PrintJSON(c.OutOrStdout(), l.json)
	case more:
		_, err := fmt.Fprintf(c.OutOrStdout(), "%s\t%v\n", name, l.more)
		return err
	}
	_, err := fmt.Fprintln(c.OutOrStdout(), name)
	return err
}
