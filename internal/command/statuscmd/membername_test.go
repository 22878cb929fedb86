package statuscmd

import (
	"strings"
	"testing"
	"unicode"
)

// An argument is a node ID or a name, never both, and an error never has a control character.
func FuzzNodeArgument(f *testing.F) {
	for _, seed := range []string{"", "0", "4", "paris", "a b", "\x1b[2J", "18446744073709551616"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		id, name, err := parseNode(text)
		if err != nil && strings.ContainsFunc(err.Error(), unicode.IsControl) {
			t.Fatalf("%q: %q", text, err)
		}
		if err == nil && ((id == 0) == (name == "") || name != "" && name != text) {
			t.Fatalf("%q is the ID %d and the name %q", text, id, name)
		}
	})
}
