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

// RefuseEmpty marks flags for which an empty value on the command line is a usage error.
func RefuseEmpty(flags *pflag.FlagSet, names ...string) {
	nodeconfig.RefuseEmpty(flags, names...)
}

// EmptyVariableWarning returns the warning that an empty environment variable is ignored.
func EmptyVariableWarning(name string) string {
	return name + " is empty in the environment, and is ignored"
}

// IsEmptyVariable reports whether an environment variable is set but empty.
func IsEmptyVariable(name string) bool {
	value, set := os.LookupEnv(name)
	return set && value == ""
}

// warnOfDefaults warns of each flag that the user has set to 0 or "", if that value selects the
// flag's default (see ZeroMeansDefault). It prints nothing for serve, which logs its own warnings,
// or with --json, where standard error is reserved for the error object.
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

// WarnOfEmptyVariables warns if the environment variable for --endpoints or --timeout is set but
// empty, and is therefore ignored. It is meant for commands that call a cluster.
func (g *Globals) WarnOfEmptyVariables(c *cobra.Command) {
	for _, name := range []string{"endpoints", "timeout"} {
		if !g.JSON && !c.Root().PersistentFlags().Changed(name) && IsEmptyVariable(g.App.Env(name)) {
			c.PrintErrln("warning: " + EmptyVariableWarning(g.App.Env(name)))
		}
	}
}
