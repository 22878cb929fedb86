package auth

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/operation"
)

func TestTokensFileChanges(t *testing.T) {
	line := func(name string, role operation.Role, prefix string) string {
		return Grant{name, role, prefix}.Line(name)
	}
	a, b, c := line("a", operation.Writer, "a/"), line("b", operation.Reader, ""),
		line("c", operation.Reader, "c/")
	const second = time.Second
	type step struct {
		content string
		lasts   time.Duration
	}
	for name, test := range map[string]struct {
		steps []step
		want  []string // each set of tokens that comes into force after a and b
		warns warning.Kind
	}{
		"empty for 3.5 s":   {steps: []step{{"", 3500 * time.Millisecond}, {a + b, 9 * second}}},
		"line by line":      {steps: []step{{"", second}, {b, 2 * second}, {b + a, 9 * second}}},
		"cut within a line": {steps: []step{{"", second}, {a[:20], 9 * second}, {a + b, 9 * second}}},
		"cut before a prefix": {
			steps: []step{{strings.TrimSuffix(a, " a/\n"), 3 * second}, {a + b, 9 * second}}},
		"a new line, cut before its prefix": {
			steps: []step{{a + b + strings.TrimSuffix(c, " c/\n"), 3 * second}, {a + b + c, second}},
			want:  []string{a + b + c}},
		"added": {steps: []step{{a + b + c, second}}, want: []string{a + b + c}},
		"no final newline": {
			steps: []step{{a + b + c[:len(c)-1], 5 * second}}, want: []string{a + b + c}},
		"revoked": {steps: []step{{a, 4500 * time.Millisecond}}, want: []string{a}},
		"restricted": {steps: []step{{a + line("b", operation.Monitor, ""), 4500 * time.Millisecond}},
			want: []string{a + line("b", operation.Monitor, "")}},
		"revoked, and then edited": {
			steps: []step{{a, second}, {a + c, 2 * second}, {"#\n" + a + c, 1500 * time.Millisecond}},
			want:  []string{a + b + c, a + c}},
		"emptied": {[]step{{"", 5 * second}}, []string{""}, warning.NoTokens},
		"invalid": {[]step{{"broken", 9 * second}}, nil, warning.TokensFileInvalid},
	} {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "tokens")
			write := func(content string) {
				if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			board := warning.NewBoard(slog.New(slog.DiscardHandler))
			if _, err := LoadTokens(path, board, nil); err == nil {
				t.Fatal("a missing file was loaded")
			}
			write(a + b)
			var got, want []string
			f, err := LoadTokens(path, board, func(tokens Tokens) { got = append(got, tokens.Digest()) })
			if err != nil {
				t.Fatal(err)
			}
			done := make(chan struct{})
			go f.Run(done)
			time.Sleep(time.Millisecond) // so that no write coincides with a poll
			for _, s := range test.steps {
				write(s.content)
				time.Sleep(s.lasts)
			}
			close(done)
			synctest.Wait()
			for _, content := range test.want {
				tokens, _ := ParseTokens([]byte(content))
				want = append(want, tokens.Digest())
			}
			var warns warning.Kind
			for _, w := range board.Merge(nil) {
				warns += w.Kind
			}
			if !slices.Equal(got, want) || warns != test.warns {
				t.Errorf("%s: got %s and the warning %q, want %s", name, got, warns, want)
			}
		})
	}
}

func TestTokenThatLooksCommentedOut(t *testing.T) {
	line := Grant{Name: "shop", Role: operation.Writer}.Line("secret")
	for _, mark := range []string{";", "//"} {
		path := filepath.Join(t.TempDir(), "tokens")
		if err := os.WriteFile(path, []byte(mark+line), 0o600); err != nil {
			t.Fatal(err)
		}
		board := warning.NewBoard(slog.New(slog.DiscardHandler))
		f, err := LoadTokens(path, board, nil)
		if err != nil || f.Value()[HashOf("secret")].Name != mark+"shop" {
			t.Fatalf("the token after %s is not valid: %v", mark, err)
		}
		if w := board.Merge(nil); len(w) != 1 || w[0].Kind != warning.TokenLooksRevoked ||
			!strings.Contains(w[0].Message, mark+"shop") {
			t.Errorf("with %s, the warnings are %q", mark, w)
		}
		f.putInForce(Tokens{HashOf("secret"): {Name: "/shop;", Role: operation.Writer}})
		if w := board.Merge(nil); len(w) != 0 {
			t.Errorf("without %s, the warnings are %q", mark, w)
		}
	}
}
