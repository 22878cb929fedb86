package command

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/manual"
)

// newManualCommand returns the hidden command __manual. It generates the man pages for the release
// packages, and the manual's reference of commands.
func newManualCommand(g *cli.Globals) *cobra.Command {
	var markdown bool
	c := &cobra.Command{
		Use:    "__manual",
		Short:  "Print the man pages as a JSON object, by file name",
		Hidden: true,
		Args:   cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if markdown {
				_, err := io.WriteString(c.OutOrStdout(), manual.Markdown(c.Root()))
				return err
			}
			return cli.PrintJSON(c.OutOrStdout(), manual.Pages(c.Root(), g.App.Version))
		},
	}
	c.Flags().BoolVar(&markdown, "markdown", false, "print a reference in Markdown instead")
	return c
}
