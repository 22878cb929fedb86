package command

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
)

func newVersionCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version (also --version)",
		Args:  cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			v := struct {
				Version  string   `json:"version"`
				Revision string   `json:"revision,omitempty"`
				Go       string   `json:"go"`
				Platform string   `json:"platform"`
				Engines  []string `json:"engines"`
			}{g.App.Version, revision(), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH,
				g.App.EngineChoices().Names()}
			if g.JSON {
				return cli.PrintJSON(c.OutOrStdout(), v)
			}
			built := v.Go + ", " + v.Platform
			if v.Revision != "" {
				built = v.Revision + ", " + built
			}
			fmt.Fprintf(c.OutOrStdout(), "%s %s (%s; engine %s)\n", g.App.Name, v.Version,
				built, g.App.EngineChoices())
			return nil
		},
	}
}

// impliedVersion replaces --version with the command version, if all other arguments are global
// flags. It is not a flag of the root command, because a service's operation may have a --version
// that takes a value.
func impliedVersion(root *cobra.Command, args []string) []string {
	found := -1
	for at := 0; at < len(args); {
		flag, n := cli.FlagAt(root.PersistentFlags(), args[at:])
		if args[at] == "--version" {
			found = at
		} else if flag == nil {
			return args
		}
		at += n
	}
	if found < 0 {
		return args
	}
	return slices.Concat([]string{"version"}, args[:found], args[found+1:])
}

// revision returns the commit that the binary was built from, or "" if it is unknown.
func revision() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			return s.Value
		}
	}
	return ""
}
