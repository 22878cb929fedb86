package manual

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The annotations of a command that control how its flags are listed.
const (
	// groupsAnnotation holds one line for each group of flags: the title, a tab, and the names of the
	// flags.
	groupsAnnotation    = "manual.groups"
	noGlobalsAnnotation = "manual.no-globals"
)

// GroupFlags makes the help of c list the named flags under a title, in the given order, after the
// groups of earlier calls. It skips names that are not flags of c. Flags that are in no group are
// listed last.
func GroupFlags(c *cobra.Command, title string, names ...string) {
	line := title + "\t" + strings.Join(names, " ") + "\n"
	annotate(c, groupsAnnotation, c.Annotations[groupsAnnotation]+line)
}

// HideGlobalFlags omits the inherited flags from the help and the man page of c. The command still
// accepts them.
func HideGlobalFlags(c *cobra.Command) { annotate(c, noGlobalsAnnotation, "true") }

func annotate(c *cobra.Command, key, value string) {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[key] = value
}

// option is a visible flag as the help shows it.
type option struct{ name, synopsis, description string }

// optionGroup is a non-empty list of options that appear under one title. The title is empty if the
// command does not group its flags.
type optionGroup struct {
	title   string
	options []option
}

func options(flags *pflag.FlagSet) (all []option) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		// Let pflag format the flag, because only pflag decides whether to show a default. Its output has
		// two columns: the flag's names with the type of its value, and the description.
		one := pflag.NewFlagSet("", pflag.ContinueOnError)
		one.AddFlag(f)
		synopsis, description, _ := strings.Cut(strings.TrimSpace(one.FlagUsages()), "  ")
		synopsis = strings.TrimSuffix(synopsis, "[=true|false]") // a boolean flag needs no value
		all = append(all, option{f.Name, synopsis, strings.Join(strings.Fields(description), " ")})
	})
	return all
}

// localOptions returns the options that c itself declares, in the groups that GroupFlags has
// defined. The remaining options form a last group.
func localOptions(c *cobra.Command) (groups []optionGroup) {
	rest := options(c.LocalFlags())
	restTitle := ""
	for line := range strings.Lines(c.Annotations[groupsAnnotation]) {
		title, names, _ := strings.Cut(line, "\t")
		group := optionGroup{title: title}
		for name := range strings.FieldsSeq(names) {
			if i := slices.IndexFunc(rest, func(o option) bool { return o.name == name }); i >= 0 {
				group.options = append(group.options, rest[i])
				rest = slices.Delete(rest, i, i+1)
			}
		}
		groups = append(groups, group)
		restTitle = "Other flags"
	}
	groups = append(groups, optionGroup{restTitle, rest})
	return slices.DeleteFunc(groups, func(g optionGroup) bool { return len(g.options) == 0 })
}

// globalOptions returns the options that c inherits, unless it hides them.
func globalOptions(c *cobra.Command) []option {
	if c.Annotations[noGlobalsAnnotation] != "" {
		return nil
	}
	return options(c.InheritedFlags())
}
