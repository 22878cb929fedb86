package application

import (
	"bytes"
	"io"
	"runtime"
	"testing"
	"testing/iotest"
)

func TestChunkBuffer(t *testing.T) {
	for _, size := range []int{0, 1, chunkBytes, 3*chunkBytes + 7} {
		content := bytes.Repeat([]byte("0123456"), size)[:size]
		var read, written chunkBuffer
		for _, c := range []*chunkBuffer{&read, &written} {
			_, _ = c.Write(content[:size/3])
			_, _ = c.Write(content[size/3:])
		}
		if err := iotest.TestReader(&read, content); err != nil {
			t.Errorf("%d bytes: %v", size, err)
		}
		var out bytes.Buffer
		if n, err := written.WriteTo(&out); n != int64(size) || !bytes.Equal(out.Bytes(), content) {
			t.Errorf("%d bytes: WriteTo writes %d, %v", size, n, err)
		}
	}
}

// loopBody is a LogLoop that runs on its caller's goroutine.
type loopBody func(LogTask)

func (loopBody) Run(work func()) error { work(); return nil }

func (loopBody) Fail(err error) { panic(err) }

func (body loopBody) Deliver(task LogTask) []byte { body(task); return nil }

// TestLogSnapshotAllocatesOnce: saving and restoring each need one copy of the saved state.
func TestLogSnapshotAllocatesOnce(t *testing.T) {
	const size = 17 << 20
	m := LogMachine{Views: func() *Views { return nil }, Loop: loopBody(func(task LogTask) {
		if task.Restore != nil {
			if _, err := io.CopyN(io.Discard, task.Restore, size); err != nil {
				t.Error(err)
			}
			return
		}
		row := make([]byte, 1<<10)
		for range size / len(row) {
			_, _ = task.Save.Write(row)
		}
	})}
	saved := bytes.NewBuffer(make([]byte, 0, size+8))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _ = m.Snapshot().WriteTo(saved)
	if err := m.Restore(saved); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > size*5/2 {
		t.Errorf("a state of %d bytes allocates %d", size, got)
	}
}
