package auth

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

func TestAddTokenKeepsTheFileValid(t *testing.T) {
	bare := strings.TrimSpace(reader.Line("secret"))
	for name, content := range map[string]string{
		"no final newline": bare,
		"final comment":    bare + "\n# comment",
		"UTF-16BE":         "\xfe\xff\x00" + strings.Join(strings.Split(bare, ""), "\x00"),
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

// No token is delivered if nodes could not load the file that has its line.
func TestAddTokenRefusesAnUnusableFile(t *testing.T) {
	dir := t.TempDir()
	invalid, huge := filepath.Join(dir, "invalid"), filepath.Join(dir, "huge")
	pipe := filepath.Join(dir, "pipe")
	err := errors.Join(os.WriteFile(invalid, []byte("broken\n"), 0o600),
		os.WriteFile(huge, []byte("#"), 0o600), os.Truncate(huge, MaxFileBytes+1),
		syscall.Mkfifo(pipe, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for path, cause := range map[string]string{
		invalid: "line 1", huge: "larger than 16 MiB", pipe: "not a regular file", dir: "is a directory",
	} {
		err := AddToken(path, reader, func(string) error { return errors.New("delivered") })
		if err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: got %v, want %q", path, err, cause)
		}
	}
	if _, err := ReadFile(pipe); err == nil || !strings.Contains(err.Error(), "cannot read "+pipe) {
		t.Errorf("reading a pipe: %v", err)
	}
}

// failingFile fails its Write, its Sync or neither.
type failingFile struct{ writeErr, syncErr error }

func (f failingFile) Write(data []byte) (int, error) { return len(data), f.writeErr }
func (f failingFile) Sync() error                    { return f.syncErr }

// A token must not be delivered unless its line is on the disk.
func TestWriteDurablyReportsEachFailure(t *testing.T) {
	for f, want := range map[failingFile]error{
		{}:                         nil,
		{writeErr: syscall.ENOSPC}: syscall.ENOSPC,
		{syncErr: syscall.EIO}:     syscall.EIO,
	} {
		if err := writeDurably(f, []byte("line")); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", f, err, want)
		}
	}
}
