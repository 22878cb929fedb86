package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newDecideCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "decide NAME [VALUE]",
		Short: "Propose a write-once value and print the winner",
		Long: `Propose VALUE for the decision NAME, and print the decided value. The first
proposal wins, and a decision never changes.

Without VALUE, only print the decided value. The exit status is 4 if nothing has
been decided yet.`,
		Example: `  drystone decide leader node-7
  drystone decide leader`,
		Args: func(_ *cobra.Command, args []string) error {
			return cli.ExactArgs([]string{"NAME", "VALUE"}[:max(1, min(len(args), 2))]...)(nil, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			values, err := g.Values(c, args[1:])
			if err != nil {
				return err
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				if len(values) == 0 {
					d, err := cl.GetDecision(ctx, args[0], client.ReadOptions{})
					if err != nil {
						return err
					}
					return printDecision(c, g, d, nil)
				}
				d, err := cl.Decide(ctx, args[0], values[0], g.Write())
				if err != nil {
					return err
				}
				w := g.RecordWrite(c, d.Meta)
				return printDecision(c, g, d, &w)
			})
		},
	}
}

func newDecisionsCommand(g *cli.Globals) *cobra.Command {
	var values bool
	c := &cobra.Command{
		Use: "decisions", Short: "List decisions, sorted by name",
		Example: "  drystone decisions --prefix leader --values",
	}
	return listCommand(g, c, "values", &values,
		func(ctx context.Context, cl *client.Client, o client.ListOptions) (
			lines []listEntry, next string, err error,
		) {
			r, err := cl.ListDecisions(ctx, o)
			for _, d := range r.Decisions {
				texts, encoding := cli.JSONStrings([][]byte{[]byte(d.Name), d.Value})
				lines = append(lines, listEntry{d.Name, cell(c, string(d.Value)), struct {
					Name     string `json:"name"`
					Value    string `json:"value"`
					Encoding string `json:"encoding,omitempty"`
					Index    uint64 `json:"index"`
				}{texts[0], texts[1], encoding, d.At}})
			}
			return lines, r.Next, err
		})
}

func printDecision(
	c *cobra.Command, g *cli.Globals, d client.Decision, w *cli.WriteMeta,
) error {
	if !g.JSON {
		return cli.PrintValues(c.OutOrStdout(), [][]byte{d.Value})
	}
	texts, encoding := cli.JSONStrings([][]byte{d.Value})
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Value    string `json:"value"`
		Encoding string `json:"encoding,omitempty"`
		Won      bool   `json:"won"`
		Index    uint64 `json:"index"`
		*cli.WriteMeta
	}{texts[0], encoding, d.Won, d.At, w})
}
