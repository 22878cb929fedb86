package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/cli"
)

// impliedServe prepends "serve" to args if they contain a flag of the serve command, but name no
// command. It treats an argument that is neither a flag nor a flag's value as a mistyped command.
func impliedServe(root *cobra.Command, args []string) []string {
	if c, _, err := root.Find(args); err != nil || c != root {
		return args
	}
	serve, _, _ := root.Find([]string{"serve"})
	var implied, unknownFlag bool
	var stray []string
	for rest := args; len(rest) > 0; {
		flag, n := cli.FlagAt(serve.Flags(), rest)
		implied = implied || flag != nil && !flag.Hidden
		if flag == nil {
			flag, n = cli.FlagAt(root.PersistentFlags(), rest)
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
	// In "--join serve", the parser has taken "serve" for the flag's value. Move it to the front.
	case serve:
		at := slices.Index(args, "serve")
		return slices.Concat(args[at:at+1], args[:at], args[at+1:])
	}
	return args
}

// parseServeArgs parses args as a command line of serve, and returns its flags. It returns nil if
// args are invalid, or run another command.
func parseServeArgs(a *cli.App, args []string) *pflag.FlagSet {
	root := newRoot(&cli.Globals{App: a})
	c, rest, err := root.Find(reorderArguments(root, impliedServe(root, args)))
	if err != nil || c.Name() != "serve" || c.ParseFlags(rest) != nil {
		return nil
	}
	return c.LocalNonPersistentFlags()
}
