package command

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Some flags take 0 or an empty string to mean their default. Such a value often comes from a
// variable that was not set, or from a user who means "none". Released programs accept it, so it is
// a warning and no error.

const zeroMark = "zero means default"

// ZeroMeansDefault marks flags for which 0 or an empty string stands for the default, so that a
// user who gives such a value is warned.
func ZeroMeansDefault(flags *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if err := flags.SetAnnotation(name, zeroMark, []string{"yes"}); err != nil {
			panic("drystone: " + err.Error())
		}
	}
}

// zeroWarning returns the warning for a flag that was given, or "" if its value is used.
func zeroWarning(f *pflag.Flag) string {
	value := strings.Trim(f.Value.String(), " ,")
	if f.Value.Type() != "string" && strings.TrimRight(value, "sB") == "0" {
		value = ""
	}
	if f.Annotations[zeroMark] == nil || value != "" {
		return ""
	}
	given, used := "empty", f.DefValue
	if f.Value.Type() != "string" {
		given = "0"
	}
	if _, described, ok := strings.Cut(f.Usage, "(default "); ok {
		used = strings.TrimSuffix(described, ")")
	}
	if used == "" {
		used = "none"
	}
	return fmt.Sprintf("--%s is %s, so its default is used: %s", f.Name, given, used)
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
		warning := zeroWarning(f)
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
		if warning := zeroWarning(f); warning != "" {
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
