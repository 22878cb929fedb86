package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newTopCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "top STACK",
		Short: "Print the value of a stack's top item without removing it",
		Long: `Print the value of a stack's top item without removing it. The exit status is 4 if the
stack is empty or does not exist.`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				r, err := cl.Top(ctx, args[0], client.ReadOptions{})
				if err != nil {
					return err
				}
				if err := printTop(c, g, r); err != nil {
					return err
				}
				if r.Empty {
					parked := formatParked(ctx, c, cl, args[0], r.Meta)
					return cli.NotFound(fmt.Sprintf("stack %q is empty%s", args[0], parked))
				}
				return nil
			})
		},
	}
}

func printTop(c *cobra.Command, g *cli.Globals, r client.Topmost) error {
	switch {
	case g.JSON:
		texts, encoding := cli.JSONStrings([][]byte{r.Value})
		return cli.PrintJSON(c.OutOrStdout(), struct {
			Value    string `json:"value"`
			Encoding string `json:"encoding,omitempty"`
			Empty    bool   `json:"empty"`
			Size     uint64 `json:"size"`
			Index    uint64 `json:"index"`
		}{texts[0], encoding, r.Empty, r.Size, r.Index})
	case r.Empty:
		return nil
	}
	return cli.PrintValues(c.OutOrStdout(), [][]byte{r.Value})
}
