package logqueue

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"
)

// fullDisk is a writer that accepts half a line, then nothing, then everything.
type fullDisk struct {
	text  bytes.Buffer
	calls int
}

func (f *fullDisk) Write(p []byte) (int, error) {
	f.calls++
	switch {
	case f.calls == 1:
		n, _ := f.text.Write(p[:len(p)/2])
		return n, syscall.ENOSPC
	case f.calls < 4:
		return 0, syscall.ENOSPC
	}
	return f.text.Write(p)
}

// TestQueueDiskFull checks that failed writes are counted, and that a partial line does not corrupt
// the next line.
func TestQueueDiskFull(t *testing.T) {
	f := &fullDisk{}
	queue := New("drystone", f, func(n int) []byte { return fmt.Appendf(nil, "%d missing\n", n) })
	for i := range 5 {
		fmt.Fprintf(queue, "line %d\n", i)
	}
	queue.Close()
	if got, want := f.text.String(), "lin\n3 missing\nline 3\nline 4\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
