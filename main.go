package drystone

import (
	"context"
	"log/slog"
	"os"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/server"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Main is the program of the application. It reads the command line, and ends the process.
//
// `counter dev` runs a cluster on this machine, and `counter serve` one node of any cluster. Each
// operation is a command: `counter add 5` sends it to a cluster, and prints the answer. `counter
// --help` lists the others, such as status and member.
func (a *App[S]) Main() {
	a.mustSave()
	panicked := newReports()
	program := command.App{
		Name: a.name, Long: a.help, Routes: a.routes(panicked),
		Machine: func(log *slog.Logger) statemachine.Machine {
			m := a.machine()
			m.log, m.reports = log, panicked
			return m
		},
		Work: func(ctx context.Context, s *server.Server) error {
			n, err := nodeOf(s)
			if err != nil {
				return err
			}
			return a.work(ctx, n, panicked)
		},
	}
	os.Exit(program.Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
