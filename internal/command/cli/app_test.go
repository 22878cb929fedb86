package cli

import (
	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
)

var app = &App{
	Name: "drystone", Version: "test", API: storeapi.Application, Routes: storehttp.Routes,
}

// newRoot returns a root command with three subcommands that do nothing.
func newRoot(g *Globals) *cobra.Command {
	pop := &cobra.Command{Use: "pop"}
	pop.Flags().Int("count", 1, "")
	root := NewRoot(g)
	root.AddCommand(&cobra.Command{Use: "push"}, pop, &cobra.Command{Use: "status"})
	RelaxFlags(root)
	return root
}
