package members

import (
	"strings"
	"testing"
)

func TestNameIsOneVisibleWord(t *testing.T) {
	valid := []string{"a", "1a", "-1", "10.0.0.1:7000", "zürich", "<b>", strings.Repeat("x", 255)}
	for _, name := range valid {
		if err := CheckName(name); err != nil {
			t.Errorf("%q %v", name, err)
		}
	}
	for _, name := range []string{
		"", "0", "007", "99999999999999999999999", "a b", "a\n", "\x1b[2J", "a\u202e", "a\u00a0", "\xff",
		strings.Repeat("x", 256),
	} {
		if CheckName(name) == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}
