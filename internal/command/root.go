package command

import (
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/dev"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/command/systemd"
)

// Globals holds the global flags, and the state of the running command.
type Globals struct {
	JSON    bool // --json
	Timeout time.Duration
	Token   string

	app       *App
	out       *output
	endpoints []string
	tls       clientTLS
	tlsConfig *tls.Config // see Credentials
	key       string
	cmdline   commandLine
	keyed     bool   // the command is a write with an idempotency key
	stdin     bool   // a value was read from standard input
	applied   bool   // the write was applied, so a later failure loses only its reply
	noContact bool   // no node responded to the command
	queriedID string // the ID given to the request command; otherwise ""

	completion *completion // nil unless a shell asks for candidates
}

const defaultTimeout = 10 * time.Second

// Run executes the command in args, which excludes the program's name, and returns the exit status.
func (a *App) Run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	a = a.withDefaults()
	g := &Globals{app: a}
	root := newRoot(g)
	stdout, flushOut := guardTerminal(stdout)
	defer flushOut()
	stderr, flushErr := guardTerminal(stderr)
	defer flushErr()
	out := &output{to: stdout}
	g.out = out
	root.SetIn(stdin)
	root.SetOut(out)
	root.SetErr(stderr)
	addCompletion(root)
	g.addOperations(root)
	if len(args) > 0 && args[0] == candidatesCommand {
		g.printCandidates(root, args[1:], out)
		return ExitOK
	}
	root.SetArgs(reorderArguments(root, impliedServe(root, args)))
	c, err := root.ExecuteC()
	return a.report(g.checkOutput(out, err), c, systemd.AtLevel(stderr, slog.LevelError))
}

// impliedServe prepends "serve" to args if they have a flag of serve but no command. An argument
// that is not a flag's value is treated as a mistyped command.
func impliedServe(root *cobra.Command, args []string) []string {
	if c, _, err := root.Find(args); err != nil || c != root {
		return args
	}
	serve, _, _ := root.Find([]string{"serve"})
	implied, unknownFlag, stray := false, false, []string(nil)
	for rest := args; len(rest) > 0; {
		flag, n := flagAt(serve.Flags(), rest)
		implied = implied || flag != nil && !flag.Hidden
		if flag == nil {
			flag, n = flagAt(root.PersistentFlags(), rest)
		}
		switch {
		case flag != nil:
		case strings.HasPrefix(rest[0], "-"):
			unknownFlag = true // the next word may be its value
		case !unknownFlag:
			stray = append(stray, rest[0])
		}
		rest = rest[n:]
	}
	if !implied {
		return args
	}
	if len(stray) == 0 {
		return append([]string{"serve"}, args...)
	}
	switch c, _, _ := root.Find(stray[:1]); c {
	case root:
		return stray[:1]
	case serve: // as in --join serve, where the parser took serve for the flag's value
		at := slices.Index(args, "serve")
		return slices.Concat(args[at:at+1], args[:at], args[at+1:])
	}
	return args
}

func newRoot(g *Globals) *cobra.Command {
	a := g.app
	root := &cobra.Command{
		Use:   a.Name,
		Short: a.Short,
		Long: strings.TrimSpace(a.Long + `

Values are printed to standard output, one per line. All other messages go to
standard error.

Exit status:
  0  success
  1  rejected or failed; the request was not applied and is safe to retry
  2  usage error
  3  unknown outcome; the write may have been applied, or may be applied later
  4  not found, or empty`),
		Example: "  drystone dev                   # start a local cluster\n" +
			strings.TrimRight(a.Example, "\n"),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return unknownCommand(c, args[0])
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			c.SetOut(c.ErrOrStderr())
			if err := c.Help(); err != nil {
				return err
			}
			return &Failure{Status: ExitUsage, Text: "no command given"}
		},
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			g.warnOfDefaults(c)
			return g.check(c)
		},
	}
	root.SetFlagErrorFunc(flagError)
	p := root.PersistentFlags()
	p.Var(&addressList{all: &g.endpoints}, "endpoints",
		"comma-separated nodes, each host:port or a URL (default the dev cluster)")
	p.BoolVar(&g.JSON, "json", false, "print results and errors as JSON")
	p.StringVar(&g.key, "key", "", "idempotency key, which makes a write safe to retry")
	p.DurationVar(&g.Timeout, "timeout", defaultTimeout, "time limit for a request, at most 1m")
	p.StringVar(&g.Token, "token", "", "bearer token to send with each request")
	g.tls.register(p)
	p.SortFlags = false

	root.AddGroup(
		&cobra.Group{ID: "run", Title: "Everyday commands:"},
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
	group("run", newDevCommand(g), newServeCommand(g))
	group("use", newRequestCommand(g))
	group("change", newMemberCommand(g), newLeaderCommand(g), newSettingsCommand(g))
	group("change", newBackupCommand(g), newRestoreCommand(g))
	group("change", newRecoverCommand(g))
	group("look", newStatusCommand(g), newInspectCommand(g), newExplainCommand(g))
	group("change", newCertCommand(g), newTokenCommand(g))
	root.AddCommand(newVersionCommand(g), newManualCommand(g))
	if a.Commands != nil {
		root.AddCommand(a.Commands(g)...)
	}
	for _, c := range root.Commands() {
		if slices.Contains(a.Everyday, c.Name()) {
			c.GroupID = "run"
		}
	}
	relaxFlags(root)
	a.renameInHelp(root)
	return root
}

// renameInHelp replaces "drystone" with the application's name in the help of c and its
// subcommands.
func (a *App) renameInHelp(c *cobra.Command) {
	c.Long, c.Example = a.named(c.Long), a.named(c.Example)
	c.LocalFlags().VisitAll(func(f *pflag.Flag) { f.Usage = a.named(f.Usage) })
	for _, sub := range c.Commands() {
		a.renameInHelp(sub)
	}
}

