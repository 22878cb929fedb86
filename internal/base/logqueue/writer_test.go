package logqueue

import (
	"bytes"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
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

// TestWriterDiskFull checks that failed writes are counted, and that a partial line does not
// corrupt the next line.
func TestWriterDiskFull(t *testing.T) {
	f := &fullDisk{}
	queue := NewWriter("drystone", f, formatNotice)
	for i := range 5 {
		fmt.Fprintf(queue, "line %d\n", i)
	}
	queue.Close()
	if got, want := f.text.String(), "lin\n3 missing\nline 3\nline 4\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func formatNotice(dropped int) []byte { return fmt.Appendf(nil, "%d missing\n", dropped) }

func TestWriterReportsTheLossOfItsLastLines(t *testing.T) {
	f := &fullDisk{}
	w := NewWriter("drystone", f, formatNotice)
	for i := range 3 {
		fmt.Fprintf(w, "line %d\n", i)
	}
	w.Close()
	if got, want := f.text.String(), "lin\n3 missing\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Close gives up on a blocked output. The last line stays queued, although it exceeds the limit.
func TestWriterClosesWithABlockedOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gatedOutput{open: make(chan struct{})}
		w := NewWriter("drystone", out, formatNotice)
		last := strings.Repeat("x", MaxBytes) + "\n"
		began := time.Now()
		for _, line := range []string{"first\n", "second\n", last} {
			fmt.Fprint(w, line)
			synctest.Wait()
		}
		w.Close()
		if took := time.Since(began); took != closeTimeout {
			t.Errorf("writing and closing took %v", took)
		}
		close(out.open)
		synctest.Wait()
		if got := out.String(); got != "first\n1 missing\n"+last {
			t.Errorf("the output begins with %.40q", got)
		}
	})
}

// slowOutput takes half of closeTimeout for each write.
type slowOutput struct{ strings.Builder }

func (o *slowOutput) Write(b []byte) (int, error) {
	time.Sleep(closeTimeout / 2)
	return o.Builder.Write(b)
}

func TestWriterCloseWaitsWhileTheOutputProgresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &slowOutput{}
		w := NewWriter("drystone", out, formatNotice)
		for range 9 {
			fmt.Fprintln(w, "line")
		}
		w.Close()
		if got := strings.Count(out.String(), "line\n"); got != 9 {
			t.Errorf("Close has returned after %d of 9 lines", got)
		}
	})
}
