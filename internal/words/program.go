package words

import (
	"regexp"
	"strings"
)

// sharedCommand matches a drystone command that every application has. It also matches the
// description of another process, so that OfProgram can skip it.
var sharedCommand = regexp.MustCompile(`process \d+ \(.*|\bdrystone (dev|serve|request|member|leader|` +
	`settings|status|inspect|explain|completion|version)\b`)

// OfProgram replaces "drystone" with name in the commands that text mentions. It leaves the command
// line of another process unchanged.
func OfProgram(name, text string) string {
	return sharedCommand.ReplaceAllStringFunc(text, func(found string) string {
		if command, ours := strings.CutPrefix(found, "drystone "); ours {
			return name + " " + command
		}
		return found
	})
}
