package servecmd

import (
	"strings"
	"testing"
)

// Only the structure of a document counts, and no string or comment can hide that.
func TestKeyCount(t *testing.T) {
	marks := strings.Repeat(".[{=", maxConfigKeys)
	excesses := []string{
		strings.Repeat("a.", maxConfigKeys) + "a = 1", "a = " + strings.Repeat("[", maxConfigKeys),
		"a = " + strings.Repeat("{a=", maxConfigKeys), "[" + strings.Repeat(`"a".`, maxConfigKeys),
	}
	for _, line := range []string{
		`# it's """ MARKS`, `a = "MARKS\"#MARKS\\"`, `a = 'MARKS\'`, `a = ["", '', "'", '"']`,
		"a = \"\"\"\n\\\"\"\"MARKS\n\"\"\"\"", "a = '''\n'MARKS\n''''",
	} {
		text := strings.ReplaceAll(line, "MARKS", marks) + "\n"
		if err := checkKeyCount(text); err != nil {
			t.Errorf("%s: %v", line, err)
		}
		for _, excess := range excesses {
			if checkKeyCount(text+excess) == nil {
				t.Errorf("%s hides %.20s", line, excess)
			}
		}
	}
}
