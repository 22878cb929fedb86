package command

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// newAcceptReplay returns the subcommand accept-replay, which only a service has.
func newAcceptReplay(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use: "accept-replay", Short: "Accept the state of nodes whose replay differs",
		Long: `If the replay of every node has given another state than the nodes had before, they
refuse calls, and have the warning states_differ. This command accepts the new
state, along with any writes that it has lost, and the nodes serve again. If a
new release has caused the difference, a rollback of the program loses nothing.

The command is refused while a member has the earlier state. After their start,
the nodes of a cluster wait for such a member for 75 seconds. So without
--timeout, the command waits for up to 3 minutes.`,
		Example: "  drystone settings accept-replay",
		Args:    cli.ExactArgs(),
		RunE: func(c *cobra.Command, _ []string) error {
			g.SetDefaultTimeout(3 * time.Minute)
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
