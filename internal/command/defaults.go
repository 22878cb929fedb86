package command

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

func emptyVariableWarning(name string) string {
	return name + " is empty in the environment, and is ignored"
}

// isEmptyVariable reports whether a variable is set, to the empty string.
func isEmptyVariable(name string) bool {
	value, set := os.LookupEnv(name)
	return set && value == ""
}

// defaultWarnings returns a warning for each setting of a node that was given without effect.
func (a *App) defaultWarnings(flags *pflag.FlagSet, from sources) (warnings []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if from[f.Name] != fromFlag && isEmptyVariable(a.env(f.Name)) {
			warnings = append(warnings, emptyVariableWarning(a.env(f.Name)))
		}
		warning := nodeconfig.ZeroWarning(f)
		switch {
		case warning == "" || from[f.Name] == fromDefault:
			return
		case from[f.Name] == fromEnvironment:
			warning = a.env(f.Name) + " in the environment: " + warning
		case from[f.Name] == fromFile:
			warning = flags.Lookup("config").Value.String() + ": " + warning
		}
		warnings = append(warnings, warning)
	})
	return warnings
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

// warnOfEmptyVariables prints a warning if a command that calls a cluster ignores a variable.
func (g *Globals) warnOfEmptyVariables(c *cobra.Command) {
	for _, name := range []string{"endpoints", "timeout"} {
		if !g.JSON && !c.Root().PersistentFlags().Changed(name) && isEmptyVariable(g.app.env(name)) {
			c.PrintErrln("warning: " + emptyVariableWarning(g.app.env(name)))
		}
	}
}
