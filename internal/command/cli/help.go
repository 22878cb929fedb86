package cli

import (
	"io"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/drystone-store/drystone/internal/command/manual"
)

// defaultHelpWidth is the width of the help in a pipe or a file, or on a terminal without a size.
const defaultHelpWidth = 80

// AddHelp adds the help command, and wraps the help of all commands to the terminal's width.
func AddHelp(root *cobra.Command) {
	root.SetHelpFunc(func(c *cobra.Command, _ []string) {
		out := c.OutOrStdout()
		_, _ = io.WriteString(out, manual.Help(c, helpWidth(out))) // Execute reports a failed write
		warnOfUnknownCommand(c, c.Flags().Args())
	})
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.PostRun = func(_ *cobra.Command, args []string) {
		if c, rest, err := root.Find(args); err == nil {
			warnOfUnknownCommand(c, rest)
		}
	}
}

// WrapProse wraps paragraphs to the width that the help would have in w.
func WrapProse(w io.Writer, text string) string { return manual.WrapProse(text, helpWidth(w)) }

func helpWidth(w io.Writer) int {
	if f := Terminal(w); f != nil {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return defaultHelpWidth
}

// warnOfUnknownCommand prints a warning if help was requested for a subcommand that c does not
// have. For example, stack has no subcommand push, so `stack push --help` prints the help of stack,
// and the warning explains why.
func warnOfUnknownCommand(c *cobra.Command, args []string) {
	if c.HasSubCommands() && len(args) > 0 && c.ArgsLenAtDash() != 0 {
		c.PrintErrf("\nwarning: %s\n", UnknownCommand(c, args).Text)
	}
}
