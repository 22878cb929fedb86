package cli

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// App describes an application to the command line. Examples and hints that are omitted are derived
// from its operations.
type App struct {
	Name    string // the name of the executable
	Version string // default: the version of the main module
	Short   string // one-line description
	Long    string // description for --help
	Example string // example commands for --help, indented, one per line

	Machine func(*slog.Logger) statemachine.Machine
	// EnableDevChecks, if not nil, is called before Machine in a node of a dev cluster.
	EnableDevChecks func()
	// API describes the application to the gateway. Each of its Operations also becomes a command.
	API    gateway.Application
	Routes server.Routes
	// RESP returns the server of the Redis protocol. If it is nil, a node has no such port.
	RESP func(server.Port) server.Protocol
	// Queues lists the queues for --queue-metrics. Only the store has it.
	Queues *server.QueueListing

	// Work, if not nil, runs in each node from the time the node has loaded its data until the context
	// is cancelled. If it returns an error, the node exits.
	Work func(context.Context, *server.Server) error

	// Commands returns the application's own commands. Each GroupID is run, queue, use, change or
	// look.
	Commands func(*Globals) []*cobra.Command
	// Everyday names the commands that the help lists first, beside dev and serve.
	Everyday []string

	// DescribeWrite returns the operation of an encoded command and the names that it changes, for
	// inspect --writes. Only the store has it.
	DescribeWrite func(command []byte) (operation string, names []string)
	// Pipelines lets inspect --writes and --before treat each step as a write. Only the store has it.
	Pipelines *Pipelines

	// Try lists the commands that the dev banner suggests, as pairs of label and command line. The
	// word URL is replaced by a node's URL.
	Try [][2]string
	// Shows is the HTTP path of a read that displays the data, with placeholders in capitals. Recovery
	// advice includes it.
	Shows string

	Port    int     // HTTP port of node 1, default 12380; its peer port is one lower
	Engines Engines // default: only replica.Native
}

// Engines are the consensus engines that --engine chooses from; the first is the default.
type Engines = nodeconfig.Engines

// IsService reports whether the application was declared with package drystone.
func (a *App) IsService() bool { return a.API.IsService() }

// Env returns the name of the environment variable for a flag, such as DRYSTONE_LOG_LEVEL.
func (a *App) Env(setting string) string {
	return strings.ToUpper(strings.ReplaceAll(a.Name+"_"+setting, "-", "_"))
}

func (a *App) port() int {
	if a.Port == 0 {
		return 12380
	}
	return a.Port
}

// EngineChoices returns Engines, or the native engine if there are none.
func (a *App) EngineChoices() Engines {
	return a.Engines.OrNative()
}

// NodeFlags returns the settings of a node, with their flags declared in fs.
func (a *App) NodeFlags(fs *pflag.FlagSet) *nodeconfig.Input {
	in := &nodeconfig.Input{Program: nodeconfig.Program{
		Name: a.Name, Version: a.Version, API: a.API, Engines: a.Engines, DefaultPort: a.port(),
		HasRESP: a.RESP != nil, Queues: a.Queues,
	}}
	in.Register(fs)
	return in
}

// Rebrand replaces "drystone" with the application's name in the commands that text mentions.
func (a *App) Rebrand(text string) string {
	return words.OfProgram(a.Name, text, a.API.OperationNames()...)
}

// StopTimeout is how long a graceful stop waits for the requests in progress.
const StopTimeout = 10 * time.Second

// DevDir returns the directory of the dev cluster if --dir is not given. That is NAME-data, such as
// drystone-data. In a container it is ContainerDevDir, unless NAME-data exists because the user has
// mounted it.
func (a *App) DevDir() string {
	usual := a.Name + "-data"
	if _, err := os.Stat(usual); err != nil && a.ContainerDevDir() != "" {
		return a.ContainerDevDir()
	}
	return usual
}

// DevBasePort returns the default peer port of node 1 of a dev cluster.
func (a *App) DevBasePort() int { return a.port() - 1 }

// DevEndpoints returns the HTTP URLs of the dev cluster in DevDir, or those of a new one.
func (a *App) DevEndpoints() []string { return devlayout.Endpoints(a.DevDir(), a.DevBasePort()) }

// Pipelines takes apart the commands that hold several independent steps.
type Pipelines struct {
	Steps    func(command []byte) [][]byte          // nil for another command
	Cut      func(command []byte, steps int) []byte // keeps the first steps
	Executed func(reply []byte) int                 // how many steps ran; the node resends the others
}

// DescribeSettings rewrites the usage of settings that have another meaning for a service.
func (a *App) DescribeSettings(flags *pflag.FlagSet) {
	if a.IsService() {
		flags.Lookup("max-value-bytes").Usage = "cluster setting: limits an operation's input to 6 " +
			"times this size plus 64 KiB"
	}
}

// HoldUpgrades names a setting that only services have. Unlike the other settings it is stored in
// the service's state, so it is written through its own route and read from the status.
const HoldUpgrades = "hold-upgrades"
