package command

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/command/statuscmd"
	"github.com/drystone-store/drystone/internal/core/api"
)

// settingsCommand returns the settings command.
func settingsCommand(g *cli.Globals) *cobra.Command {
	c := &cobra.Command{
		Use: "settings", Short: "Show or change cluster-wide settings",
		Long: `Show the cluster-wide settings. They affect how requests are applied, so they are
replicated to all nodes.

The first leader initializes them from its flags. After that the flags have no
effect, and only "drystone settings set" changes a setting.`,
		Example: `  drystone settings
  drystone settings set max-value-bytes 4MiB`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.UnknownCommand(c, args)
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				all, meta, err := cl.Settings(ctx, client.ReadOptions{})
				if err != nil {
					return err
				}
				held, err := upgradesHeld(ctx, g.App, cl, meta.Index)
				if err != nil {
					return err
				}
				if g.JSON {
					return cli.PrintJSON(c.OutOrStdout(), struct {
						Settings client.Settings `json:"settings"`
						Held     *bool           `json:"hold_upgrades,omitempty"`
						Index    uint64          `json:"index"`
					}{all, held, meta.Index})
				}
				t := cli.Table{Header: []string{"SETTING", "VALUE", ""}}
				flags := settingsAsFlags(all)
				g.App.DescribeSettings(flags)
				for _, name := range settingFlags(g.App) {
					f := flags.Lookup(name)
					meaning, _, _ := strings.Cut(f.Usage, " (default ")
					t.Add(name, f.Value.String(), strings.TrimPrefix(meaning, "cluster setting: "))
				}
				if held != nil {
					t.Add(cli.HoldUpgrades, strconv.FormatBool(*held),
						"if true, a new release's features stay off, so that nodes can be rolled back")
				}
				t.Print(c.OutOrStdout())
				return nil
			})
		},
	}
	c.AddCommand(&cobra.Command{
		Use: "set NAME VALUE", Short: "Change a cluster-wide setting",
		Example: `  drystone settings set max-value-bytes 4MiB
  drystone settings set request-retention 1h`,
		Args: cli.ExactArgs("NAME", "VALUE"),
		RunE: func(c *cobra.Command, args []string) error {
			name := strings.ReplaceAll(cli.Keyword(args[0]), "_", "-")
			if name == cli.HoldUpgrades && g.App.IsService() {
				return setHoldUpgrades(g, c, args[1])
			}
			change, err := settingChange(g.App, name, args[1])
			if err != nil {
				return err
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				all, meta, err := cl.ChangeSettings(ctx, change, g.Write())
				if err != nil {
					return err
				}
				w := g.RecordWrite(c, meta)
				if g.JSON {
					return cli.PrintJSON(c.OutOrStdout(), struct {
						Settings client.Settings `json:"settings"`
						cli.WriteMeta
					}{all, w})
				}
				c.PrintErrf("%s is now %s on all nodes\n", name, settingsAsFlags(all).Lookup(name).Value)
				if quota := change["max_data_bytes"]; quota > 0 {
					ctx, cancel := context.WithTimeout(ctx, time.Second) // a node may hang
					defer cancel()
					c.PrintErr(statuscmd.QuotaWarning(ctx, g, quota))
				}
				return nil
			})
		},
		ValidArgsFunction: func(_ *cobra.Command, args []string, start string) (
			[]string, cobra.ShellCompDirective,
		) {
			names := slices.DeleteFunc(allSettings(g.App), func(name string) bool {
				return len(args) > 0 || !strings.HasPrefix(name, start)
			})
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	})
	if g.App.IsService() {
		c.AddCommand(newAcceptReplay(g))
	}
	return c
}

// allSettings returns the names of the application's settings, as the command line spells them.
func allSettings(a *cli.App) []string {
	names := slices.Clone(settingFlags(a))
	if a.IsService() {
		names = append(names, cli.HoldUpgrades)
	}
	return names
}

// settingFlags returns those of nodeconfig.SettingFlags that the application has.
func settingFlags(a *cli.App) []string {
	if a.IsService() {
		return nodeconfig.SettingFlags[:api.ServiceSettings]
	}
	return nodeconfig.SettingFlags
}

// settingNames are the HTTP API's names for nodeconfig.SettingFlags, in the same order.
var settingNames = []string{"max_value_bytes", "max_sessions", "session_ttl_ms",
	"max_requests_bytes", "request_retention_ms", "max_data_bytes",
	"max_script_steps", "max_script_bytes"}

// newSettingFlags returns a new set of the flags of serve, which include the cluster settings.
func newSettingFlags() (*nodeconfig.Input, *pflag.FlagSet) {
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	return new(cli.App).NodeFlags(flags), flags
}

// settingsAsFlags returns the flags of serve with the given settings as their values.
func settingsAsFlags(all client.Settings) *pflag.FlagSet {
	f, flags := newSettingFlags()
	var s api.Settings
	for i, field := range s.All() {
		*field = all[settingNames[i]]
	}
	f.SetSettings(s)
	return flags
}

// settingChange parses and validates a setting's value in the same way as its flag of serve.
func settingChange(a *cli.App, name, value string) (client.Settings, error) {
	at := slices.Index(settingFlags(a), name)
	if at < 0 {
		return nil, cli.Usagef("unknown setting %q; the settings are %s", name,
			words.List(allSettings(a)))
	}
	f, flags := newSettingFlags()
	flag := flags.Lookup(name)
	cli.RelaxFlag(flag, false)
	if err := flag.Value.Set(value); err != nil {
		return nil, cli.Usagef("invalid %s %s: %s", name, words.Shell(value),
			cli.FormatValueError(flag, err))
	}
	if err := f.CheckBounds(); err != nil {
		return nil, cli.Usagef("%s", strings.TrimPrefix(err.Error(), "--"))
	}
	s := f.Settings()
	return client.Settings{settingNames[at]: *s.All()[at]}, nil
}
