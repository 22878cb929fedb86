package command

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
)

// holdUpgrades names a setting that only services have. Unlike the other settings it is stored in
// the service's state, so it is written through its own route and read from the status.
const holdUpgrades = "hold-upgrades"

// upgradesHeld returns the value of holdUpgrades at the given log index or later. It returns nil if
// the application is not a service.
func upgradesHeld(ctx context.Context, a *App, cl *client.Client, index uint64) (*bool, error) {
	if !a.IsService() {
		return nil, nil
	}
	s, err := cl.Status(ctx, client.StatusOptions{Applied: index})
	return &s.AppHeld, err
}

// setHoldUpgrades parses value as a boolean, and sets holdUpgrades to it.
func setHoldUpgrades(g *Globals, c *cobra.Command, value string) error {
	hold, err := strconv.ParseBool(Keyword(value))
	if err != nil {
		return Usagef("invalid %s %s: must be true or false", holdUpgrades, words.Shell(value))
	}
	return g.Call(c, func(ctx context.Context, cl *client.Client) error {
		var meta client.Meta
		caller := cl.With(client.CallOptions{WriteOptions: g.Write(), Meta: &meta})
		if err := caller.Write(ctx, "settings/"+holdUpgrades, hold, nil); err != nil {
			return err
		}
		if wrote := g.RecordWrite(c, meta); g.JSON {
			return PrintJSON(c.OutOrStdout(), struct {
				Held bool `json:"hold_upgrades"`
				WriteMeta
			}{hold, wrote})
		}
		c.PrintErrf("%s is now %v on all nodes\n", holdUpgrades, hold)
		return nil
	})
}
