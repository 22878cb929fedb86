// Package command is the command line of an application: the program with which people run its
// nodes, look at its clusters and change them. App says what is the application's own.
//
// Values go to standard output alone, one a line; everything else goes to standard error.
package command

import (
	"cmp"
	"context"
	"log/slog"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/replica"
	"github.com/drystone-store/drystone/internal/server"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/web"
	"github.com/drystone-store/drystone/internal/words"
)

// App is what the command line must know of an application. All else is the same for every one.
// What is left out follows from the operations: the calls that Routes adds.
type App struct {
	Name    string // of the program, as people type it
	Version string // "": that of the module it was built from
	Short   string // what it is, in a line
	Long    string // what it does, for --help
	Example string // commands of its own, for --help: indented, a line each

	Machine func(*slog.Logger) statemachine.Machine
	Routes  func(*web.API) // as in web.Config; each operation of a service also becomes a command

	// Work runs beside each node, once it has loaded its data, until the context ends; nil: nothing
	// does. Its error ends the node.
	Work func(context.Context, *server.Server) error

	// Commands returns more commands. Their GroupID is run, use, change or look.
	Commands func(*Globals) []*cobra.Command

	// Try has what dev proposes to type, after a word for it. URL is replaced by that of a node.
	Try [][2]string
	// Shows is the path of a read that shows data, with names in capitals.
	Shows string

	Port    int     // for HTTP, of the first node; peers use the port below; 0: 12380
	Engines Engines // nil: replica.Native alone

	front *web.API // see manual
}

// withDefaults returns the application with what it leaves out.
func (a App) withDefaults() *App {
	if a.Version == "" {
		a.Version = "dev"
		if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") {
			a.Version = info.Main.Version
		}
	}
	var write, read *operationCommand // the first of each
	for _, call := range a.manual().Calls() {
		o := describeCommand(call)
		switch {
		case !o.Read:
			write = cmp.Or(write, o)
			continue
		case a.Shows == "" && o.inputIsOptional():
			a.Shows = "/v1/" + o.Name
		}
		read = cmp.Or(read, o)
	}
	if write != nil {
		a.Example += "  " + write.example(a.Name) + "\n"
		a.Try = append(a.Try, [2]string{write.Name, "curl -d " + words.Shell(string(write.in.Example())) +
			" URL/v1/" + write.Name})
	}
	if read != nil {
		a.Example += "  " + read.example(a.Name) + "\n"
		a.Try = append(a.Try, [2]string{read.Name, read.example(a.Name)})
	}
	return &a
}

// isService says whether the application was declared with package drystone.
func (a *App) isService() bool { return len(a.manual().Calls()) > 0 }

// env is the name of a setting in the environment.
func (a *App) env(setting string) string {
	return strings.ToUpper(strings.ReplaceAll(a.Name+"_"+setting, "-", "_"))
}

// dir is the directory of a dev cluster for which none is given.
func (a *App) dir() string { return a.devProgram().DefaultDir() }

func (a *App) port() int {
	if a.Port == 0 {
		return 12380
	}
	return a.Port
}

func (a *App) engines() Engines {
	if a.Engines == nil {
		return Engines{replica.Native}
	}
	return a.Engines
}

// showCommand shows what a single node has, also without a leader.
func (a *App) showCommand(address string) string {
	return "  curl 'http://" + address + a.Shows + "?consistency=stale'"
}

// named puts the program's name into the commands of a text.
func (a *App) named(text string) string { return words.OfProgram(a.Name, text) }
