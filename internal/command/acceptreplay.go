package command

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// newAcceptReplay returns the subcommand accept-replay, which only a service has.
func newAcceptReplay(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use: "accept-replay", Short: "Accept the state of nodes whose replay differs",
		Long: `If the replay of every node has given another state than the nodes had before, they
serve that state, and keep the warning states_differ. This command accepts the
state, along with any writes that it has lost, and ends the warning.

It is refused while a member may still have the earlier state.`,
		Example: "  drystone settings accept-replay",
		Args:    cli.ExactArgs(),
		RunE: func(c *cobra.Command, _ []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				var meta client.Meta
				caller := cl.With(client.CallOptions{WriteOptions: g.Write(), Meta: &meta})
				if err := caller.Write(ctx, "settings/accept-replay", nil, nil); err != nil {
					return err
				}
				if wrote := g.RecordWrite(c, meta); g.JSON {
					return cli.PrintJSON(c.OutOrStdout(), wrote)
				}
				c.PrintErrln("the nodes' current state is accepted")
				return nil
			})
		},
	}
}
