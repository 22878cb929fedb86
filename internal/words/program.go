package words

import (
	"regexp"
	"strings"
)

// ofAll matches commands that every application has, and what names another process.
var ofAll = regexp.MustCompile(`process \d+ \(.*|\bdrystone (dev|serve|request|member|leader|` +
	`settings|status|inspect|explain|completion|version)\b`)

// OfProgram puts the name of a program into the commands of a text, which has them as those of
// drystone. The command line of another process stays as it is.
func OfProgram(name, text string) string {
	return ofAll.ReplaceAllStringFunc(text, func(found string) string {
		if command, ours := strings.CutPrefix(found, "drystone "); ours {
			return name + " " + command
		}
		return found
	})
}
