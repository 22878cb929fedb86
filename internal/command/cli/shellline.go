package cli

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/words"
)

// shellLine is an unfinished command line of bash or zsh.
type shellLine struct {
	words []string // without quotes; the last one is at the cursor, and may be empty
	quote byte     // the quote character that is open at the cursor, or 0 if none is
}

var shellVariable = regexp.MustCompile(`^\$([A-Za-z_]\w*|\{[A-Za-z_]\w*\})`)

// splitLine splits a line into words and removes their quotes. It expands $NAME, and nothing else.
func splitLine(line string, getenv func(string) string) (l shellLine) {
	var word []byte
	begun := false
	for i := 0; i < len(line); i++ {
		c := line[i]
		variable := shellVariable.FindString(line[i:])
		switch {
		case l.quote == 0 && (c == ' ' || c == '\t' || c == '\n'):
			if begun {
				l.words = append(l.words, string(word))
			}
			word, begun = nil, false
			continue
		case l.quote != 0 && c == l.quote:
			l.quote = 0
		case l.quote == '\'':
			word = append(word, c)
		case l.quote == 0 && (c == '\'' || c == '"'):
			l.quote = c
		case c == '\\' && i+1 == len(line): // the user has not typed the escaped character yet
		case c == '\\' && line[i+1] == '\n':
			i++
			continue
		case c == '\\' && (l.quote == 0 || strings.IndexByte("$`\"\\", line[i+1]) >= 0):
			i++
			word = append(word, line[i])
		case variable != "":
			word = append(word, getenv(strings.Trim(variable, "${}"))...)
			i += len(variable) - 1
		default:
			word = append(word, c)
		}
		begun = true
	}
	l.words = append(l.words, string(word))
	return l
}

// complete returns the text that readline must append to the line to complete its last word to
// name. ok is false if that word is not a prefix of name.
func (l shellLine) complete(name string) (text string, ok bool) {
	rest, ok := strings.CutPrefix(name, l.words[len(l.words)-1])
	quote := string(l.quote)
	switch l.quote {
	case '\'':
		text = strings.ReplaceAll(rest, `'`, `'\''`)
	case '"':
		// The shell's history expansion treats an exclamation mark as special even within double quotes.
		text = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`", `!`, `"\!"`).Replace(rest)
	default:
		for _, r := range rest {
			if r < utf8.RuneSelf && !words.IsPlain("a"+string(r)) {
				text += `\`
			}
			text += string(r)
		}
		return text, ok
	}
	// Readline drops a quote character at the start of the text, and does not add the closing quote if
	// the text ends with a quote character. Double the quote in both cases.
	if strings.HasSuffix(text, quote) {
		text += quote
	}
	if strings.HasPrefix(text, quote) {
		text = quote + text
	}
	return text, ok
}
