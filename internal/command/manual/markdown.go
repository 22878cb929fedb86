package manual

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// minShared is the threshold for shared flags: if at least this many commands have an identical
// flag, the reference describes it only once, in a section of its own.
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
		fmt.Fprintf(&b, "\n`%s`: %s.\n", usage, escapeMarkdown(c.Short))
		var own strings.Builder
		var names []string
		for _, group := range localOptions(c) {
			var items []string
			for _, o := range group.options {
				if uses[o] < minShared {
					items = append(items, o.item())
				} else {
					names = append(names, "`--"+o.name+"`")
					shared[o.item()] = true
				}
			}
			if len(items) == 0 {
				continue
			}
			if group.title != "" {
				fmt.Fprintf(&own, "\n#### %s\n", group.title)
			}
			own.WriteString("\n" + strings.Join(items, ""))
		}
		if len(names) > 0 {
			fmt.Fprintf(&b, "Takes %s.\n", strings.Join(names, ", "))
		}
		b.WriteString(own.String())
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

// item returns the option as an item of a Markdown list.
func (o option) item() string {
	return "* `" + o.synopsis + "`: " + escapeMarkdown(o.description) + "\n"
}

var escapeMarkdown = strings.NewReplacer(`\`, `\\`, "<", `\<`, "*", `\*`).Replace
