package auth

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func TestAddTokenKeepsTheFileValid(t *testing.T) {
	bare := strings.TrimSpace(reader.Line("secret"))
	for name, content := range map[string]string{
		"no final newline": bare,
		"final comment":    bare + "\n# comment",
		"UTF-16":           "\xff\xfe" + strings.Join(strings.Split(bare, ""), "\x00") + "\x00",
	} {
		path := filepath.Join(t.TempDir(), "tokens")
		os.WriteFile(path, []byte(content), 0o600)
		var adding sync.WaitGroup
		for i := range 8 {
			adding.Go(func() {
				refusal := []error{nil, errors.New("cannot print")}[i%2]
				if err := AddToken(path, reader, func(string) error { return refusal }); err != refusal {
					t.Errorf("%s: %v", name, err)
				}
			})
		}
		adding.Wait()
		after, _ := os.ReadFile(path)
		if tokens, err := ParseTokens(after); err != nil || len(tokens) != 5 {
			t.Errorf("%s: %d tokens, %v, in %q", name, len(tokens), err, after)
		}
	}
}

func TestAddTokenCreatesAPrivateFile(t *testing.T) {
	path, token := filepath.Join(t.TempDir(), "tokens"), ""
	err := AddToken(path, reader, func(made string) error { token = made; return nil })
	content, _ := os.ReadFile(path)
	if info, _ := os.Stat(path); err != nil || info.Mode() != 0o600 ||
		string(content) != FileHeader+reader.Line(token) {
		t.Errorf("%v, %q", err, content)
	}
}
