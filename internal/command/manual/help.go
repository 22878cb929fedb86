package manual

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// Help returns the text of --help for c, wrapped to a width in columns. It never breaks a word or
// a command line, so that a reader can copy them.
func Help(c *cobra.Command, width int) string {
	usage := "Usage:\n  " + c.UseLine() + "\n"
	if c.HasAvailableSubCommands() {
		usage += "  " + c.CommandPath() + " [command]\n"
	}
	sections := []string{WrapProse(cmp.Or(c.Long, c.Short), width), usage}
	if len(c.Aliases) > 0 {
		sections = append(sections, "Aliases:\n  "+c.NameAndAliases()+"\n")
	}
	if c.HasExample() {
		sections = append(sections, "Examples:\n"+strings.TrimRight(c.Example, "\n")+"\n")
	}
	addTable := func(title string, rows []row) {
		if len(rows) > 0 {
			sections = append(sections, title+"\n"+formatTable(rows, width))
		}
	}
	ungrouped := "Available Commands:"
	for _, group := range c.Groups() {
		addTable(group.Title, commandRows(c, group.ID))
		ungrouped = "Other commands:"
	}
	addTable(ungrouped, commandRows(c, ""))
	for _, group := range localOptions(c) {
		addTable(cmp.Or(group.title, "Flags")+":", optionRows(group.options))
	}
	addTable("Global Flags:", optionRows(globalOptions(c)))
	if c.HasAvailableSubCommands() {
		hint := `Use "` + c.CommandPath() + ` [command] --help" for more information about a command.`
		sections = append(sections, WrapProse(hint, width))
	}
	return strings.Join(sections, "\n")
}

// commandRows returns a table row for each visible subcommand of c in the cobra group groupID. The
// names are padded, so that the tables of all groups line up.
func commandRows(c *cobra.Command, groupID string) (rows []row) {
	for _, sub := range c.Commands() {
		if sub.GroupID == groupID && (sub.IsAvailableCommand() || sub.Name() == "help") {
			rows = append(rows, row{fmt.Sprintf("  %-*s", sub.NamePadding()-1, sub.Name()), sub.Short})
		}
	}
	return rows
}

func optionRows(options []option) (rows []row) {
	for _, o := range options {
		indent := "  "
		if strings.HasPrefix(o.synopsis, "--") {
			indent += "    " // leave space for a shorthand, such as "-h, "
		}
		rows = append(rows, row{indent + o.synopsis, o.description})
	}
	return rows
}
