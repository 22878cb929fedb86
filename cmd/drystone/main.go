// Command drystone is a replicated store of stacks, keys and decisions, one binary for all of it: a
// node (serve), a whole cluster on this machine (dev), the client commands (push, pop, …) and the
// tools.
//
// Values go to standard output alone, raw, one a line; everything else goes to standard error.
// Exit status: 0 applied or read, 1 refused or failed (nothing done, safe to repeat), 2 usage,
// 3 outcome unknown, 4 nothing there. inspect has its own: 0 clean, 5 corrupt, 6 torn tail; and
// check: 0 all holds, 1 something is broken, 3 not decided, 5 no whole history.
package main

import (
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/etcdraft"
	"github.com/drystone-store/drystone/internal/replica"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/web"
	"github.com/drystone-store/drystone/raft"
)

// version is set by a release build: -ldflags "-X main.version=1.2.3".
var version = "dev"

// engines are those that --engine chooses from.
var engines = command.Engines{
	replica.Native,
	{
		Name: etcdraft.Name,
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	},
}

// app is the built-in store.
var app = &command.App{
	Name: "drystone", Version: version,
	Short: "A fault-tolerant replicated store for stacks, keys and decisions",
	Long: `drystone is a fault-tolerant store for stacks, keys and write-once decisions.
It replicates data with Raft, so acknowledged writes survive the loss of any
minority of the nodes.`,
	Example: `  drystone push jobs "one" "two"
  drystone pop jobs
  drystone kv put color red`,
	Machine:  func(*slog.Logger) statemachine.Machine { return store.New() },
	Routes:   web.Store,
	Commands: commands,
	Try: [][2]string{
		{"push", "curl -d 10 URL/v1/stacks/jobs/push"}, {"pop", "drystone pop jobs"},
	},
	Shows: "/v1/stacks/STACK/items", Engines: engines,
}

func main() { os.Exit(app.Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }

// commands are those of the store, beside those that every application has.
func commands(g *command.Globals) (all []*cobra.Command) {
	group := func(id string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = id
			all = append(all, c)
		}
	}
	group("use", newPushCommand(g), newPopCommand(g), newTopCommand(g), newStackCommand(g),
		newKVCommand(g), newDecideCommand(g), newTxnCommand(g))
	group("use", newReserveCommand(g))
	group("use", newLeaseCommands(g)...)
	for _, o := range store.Operations.All {
		if o.Command.Use != "" {
			all = append(all, command.NewOperationCommand(g, o.Description))
		}
	}
	group("look", newSimCommand(), newGeneralsCommand(),
		newTortureCommand(), newCheckCommand(), newBenchCommand(g))
	for _, c := range all {
		completeNames(g, c)
	}
	return all
}
