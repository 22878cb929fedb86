package command

import (
	"cmp"
	"io"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/recoverycmd"
	"github.com/drystone-store/drystone/internal/command/servecmd"
	"github.com/drystone-store/drystone/internal/command/statuscmd"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// Run executes the command in args, which excludes the program's name, and returns the exit status.
func Run(a *cli.App, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	g := &cli.Globals{App: withDefaults(*a)}
	root := newRoot(g)
	flush := g.SetStreams(root, stdin, stdout, stderr)
	defer flush()
	cli.AddHelp(root)
	cli.AddCompletion(root)
	addOperations(g, root)
	if len(args) > 0 && args[0] == cli.CandidatesCommand {
		g.PrintCandidates(root, args[1:], root.OutOrStdout())
		return cli.ExitOK
	}
	args = impliedVersion(root, args)
	return g.Execute(root, reorderArguments(root, impliedServe(root, args)))
}

// newRoot returns the root command with the shared commands and those of App.Commands.
func newRoot(g *cli.Globals) *cobra.Command {
	a := g.App
	root := cli.NewRoot(g)
	root.AddGroup(
		&cobra.Group{ID: "run", Title: "Everyday commands:"},
		&cobra.Group{ID: "queue", Title: "Work with queues:"},
		&cobra.Group{ID: "use", Title: "Read and write data:"},
		&cobra.Group{ID: "change", Title: "Manage the cluster:"},
		&cobra.Group{ID: "look", Title: "Diagnose and test:"},
	)
	group := func(id string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	group("run", devCommand(g), servecmd.New(g))
	group("use", cli.NewRequestCommand(g))
	group("change", statuscmd.NewMember(g), statuscmd.NewLeader(g), settingsCommand(g))
	group("change", recoverycmd.NewBackup(g), recoverycmd.NewRestore(g))
	group("change", recoverycmd.NewRecover(g))
	status := statuscmd.NewStatus(g)
	servecmd.AddHealthCheck(g, status, func(args []string) *pflag.FlagSet {
		return parseServeArgs(a, args)
	})
	group("look", status, recoverycmd.NewInspect(g), newExplainCommand(g))
	group("change", certCommand(g), tokenCommand(g))
	root.AddCommand(newVersionCommand(g), newManualCommand(g))
	if a.Commands != nil {
		root.AddCommand(a.Commands(g)...)
	}
	for _, c := range root.Commands() {
		if slices.Contains(a.Everyday, c.Name()) {
			c.GroupID = "run"
		}
	}
	cli.RelaxFlags(root)
	renameInHelp(a, root)
	return root
}

// renameInHelp replaces "drystone" with the application's name in the help of c and its
// subcommands.
func renameInHelp(a *cli.App, c *cobra.Command) {
	c.Long, c.Example = a.Rebrand(c.Long), a.Rebrand(c.Example)
	c.LocalFlags().VisitAll(func(f *pflag.Flag) { f.Usage = a.Rebrand(f.Usage) })
	for _, sub := range c.Commands() {
		renameInHelp(a, sub)
	}
}

// withDefaults returns a copy of a with defaults for Version and Shows. It also adds examples of
// the first write operation and the first read operation to Example and Try.
func withDefaults(a cli.App) *cli.App {
	if a.Version == "" {
		a.Version = "dev"
		if info, ok := debug.ReadBuildInfo(); ok && strings.HasPrefix(info.Main.Version, "v") {
			a.Version = info.Main.Version
		}
	}
	server.CheckApplication(a.API)
	var write, read *operationCommand // the first operation of each kind
	for _, call := range a.API.Operations {
		o := describeCommand(*call)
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
