package command

import (
	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
)

// app has two commands of its own, which do nothing.
var app = &App{
	Name: "drystone", Version: "test", API: storeapi.Application, Routes: storehttp.Routes,
	Commands: func(*Globals) []*cobra.Command {
		push, pop := &cobra.Command{Use: "push"}, &cobra.Command{Use: "pop"}
		pop.Flags().Int("count", 1, "")
		return []*cobra.Command{push, pop}
	},
}
