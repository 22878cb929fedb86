package input

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadWithLazyLimit(t *testing.T) {
	const small = 2
	for _, c := range []struct {
		text    string
		limit   int64
		lookups int
		fits    bool
	}{
		{"", 4, 0, true}, {"ab", 1, 0, true}, {"abc", 1, 1, false}, {"abcd", 4, 1, true},
		{"abcde", 4, 1, false},
	} {
		lookups := 0
		got, err := ReadWithLazyLimit(strings.NewReader(c.text), small, func() int64 {
			lookups++
			return c.limit
		})
		if lookups != c.lookups || (err == nil) != c.fits || c.fits && string(got) != c.text {
			t.Errorf("%+v: %q, %v after %d lookups", c, got, err, lookups)
		}
	}
}

func TestReadStream(t *testing.T) {
	if got, err := Read(strings.NewReader("four"), 4); string(got) != "four" || err != nil {
		t.Errorf("at the limit: %q, %v", got, err)
	}
	_, err := ReadFile("/dev/zero", 1<<10)
	if err == nil || err.Error() != "read /dev/zero: it is larger than 1 KiB" {
		t.Errorf("endless: %v", err)
	}
}

// A regular file is refused by the size of its unread part, and nothing is read from it.
func TestReadRegularFile(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("abcde"), 0); err != nil {
		t.Fatal(err)
	}
	_, err = Read(f, 4)
	if e, ok := errors.AsType[*TooLargeError](err); !ok || e.Size != 5 {
		t.Errorf("above the limit: %#v", err)
	}
	if _, err := f.Seek(1, io.SeekCurrent); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(f, 4); string(got) != "bcde" || err != nil {
		t.Errorf("at the limit: %q, %v", got, err)
	}
}
