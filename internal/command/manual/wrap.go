package manual

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"
)

const (
	// minTextWidth is the minimum width of a table's second column. If less space is left, each text
	// is printed below its term, indented by stackedIndent.
	minTextWidth  = 36
	stackedIndent = 10
)

var (
	// tableRow matches an indented line with two columns. It captures everything before the second
	// column, and then the second column.
	tableRow = regexp.MustCompile(`^( +\S+  +)(\S.*)$`)
	// listMarker matches the start of an item of a list.
	listMarker = regexp.MustCompile(`^([-*]|\d+\.) `)
)

// row is a line of a table: an indented term, such as a flag, and the text that explains it.
type row struct{ term, text string }

// formatTable aligns the texts of the rows, and wraps them to width.
func formatTable(rows []row, width int) string {
	column := 0
	for _, r := range rows {
		column = max(column, Columns(r.term)+2)
	}
	var b strings.Builder
	for _, r := range rows {
		if width-column >= minTextWidth {
			b.WriteString(fill(r.term+spaces(column-Columns(r.term)), r.text, width))
		} else {
			b.WriteString(strings.TrimRight(r.term, " ") + "\n")
			b.WriteString(fill(spaces(stackedIndent), r.text, width))
		}
	}
	return b.String()
}

// WrapProse wraps a description to width. A paragraph that fits keeps its line breaks. An indented
// line with two columns is a table row, and wraps within its second column. Any other indented line
// is a command, and is not wrapped.
func WrapProse(text string, width int) string {
	var b strings.Builder
	isTooWide := func(line string) bool { return Columns(line) > width }
	for lines := strings.Split(strings.TrimRight(text, " \n"), "\n"); len(lines) > 0; {
		block := lines[:blockLength(lines)]
		lines = lines[len(block):]
		joined := strings.Join(block, "\n")
		cells := tableRow.FindStringSubmatch(joined)
		switch {
		case !slices.ContainsFunc(block, isTooWide):
			b.WriteString(joined + "\n")
		case cells != nil:
			b.WriteString(fill(cells[1], cells[2], width))
		case isProse(joined):
			marker := listMarker.FindString(joined)
			b.WriteString(fill(marker, joined[len(marker):], width))
		default:
			b.WriteString(joined + "\n")
		}
	}
	return b.String()
}

// blockLength returns the number of lines in the first block of lines. A block is wrapped as a
// unit: it is a paragraph, a list item, or a single line that is empty or indented.
func blockLength(lines []string) int {
	n := 1
	for isProse(lines[0]) && n < len(lines) && isProse(lines[n]) && !listMarker.MatchString(lines[n]) {
		n++
	}
	return n
}

func isProse(line string) bool { return line != "" && line[0] != ' ' && line[0] != '\t' }

// fill returns prefix followed by the words of text, wrapped to width columns. Lines after the
// first are indented by the width of prefix. A word that is too long gets a line of its own.
func fill(prefix, text string, width int) string {
	var b strings.Builder
	line := prefix
	for i, word := range strings.Fields(text) {
		switch {
		case i == 0:
			line += word
		case Columns(line)+1+Columns(word) <= width:
			line += " " + word
		default:
			b.WriteString(line + "\n")
			line = spaces(Columns(prefix)) + word
		}
	}
	return b.String() + strings.TrimRight(line, " ") + "\n"
}

// terminal does not follow the locale. In an East Asian locale, the library would count Cyrillic and
// Greek letters as wide, although most terminals draw them narrow.
var terminal = &runewidth.Condition{StrictEmojiNeutral: true}

// Columns returns the width of a text in terminal columns, of which a Chinese character takes two,
// and a combining accent none.
func Columns(text string) int { return terminal.StringWidth(text) }

func spaces(n int) string { return strings.Repeat(" ", n) }
