package words

import (
	"strings"
	"testing"
)

func TestWrapMarkdown(t *testing.T) {
	long := strings.Repeat("é", 96)
	for _, c := range []struct{ name, text, want string }{
		{"empty", "", "\n"},
		{"full line", long + " abc d", long + " abc\nd\n"},
		{"list item", "* " + long + " ab", "* " + long + "\n  ab\n"},
		{"long word", "* " + long + long, "* " + long + long + "\n"},
		{"code span", long + " `a b`", long + "\n`a b`\n"},
		{"bullet", long + " abc + 1", long + "\nabc + 1\n"},
		{"number", long + " abc 1. Then", long + "\nabc 1. Then\n"},
	} {
		if got := WrapMarkdown(c.text); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
