// Package manual renders a tree of commands as the text of --help, as man pages and as a reference
// in Markdown. All three come from the same descriptions, and list the flags in the same groups.
package manual

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// Pages returns a man page of section 1 for root and for each visible command below it, in the
// Markdown that go-md2man converts to roff. The keys are file names, such as drystone-member-add.1.
// The pages contain no date, so that builds are reproducible.
func Pages(root *cobra.Command, version string) map[string]string {
	pages := map[string]string{}
	for _, c := range append(descendants(root), root) {
		pages[pageName(c)+".1"] = render(c, version)
	}
	return pages
}

func pageName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

func subcommands(c *cobra.Command) (visible []*cobra.Command) {
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			visible = append(visible, sub)
		}
	}
	return visible
}

// render returns the man page of c. The long description is not escaped, so it counts as Markdown.
func render(c *cobra.Command, version string) string {
	var b strings.Builder
	name := pageName(c)
	fmt.Fprintf(&b, "%% %s 1 \"\" \"%s %s\"\n\n", strings.ToUpper(name), c.Root().Name(), version)
	fmt.Fprintf(&b, "# NAME\n%s - %s\n\n", name, escapeMarkdown(c.Short))

	arguments := strings.TrimPrefix(c.UseLine(), c.CommandPath())
	if c.HasAvailableSubCommands() {
		arguments = " COMMAND [flags]"
	}
	fmt.Fprintf(&b, "# SYNOPSIS\n**%s**%s\n\n", c.CommandPath(), escapeMarkdown(arguments))
	// Markdown drops the indentation of a paragraph's first line, so join a table to the text above.
	description := strings.ReplaceAll(cmp.Or(c.Long, c.Short+"."), "\n\n  ", "\n  ")
	fmt.Fprintf(&b, "# DESCRIPTION\n%s\n\n", description)
	if c.HasAvailableSubCommands() {
		b.WriteString("# COMMANDS\n")
		for _, sub := range subcommands(c) {
			fmt.Fprintf(&b, "**%s**(1)\n: %s\n\n", pageName(sub), escapeMarkdown(sub.Short))
		}
	}
	writeOptions(&b, "OPTIONS", localOptions(c))
	if global := globalOptions(c); len(global) > 0 {
		writeOptions(&b, "GLOBAL OPTIONS", []optionGroup{{options: global}})
	}
	if c.Example != "" {
		fmt.Fprintf(&b, "# EXAMPLES\n```\n%s\n```\n\n", strings.TrimRight(c.Example, "\n"))
	}
	if c.HasParent() {
		fmt.Fprintf(&b, "# SEE ALSO\n**%s**(1)\n", pageName(c.Parent()))
	}
	return b.String()
}

// writeOptions writes a section that lists the flags, with a subsection for each group of flags
// that has a title. It writes nothing if groups is empty.
func writeOptions(b *strings.Builder, title string, groups []optionGroup) {
	if len(groups) == 0 {
		return
	}
	fmt.Fprintf(b, "# %s\n", title)
	for _, group := range groups {
		if group.title != "" {
			fmt.Fprintf(b, "### %s\n", group.title)
		}
		for _, o := range group.options {
			fmt.Fprintf(b, "`%s`\n: %s\n\n", o.synopsis, escapeMarkdown(o.description))
		}
	}
}
