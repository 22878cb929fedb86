package drystone

import (
	"context"
	"os"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Main runs the application as a complete program: it executes the command in os.Args, and exits
// the process. It does not return.
//
// For an application named "counter", `counter dev` runs a cluster on this machine, and `counter
// serve` runs one node of any cluster. Each operation is a subcommand: `counter add 5` calls it on
// a cluster and prints the result. `counter --help` lists the other commands, such as status and
// member.
//
// `counter dev` serves HTTP on port 12380. To run a second service on the same machine, choose
// other ports with --base-port and --port-step. The service's commands find these ports when they
// run in the same directory, or through COUNTER_ENDPOINTS. After `counter dev --detach`, each node
// writes its output to a file named log below counter-data, and keeps the previous one as log.1.
//
// If a program does not call Main, the linker leaves out the command line, unless the program has
// an App and calls methods by name through reflection, as text/template does. A counter built on
// [OpenLog] takes about 15.5 MB (go build -ldflags="-s -w", linux/amd64).
func (a *App[S]) Main() {
	app := application.Of(a)
	instance := app.NewInstance()
	program := cli.App{
		Name: app.Name, Long: app.Help, API: describe(instance), Machine: instance.NewMachine,
		EnableDevChecks: instance.CheckRefusals,
		Work: func(ctx context.Context, s *server.Server) error {
			n, err := newNode(s)
			if err != nil {
				return err
			}
			return a.runWorkers(ctx, n, instance)
		},
	}
	os.Exit(command.Run(&program, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
