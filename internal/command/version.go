package command

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
)

func newVersionCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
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
