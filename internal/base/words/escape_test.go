package words

import (
	"encoding/json"
	"os/exec"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"plain é 日本 👩\u200d💻\ta\n":   "plain é 日本 👩\u200d💻\ta\n",
		"\x1b[2J\r\x00\x7f":          `\u001b[2J\u000d\u0000\u007f`,
		"a\u009b\u202eb\u2066\u2028": `a\u009b\u202eb\u2066\u2028`,
		"\x9b\xffa\ufffd\xc3":        `\x9b\xffa` + "\ufffd" + `\xc3`,
	} {
		if got := Escape(text); got != want {
			t.Errorf("Escape(%q) = %q, want %q", text, got, want)
		}
	}
	const value = "\x1b\x7f\u009b\u202e\\"
	encoded, _ := json.Marshal(value)
	escaped, back := Escape(string(encoded)), ""
	err := json.Unmarshal([]byte(escaped), &back)
	if err != nil || back != value || !Printable(escaped) {
		t.Errorf("escaped JSON %s reads as %q, %v", escaped, back, err)
	}
}

var shellWords = map[string]string{
	"":             `''`,
	"a-b/c:1":      `a-b/c:1`,
	"a[1-3]{x,y}":  `'a[1-3]{x,y}'`,
	"it's $(x)":    `'it'\''s $(x)'`,
	"=ls":          `'=ls'`,
	`{"a":"\"b"}`:  `'{"a":"\"b"}'`,
	`a\`:           `'a'\\`,
	`\';x\\y`:      `\\\'';x'\\'\y'`,
	"a\x1b[2J\n":   `'a'$'\033''[2J'$'\012'`,
	"\\\u202e\xff": `\\$'\342\200\256\377'`,
}

func TestShell(t *testing.T) {
	for word, want := range shellWords {
		if got := Shell(word); got != want {
			t.Errorf("Shell(%q) = %s, want %s", word, got, want)
		}
	}
	if got := ShellPath("-rf"); got != "./-rf" {
		t.Errorf("ShellPath(-rf) = %s", got)
	}
}

func TestShellsReadWordsBack(t *testing.T) {
	slow.Long(t)
	for _, shell := range []string{"sh", "bash", "zsh", "fish"} {
		t.Run(shell, func(t *testing.T) {
			slow.Needs(t, shell)
			for word := range shellWords {
				if !Printable(word) && (shell == "sh" || shell == "fish") {
					continue
				}
				got, err := exec.Command(shell, "-c", "printf %s "+Shell(word)).Output()
				if err != nil || string(got) != word {
					t.Errorf("%s reads as %q, want %q; %v", Shell(word), got, word, err)
				}
			}
		})
	}
}
