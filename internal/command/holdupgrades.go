package command

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// upgradesHeld returns the value of the setting cli.HoldUpgrades, from a node that has applied at
// least the given log index. It returns nil if the application is not a service.
func upgradesHeld(ctx context.Context, a *cli.App, cl *client.Client, index uint64) (*bool, error) {
	if !a.IsService() {
		return nil, nil
	}
	s, err := cl.Status(ctx, client.StatusOptions{Applied: index})
	return &s.AppHeld, err
}

// setHoldUpgrades parses value as a boolean, and sets cli.HoldUpgrades to it.
func setHoldUpgrades(g *cli.Globals, c *cobra.Command, value string) error {
	hold, err := strconv.ParseBool(cli.Keyword(value))
	if err != nil {
		return cli.Usagef("invalid %s %s: must be true or false", cli.HoldUpgrades, words.Shell(value))
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		var meta client.Meta
		caller := cl.With(client.CallOptions{WriteOptions: g.Write(), Meta: &meta})
		if err := caller.Write(ctx, "settings/"+cli.HoldUpgrades, hold, nil); err != nil {
			return err
		}
		if wrote := g.RecordWrite(c, meta); g.JSON {
			return cli.PrintJSON(c.OutOrStdout(), struct {
				Held bool `json:"hold_upgrades"`
				cli.WriteMeta
			}{hold, wrote})
		}
		c.PrintErrf("%s is now %v on all nodes\n", cli.HoldUpgrades, hold)
		return nil
	})
}
