package input

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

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
