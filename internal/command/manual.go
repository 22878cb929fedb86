package command

import (
	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/manual"
)

// newManualCommand returns the hidden command from which packages get their man pages.
func newManualCommand(g *Globals) *cobra.Command {
	return &cobra.Command{
		Use:    "__manual",
		Short:  "Print the man pages as a JSON object, by file name",
		Hidden: true,
		Args:   NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return PrintJSON(c.OutOrStdout(), manual.Pages(c.Root(), g.app.Version))
		},
	}
}