// check fills in unset global flags from the environment, and validates them.
func (g *Globals) check(c *cobra.Command) error {
	given := func(name string) bool { return c.Root().PersistentFlags().Lookup(name).Changed }
	g.cmdline = commandLineOf(c, os.Args)
	if given("endpoints") && len(g.endpoints) == 0 {
		return Usagef("--endpoints is empty: give host:port, or omit the flag")
	}
	if v := os.Getenv(g.app.env("endpoints")); v != "" && !given("endpoints") {
		g.endpoints = nodeconfig.SplitAddresses(v)
	}
	if v := os.Getenv(g.app.env("token")); v != "" && !given("token") {
		g.Token = v
	}
	var err error
	if g.Token, err = cleanToken(g.Token); err != nil {
		return err
	}
	if v := os.Getenv(g.app.env("timeout")); v != "" && !given("timeout") {
		d, ok := jsonvalue.ParseDuration(v)
		if !ok {
			return Usagef("invalid %s=%q in the environment: must be a duration, such as 10s",
				g.app.env("timeout"), v)
		}
		g.Timeout = d
	}
	if g.Timeout < time.Millisecond || g.Timeout > time.Minute {
		return Usagef("invalid --timeout %v: must be between 1ms and 1m", g.Timeout)
	}
	if _, ok := client.ParseKey(g.key); given("key") && !ok {
		return Usagef("invalid --key %q: must be 1 to 128 printable ASCII characters without spaces, "+
			"optionally in double quotes", g.key)
	}
	if err := g.tls.fill(g.app, given); err != nil {
		return err
	}
	for i, e := range g.endpoints {
		if g.endpoints[i], err = nodeconfig.NodeURL(g.tls.withScheme(e)); err != nil {
			return Usagef("invalid --endpoints %v", err)
		}
	}
	return nil
}

// Servers returns the URLs of the nodes to contact: the user's endpoints, else the dev cluster of
// the current directory, else the default ports of a dev cluster.
func (g *Globals) Servers() []string {
	if len(g.endpoints) > 0 {
		return g.endpoints
	}
	urls := g.app.devProgram().Endpoints()
	if g.tls.enabled() {
		for i, url := range urls {
			urls[i] = g.tls.withScheme(strings.TrimPrefix(url, "http://"))
		}
	}
	return urls
}

// noDevClusterNotice returns a notice if the user gave no endpoints and no dev cluster is running
// in the current directory, and otherwise "". The command still tries the default ports, where
// another directory's cluster may be listening.
func (g *Globals) noDevClusterNotice() string {
	if len(g.endpoints) > 0 || g.tls.enabled() { // a dev cluster has no TLS
		return ""
	}
	switch r, err := dev.ReadLayout(g.app.dir()); {
	case err != nil || r != nil && r.PID != 0:
		return ""
	case r != nil:
		return "the dev cluster in this directory is down"
	}
	return "no dev cluster is running in this directory"
}

// addDevClusterHint adds noDevClusterNotice to the failure if no node was reachable, or if another
// application responded.
func (g *Globals) addDevClusterHint(e *client.Error, f *Failure) {
	words := g.noDevClusterNotice()
	if words == "" || e.Code != client.CodeUnreachable && e.Code != "not_found" {
		return
	}
	f.Text = words + "; " + f.Text
	e.Detail = strings.ToUpper(words[:1]) + words[1:] + ". " + e.Detail
	f.Next = "Start a local cluster with `drystone dev`, or connect to another with --endpoints."
}

// flagError converts an error of the flag parser to a usage error.
func flagError(c *cobra.Command, err error) error {
	var value *pflag.InvalidValueError
	if errors.As(err, &value) {
		return Usagef("invalid --%s %s: %s", value.GetFlag().Name, words.Shell(value.GetValue()),
			formatValueError(value.GetFlag(), errors.Unwrap(err)))
	}
	return Usagef("%s", formatParserError(err.Error(), c))
}

func unknownCommand(c *cobra.Command, name string) error {
	f := Usagef("unknown command %q", name)
	c.SuggestionsMinimumDistance = 2 // the maximum edit distance
	var near []string
	for _, parent := range c.Commands() { // "get" is more likely "kv get" than a typo
		if sub, _, _ := parent.Find([]string{name}); sub != nil && sub != parent {
			near = append(near, parent.Name()+" "+sub.Name())
		}
	}
	if near == nil {
		near = c.SuggestionsFor(name)
	}
	if len(near) > 0 {
		f.Text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return f
}

// NoArgs rejects all positional arguments.
func NoArgs(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	f := Usagef("unexpected argument %q: this command takes no arguments", args[0])
	if c.Flags().Lookup("prefix") != nil {
		f.Next = "To select names by prefix, use --prefix."
	}
	return f
}

// ExactArgs returns a validator that requires one positional argument for each name.
func ExactArgs(names ...string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < len(names) {
			return Usagef("missing %s", strings.Join(names[len(args):], " and "))
		}
		if len(args) > len(names) {
			return Usagef("unexpected argument %q: this command takes only %s", args[len(names)],
				strings.Join(names, " "))
		}
		return nil
	}
}

// Parent turns c into a parent command, which fails with a usage error unless it is given a
// subcommand.
func Parent(c *cobra.Command) *cobra.Command {
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return unknownCommand(c, args[0])
		}
		return nil
	}
	c.RunE = func(c *cobra.Command, _ []string) error {
		var names []string
		for _, sub := range c.Commands() {
			names = append(names, sub.Name())
		}
		return Usagef("%s requires a subcommand: %s", c.Name(), strings.Join(names, ", "))
	}
	return c
}
