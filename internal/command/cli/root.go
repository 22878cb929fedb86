package cli

import (
	"errors"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/command/systemd"
)

// NewRoot returns a root command without subcommands. It parses the global flags into g.
func NewRoot(g *Globals) *cobra.Command {
	a := g.App
	root := &cobra.Command{
		Use:   a.Name,
		Short: a.Short,
		Long: strings.TrimSpace(a.Long + `

Values are printed to standard output, one per line. All other messages go to
standard error.

Exit status:
  0  success
  1  rejected or failed; read the message, because a retry may fail again
  2  usage error
  3  unknown outcome; the write may have been applied, or may be applied later
  4  not found, or empty`),
		Example: "  drystone dev                   # start a local cluster\n" +
			strings.TrimRight(a.Example, "\n"),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return UnknownCommand(c, args)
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
			if err := nodeconfig.CheckEmptyFlags(c.Flags()); err != nil {
				return err
			}
			g.warnOfDefaults(c)
			return g.check(c)
		},
	}
	root.SetFlagErrorFunc(flagError)
	p := root.PersistentFlags()
	p.Var(&addressList{all: &g.Endpoints}, "endpoints",
		"comma-separated nodes, each host:port or a URL (default the dev cluster)")
	p.BoolVar(&g.JSON, "json", false, "print results and errors as JSON")
	p.StringVar(&g.key, "key", "", "idempotency key, which makes a write safe to retry")
	p.DurationVar(&g.Timeout, "timeout", defaultTimeout, "time limit for a request, at most 1m")
	p.StringVar(&g.Token, "token", "", "bearer token to send with each request")
	g.TLS.register(p)
	p.SortFlags = false
	return root
}

// flagError converts an error of the flag parser to a usage error.
func flagError(c *cobra.Command, err error) error {
	// In `stack pop jobs --count 2`, the mistake is the command, and not its flag.
	if args := c.Flags().Args(); len(args) > 0 && !takesArguments(c) {
		if err := c.ValidateArgs(args); err != nil {
			return err
		}
	}
	var value *pflag.InvalidValueError
	if errors.As(err, &value) {
		return Usagef("invalid --%s %s: %s", value.GetFlag().Name, words.Shell(value.GetValue()),
			FormatValueError(value.GetFlag(), errors.Unwrap(err)))
	}
	return Usagef("%s", formatParserError(err.Error(), c))
}

// SetStreams gives root its standard streams. It escapes control characters on a terminal, and
// records write errors for Execute. Call flush once the command has ended.
func (g *Globals) SetStreams(
	root *cobra.Command, stdin io.Reader, stdout, stderr io.Writer,
) (flush func()) {
	stdout, flushOut := guardTerminal(stdout)
	stderr, flushErr := guardTerminal(stderr)
	g.out = &output{to: stdout}
	root.SetIn(stdin)
	root.SetOut(g.out)
	root.SetErr(stderr)
	return func() {
		flushErr()
		flushOut()
	}
}

// Execute runs the command in args, prints its error, and returns the exit status. Call SetStreams
// first.
func (g *Globals) Execute(root *cobra.Command, args []string) int {
	stderr := systemd.AtLevel(root.ErrOrStderr(), slog.LevelError)
	root.SetArgs(args)
	c, err := root.ExecuteC()
	return g.App.Report(g.checkOutput(g.out, err), c, stderr)
}
