package cli

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
)

// Exit statuses of all commands.
const (
	ExitOK      = 0
	ExitFailed  = 1 // rejected or failed; a retry may fail in the same way
	ExitUsage   = 2
	ExitUnknown = 3 // the outcome is unknown
	ExitNothing = 4 // empty stack, missing name
	ExitCorrupt = 5 // inspect found corruption
	ExitTorn    = 6 // inspect found a torn tail
)

// Failure is an error for the user: a message, what to do next, and the exit status.
type Failure = failure.Error

// Errorf returns a Failure with exit status 1.
func Errorf(format string, args ...any) *Failure { return failure.New(format, args...) }

// Usagef returns a Failure with exit status 2: the command line, environment or file is invalid.
func Usagef(format string, args ...any) *Failure { return failure.Usage(format, args...) }

// Report prints err to stderr, and returns the exit status. An error that is not a Failure comes
// from the command-line parser, so it is a usage error.
func (a *App) Report(err error, c *cobra.Command, stderr io.Writer) int {
	if err == nil {
		return ExitOK
	}
	var f *Failure
	if !errors.As(err, &f) {
		f = Usagef("%s", formatParserError(err.Error(), c))
	}
	named := a.Rebrand
	if f.QuotesUser {
		named = func(text string) string { return text }
	}
	if f.JSON != "" {
		fmt.Fprintln(stderr, named(f.JSON))
		return f.Status
	}
	if f.Text != "" {
		fmt.Fprintf(stderr, "%s: %s\n", a.Name, a.Rebrand(f.Text))
	}
	if f.Next != "" {
		fmt.Fprintf(stderr, "  %s\n", strings.ReplaceAll(named(f.Next), "\n", "\n  "))
	}
	if f.Status == ExitUsage && f.Text != "" {
		fmt.Fprintf(stderr, "  Run `%s --help` for usage.\n", c.CommandPath())
	}
	return f.Status
}

// exclusiveFlags matches cobra's error for mutually exclusive flags, and captures their names.
var exclusiveFlags = regexp.MustCompile(`\[([^]]+)\] were all set$`)

// formatParserError shortens an error of the command-line parser to one line, and adds a suggestion
// where it has one.
func formatParserError(s string, c *cobra.Command) string {
	head, _, _ := strings.Cut(s, "\n")
	if name, ok := strings.CutPrefix(head, "unknown flag: --"); ok && len(name) > 2 {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if strings.HasPrefix(f.Name, name) || strings.HasPrefix(name, f.Name) {
				head += "; did you mean --" + f.Name + "?"
			}
		})
	}
	if strings.HasPrefix(head, "unknown shorthand flag: '") && strings.Contains(head, " in -") {
		use := strings.Fields(c.Use)
		if len(use) == 1 || use[1] != strings.ToUpper(use[1]) { // the command takes no arguments
			return head
		}
		return head + " (put -- before a value that starts with a dash: " + c.CommandPath() + " " +
			use[1] + " -- -1)"
	}
	if m := exclusiveFlags.FindStringSubmatch(head); m != nil {
		return words.List(strings.Fields("--"+strings.ReplaceAll(m[1], " ", " --"))) +
			" cannot be used together"
	}
	if strings.HasPrefix(head, "unknown command ") {
		head, _, _ = strings.Cut(head, ` for "`)
	}
	return head
}

// NotFound returns a Failure with exit status 4: the requested item is empty or does not exist.
func NotFound(text string) error { return &Failure{Status: ExitNothing, Text: text} }
