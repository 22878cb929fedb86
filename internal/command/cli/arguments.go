package cli

import (
	"strings"

	"github.com/spf13/cobra"
)

// NoArgs rejects all positional arguments.
func NoArgs(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	f := Usagef("unexpected argument %q: this command takes no arguments", args[0])
	f.Text += didYouMean(commandsCalled(c, args[0])) // `queues work` suggests the command work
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

// NounArgs is like ExactArgs, for a command that users may mistake for a parent of subcommands, as
// in `job ack jobs 1`. With too many arguments, its error suggests the top-level command that was
// meant.
func NounArgs(names ...string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		err := ExactArgs(names...)(c, args)
		if f, failed := err.(*Failure); failed && len(args) > len(names) {
			f.Text += didYouMean(commandsCalled(c, args[0]))
		}
		return err
	}
}

// takesArguments reports whether c has positional arguments, rather than subcommands or nothing.
func takesArguments(c *cobra.Command) bool {
	return !c.HasSubCommands() && strings.Contains(c.Use, " ")
}

// Parent turns c into a parent command, which fails with a usage error unless it is given a
// subcommand.
func Parent(c *cobra.Command) *cobra.Command {
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return UnknownCommand(c, args)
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
