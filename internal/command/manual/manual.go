// Package manual renders a tree of commands as the text of --help, as man pages and as a reference
// in Markdown. All three come from the same descriptions, and list the flags in the same groups.
//
// The package writes roff itself. Cobra's generator drops the groups of flags, and its converter
// does not escape hyphens and quotes, so an example could not be pasted from a page into a shell.
package manual

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// Pages returns a man page of section 1 for root and for each visible command below it. The keys
// are file names, such as drystone-member-add.1. The pages contain no date, so that builds are
// reproducible.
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

// page is roff source that uses the man macros.
type page struct{ strings.Builder }

func render(c *cobra.Command, version string) string {
	p, program := &page{}, c.Root().Name()
	fmt.Fprintf(p, ".TH %s 1 \"\" \"%s %s\"\n", strings.ToUpper(pageName(c)), program, version)
	p.WriteString(".nh\n.ad l\n") // a flag or path must not be hyphenated
	fmt.Fprintf(p, ".SH NAME\n%s \\- %s\n", escape(pageName(c)), escape(c.Short))

	arguments := strings.TrimPrefix(c.UseLine(), c.CommandPath())
	if c.HasAvailableSubCommands() {
		arguments = " COMMAND [flags]"
	}
	fmt.Fprintf(p, ".SH SYNOPSIS\n\\fB%s\\fR%s\n", escape(c.CommandPath()), escape(arguments))

	p.WriteString(".SH DESCRIPTION\n")
	if c.Long != "" {
		p.writeProse(c.Long)
	} else {
		p.writeProse(c.Short + ".")
	}
	if c.HasAvailableSubCommands() {
		p.WriteString(".SH COMMANDS\n")
		for _, sub := range subcommands(c) {
			fmt.Fprintf(p, ".TP\n.BR %s (1)\n%s\n", escape(pageName(sub)), escape(sub.Short))
		}
	}
	p.writeOptions("OPTIONS", localOptions(c))
	if global := globalOptions(c); len(global) > 0 {
		p.writeOptions("GLOBAL OPTIONS", []optionGroup{{options: global}})
	}
	if c.Example != "" {
		fmt.Fprintf(p, ".SH EXAMPLES\n.EX\n%s\n.EE\n", escape(strings.TrimRight(c.Example, "\n")))
	}
	if c.HasParent() {
		fmt.Fprintf(p, ".SH SEE ALSO\n.BR %s (1)\n", escape(pageName(c.Parent())))
	}
	return p.String()
}

// writeProse writes paragraphs. Indented lines are tables or commands, and keep their layout.
func (p *page) writeProse(text string) {
	for i, paragraph := range strings.Split(strings.Trim(text, "\n"), "\n\n") {
		if i > 0 {
			p.WriteString(".PP\n")
		}
		for line := range strings.SplitSeq(strings.Trim(paragraph, "\n"), "\n") {
			if strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t") {
				fmt.Fprintf(p, ".nf\n%s\n.fi\n", escape(line))
			} else {
				fmt.Fprintln(p, escape(line))
			}
		}
	}
}

// writeOptions writes a section that lists the flags, with a subsection for each group of flags
// that has a title. It writes nothing if groups is empty.
func (p *page) writeOptions(title string, groups []optionGroup) {
	if len(groups) == 0 {
		return
	}
	fmt.Fprintf(p, ".SH %s\n", title)
	for _, group := range groups {
		if group.title != "" {
			fmt.Fprintf(p, ".SS %s\n", escape(group.title))
		}
		for _, o := range group.options {
			fmt.Fprintf(p, ".TP\n\\fB%s\\fR\n%s\n", escape(o.synopsis), escape(o.description))
		}
	}
}

// escape returns text that roff prints literally, so that a reader can paste it into a shell.
func escape(text string) string {
	var b strings.Builder
	for i, r := range text {
		switch name, special := glyphs[r]; {
		case special:
			b.WriteString(name)
		case r == '.' && (i == 0 || text[i-1] == '\n'): // roff would read the line as a directive
			b.WriteString(`\&.`)
		case r > '~':
			fmt.Fprintf(&b, `\[u%04X]`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// glyphs maps ASCII characters to their roff escapes. Unescaped, roff would interpret these
// characters, or replace them with typographic ones.
var glyphs = map[rune]string{
	'\\': `\e`, '-': `\-`, '\'': `\(aq`, '`': `\(ga`, '"': `\(dq`, '^': `\(ha`, '~': `\(ti`,
}
