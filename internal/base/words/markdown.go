package words

import (
	"strings"
	"unicode/utf8"
)

const markdownColumns = 100

// WrapMarkdown wraps one paragraph, or one list item that begins with "* ", at 100 columns, and
// ends it with a newline. A longer word or code span is not split.
func WrapMarkdown(text string) string {
	indent := ""
	if strings.HasPrefix(text, "* ") {
		indent = "  "
	}
	var b strings.Builder
	parts := splitAtBreaks(text)
	line := parts[0]
	for _, part := range parts[1:] {
		if line != "*" && utf8.RuneCountInString(line+" "+part) > markdownColumns {
			b.WriteString(line + "\n")
			line = indent + part
		} else {
			line += " " + part
		}
	}
	return b.String() + line + "\n"
}

// splitAtBreaks splits text at the spaces that a newline can replace without changing its meaning.
func splitAtBreaks(text string) []string {
	var parts []string
	for word := range strings.SplitSeq(text, " ") {
		last := len(parts) - 1
		if last >= 0 && (strings.Count(parts[last], "`")%2 == 1 || mayStartBlock(word)) {
			parts[last] += " " + word
		} else {
			parts = append(parts, word)
		}
	}
	return parts
}

// mayStartBlock reports whether word, at the start of a line, could begin a list, a heading, a
// quotation or HTML.
func mayStartBlock(word string) bool {
	afterNumber := strings.TrimLeft(word, "0123456789")
	return strings.Trim(word, "*+-=#") == "" || word[0] == '>' || word[0] == '<' ||
		afterNumber == "." || afterNumber == ")"
}
