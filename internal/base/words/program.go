package words

import (
	"regexp"
	"slices"
	"strings"
)

// sharedCommand matches a drystone command that every application has. It also matches the
// description of another process, so that OfProgram can skip it.
var sharedCommand = regexp.MustCompile(`process \d+ \(.*|\bdrystone (dev|serve|request|member|leader|` +
	`settings|status|inspect|explain|completion|version|backup|restore|recover|cert|token)\b`)

// OfProgram replaces "drystone" with name in the commands that text mentions. It leaves the command
// line of another process unchanged. A built-in command that has the name of one of the program's
// operations becomes "name drystone.COMMAND".
func OfProgram(name, text string, operations ...string) string {
	return sharedCommand.ReplaceAllStringFunc(text, func(found string) string {
		command, ours := strings.CutPrefix(found, "drystone ")
		switch {
		case !ours:
			return found
		case slices.Contains(operations, command):
			return name + " drystone." + command
		}
		return name + " " + command
	})
}
