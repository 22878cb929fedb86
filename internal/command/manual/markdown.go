package manual

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/words"
)

// minShared is the number of commands from which a flag that they all have is described only once.
const minShared = 3

// Markdown returns a reference of all visible commands below root and of their flags, as sections
// of one page. It leaves the long descriptions and the examples to the help and the man pages.
func Markdown(root *cobra.Command) string {
	commands := descendants(root)
	uses := map[option]int{}
	for _, c := range commands {
		for _, o := range options(c.LocalFlags()) {
			uses[o]++
		}
	}
	var b strings.Builder
	shared := map[string]bool{}
	for _, c := range commands {
		if c.Parent() == root {
			fmt.Fprintf(&b, "\n### %s\n", c.Name())
		}
		usage := strings.TrimSuffix(c.UseLine(), " [flags]")
		b.WriteString("\n" + words.WrapMarkdown("`"+usage+"`: "+escapeMarkdown(c.Short)+"."))
		var own, names []string
		for _, o := range options(c.LocalFlags()) {
			if uses[o] < minShared {
				own = append(own, o.item())
			} else {
				names, shared[o.item()] = append(names, "`--"+o.name+"`"), true
			}
		}
		if len(names) > 0 {
			b.WriteString(words.WrapMarkdown("Takes " + strings.Join(names, ", ") + "."))
		}
		if len(own) > 0 {
			b.WriteString("\n" + strings.Join(own, ""))
		}
	}
	var global strings.Builder
	for _, o := range options(root.PersistentFlags()) {
		global.WriteString(o.item())
	}
	return "## Global flags\n\n" + global.String() + "\n## Flags of several commands\n\n" +
		strings.Join(slices.Sorted(maps.Keys(shared)), "") + "\n## Commands\n" + b.String()
}

// descendants returns the visible commands below c, each before its own subcommands.
func descendants(c *cobra.Command) (all []*cobra.Command) {
	for _, sub := range subcommands(c) {
		all = append(append(all, sub), descendants(sub)...)
	}
	return all
}

// option is a visible flag as the help shows it.
type option struct{ name, synopsis, description string }

func options(flags *pflag.FlagSet) (all []option) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		// Only pflag's own formatting decides whether a default is shown. Its line for a flag has two
		// columns: the names with the type of the value, and the description.
		one := pflag.NewFlagSet("", pflag.ContinueOnError)
		one.AddFlag(f)
		synopsis, description, _ := strings.Cut(strings.TrimSpace(one.FlagUsages()), "  ")
		all = append(all, option{f.Name, synopsis, strings.Join(strings.Fields(description), " ")})
	})
	return all
}

// item returns the option as an item of a Markdown list.
func (o option) item() string {
	return words.WrapMarkdown("* `" + o.synopsis + "`: " + escapeMarkdown(o.description))
}

var escapeMarkdown = strings.NewReplacer(`\`, `\\`, "<", `\<`, "*", `\*`).Replace
