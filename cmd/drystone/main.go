// Command drystone is a fault-tolerant, replicated store of stacks and keys over HTTP, which also
// serves job queues and locks. One binary contains the node (serve), a local cluster (dev), the
// client commands (push, pop, …) and the test tools.
//
// Raw values are printed to standard output, one per line. All other messages go to standard error.
// The exit status is 0 for success, 1 if the request was rejected or failed, 2 for a usage error, 3
// for an unknown outcome, and 4 for not found or empty. The commands inspect and check have their
// own exit statuses; see their help.
package main

import (
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/etcdraft"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/storeresp"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/raft"
)

// version is set by a release build: -ldflags "-X main.version=1.2.3".
var version = "dev"

// engines are the Raft implementations that --engine accepts.
var engines = cli.Engines{
	replica.Native,
	{
		Name: etcdraft.Name,
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	},
}

// synonyms has the words that other queues and Redis use for a command. By spelling alone, some of
// them resemble a command with another effect: enqueue and requeue, or unpause and pause.
var synonyms = map[string][]string{
	"push": {"enqueue", "lpush", "rpush --bottom"},
	"pop":  {"dequeue --bottom", "lpop", "rpop --bottom"}, "top": {"peek"}, "kv": {"key"},
	"work": {"consume"}, "requeue": {"retry"}, "resume": {"unpause"}, "limit": {"throttle"},
	"size": {"llen"}, "stack items": {"lrange"}, "kv put": {"set"}, "kv delete": {"del"},
}

// app is the built-in store.
var app = &cli.App{
	Name: "drystone", Version: version,
	Short: "A fault-tolerant, replicated store of stacks and keys",
	Long: `drystone is a fault-tolerant, replicated store of stacks and keys over HTTP,
which also serves job queues and locks. A failover loses no acknowledged write.
Use it with these commands, from Go or Python, or with any Redis client.`,
	Example: `  drystone push mails anna       # add a job to a queue
  drystone work mails -- cat     # run a command for each job
  drystone lock db -- ./migrate  # run a migration while holding a lock`,
	Everyday: []string{"kv", "lock", "pop", "push", "status"},
	Machine:  func(*slog.Logger) statemachine.Machine { return store.New() },
	API:      storeapi.Application,
	Routes:   storehttp.Routes,
	RESP:     storeresp.New,
	Queues:   &server.QueueListing{Query: storeapi.QueuesQuery, Decode: storeapi.DecodeQueues},
	Commands: commands,
	Try: [][2]string{
		{"push", "curl -d 10 URL/v1/stacks/jobs/push"}, {"pop", "drystone pop jobs"},
	},
	Shows: "/v1/stacks/STACK/items", Engines: engines, DescribeWrite: store.DescribeWrite,
	Pipelines: &cli.Pipelines{
		Steps: dispatch.PipelineSteps, Cut: dispatch.CutPipeline, Executed: dispatch.ExecutedSteps,
	},
}

func main() { os.Exit(command.Run(app, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }

// commands returns the store's own commands; package command adds the shared ones.
func commands(g *cli.Globals) (all []*cobra.Command) {
	group := func(id string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = id
			all = append(all, c)
		}
	}
	group("use", newPushCommand(g), newPopCommand(g), newTopCommand(g), newStackCommand(g),
		newKVCommand(g), newDecideCommand(g), newDecisionsCommand(g), newTxnCommand(g), newLockCommand(g))
	group("queue", newReserveCommand(g))
	group("queue", newLeaseCommands(g)...)
	group("queue", newQueuesCommand(g), newLeasesCommand(g), newDeadCommand(g), newRequeueCommand(g))
	group("queue", newPauseCommands(g)...)
	group("queue", newLimitCommand(g), newGroupsCommand(g))
	group("queue", newDelayedCommand(g), newJobCommand(g), newCancelCommand(g), newWorkCommand(g))
	for _, o := range native.Operations.All {
		if o.Command.Use != "" {
			all = append(all, command.NewOperationCommand(g, o.Description))
		}
	}
	group("change", newExportCommand(g), newImportCommand(g))
	group("look", newSimCommand(), newGeneralsCommand(),
		newTortureCommand(), newCheckCommand(), newBenchCommand(g))
	for _, c := range all {
		c.SuggestFor = synonyms[c.Name()]
		for _, sub := range c.Commands() {
			sub.SuggestFor = synonyms[c.Name()+" "+sub.Name()]
		}
		completeNames(g, c)
		if c.GroupID == "use" || c.GroupID == "queue" {
			addQuotedFlag(c)
		}
	}
	return all
}
