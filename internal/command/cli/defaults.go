package cli

import (
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/nodeconfig"
)

// ZeroMeansDefault marks flags for which 0 or an empty string stands for the default, so that a
// user who gives such a value is warned.
func ZeroMeansDefault(flags *pflag.FlagSet, names ...string) {
	nodeconfig.ZeroMeansDefault(flags, names...)
}

// EmptyVariableWarning returns the warning that an empty environment variable is ignored.
func EmptyVariableWarning(name string) string {
	return name + " is empty in the environment, and is ignored"
}

// IsEmptyVariable reports whether a variable is set, to the empty string.
func IsEmptyVariable(name string) bool {
	value, set := os.LookupEnv(name)
	return set && value == ""
}

// warnOfDefaults prints the warnings of a command other than serve, which logs its own. With --json
// standard error is for the error object alone.
func (g *Globals) warnOfDefaults(c *cobra.Command) {
	if g.JSON || c.Name() == "serve" {
		return
	}
	c.Flags().Visit(func(f *pflag.Flag) {
		if warning := nodeconfig.ZeroWarning(f); warning != "" {
			c.PrintErrln("warning: " + warning)
		}
	})
}

// WarnOfEmptyVariables prints a warning if a command that calls a cluster ignores a variable.
func (g *Globals) WarnOfEmptyVariables(c *cobra.Command) {
	for _, name := range []string{"endpoints", "timeout"} {
		if !g.JSON && !c.Root().PersistentFlags().Changed(name) && IsEmptyVariable(g.App.Env(name)) {
			c.PrintErrln("warning: " + EmptyVariableWarning(g.App.Env(name)))
		}
	}
}
