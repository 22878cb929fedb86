package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// completeNames enables shell completion for each command whose first argument is STACK or KEY.
func completeNames(g *cli.Globals, c *cobra.Command) {
	for _, sub := range c.Commands() {
		completeNames(g, sub)
	}
	switch firstArgument(c) {
	case "STACK":
		c.ValidArgsFunction = g.Names(func(ctx context.Context, cl *client.Client, prefix string) (
			names []string, err error,
		) {
			r, err := cl.ListStacks(ctx, client.ListOptions{Prefix: prefix})
			for _, s := range r.Stacks {
				names = append(names, s.Name)
			}
			return names, err
		})
	case "KEY":
		c.ValidArgsFunction = g.Names(func(ctx context.Context, cl *client.Client, prefix string) (
			names []string, err error,
		) {
			r, err := cl.ListKeys(ctx, client.ListOptions{Prefix: prefix})
			for _, k := range r.Keys {
				names = append(names, k.Key)
			}
			return names, err
		})
	}
}
