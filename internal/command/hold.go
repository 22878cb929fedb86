package command

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/words"
)

// holdUpgrades is a setting that only services have. It is part of their state, so it has a route
// of its own, and status shows it.
const holdUpgrades = "hold-upgrades"

// upgradesHeld returns the setting as of an index, or later; nil: the application is no service.
func (a *App) upgradesHeld(ctx context.Context, cl *client.Client, index uint64) (*bool, error) {
	if !a.isService() {
		return nil, nil
	}
	s, err := cl.Status(ctx, client.StatusOptions{Applied: index})
	return &s.AppHeld, err
}

// setHoldUpgrades changes the setting to a value as it was typed.
func (g *Globals) setHoldUpgrades(c *cobra.Command, value string) error {
	hold, err := strconv.ParseBool(keyword(value))
	if err != nil {
		return Misused("invalid %s %s: must be true or false", holdUpgrades, words.Shell(value))
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		var meta client.Meta
		caller := cl.With(client.CallOptions{WriteOptions: g.Write(), Meta: &meta})
		if err := caller.Write(ctx, "settings/"+holdUpgrades, hold, nil); err != nil {
			return err
		}
		if wrote := g.Wrote(c, meta); g.JSON {
			return PrintJSON(c.OutOrStdout(), struct {
				Held bool `json:"hold_upgrades"`
				Wrote
			}{hold, wrote})
		}
		c.PrintErrf("%s is now %v on all nodes\n", holdUpgrades, hold)
		return nil
	})
}
