package simdisk

import (
	"bytes"
	"testing"
)

// TestPut: what is put onto a disk at rest is there after every crash, and what is taken is not.
func TestPut(t *testing.T) {
	m := NewMem(1)
	old := bytes.Repeat([]byte("old"), 3000)
	write(t, create(t, m.Dir(), "a"), 0, string(old))
	m.Crash()
	m.SetQuota(1)
	m.Put("a", old)
	m.Put("b", []byte{})
	m.Crash()
	if got := m.Content("a"); !bytes.Equal(got, old) || !bytes.Equal(read(t, m.Dir(), "a"), old) {
		t.Errorf("a holds %d bytes", len(got))
	}
	if got := m.Content("b"); got == nil || len(got) > 0 {
		t.Errorf("b, which is empty, holds %v", got)
	}
	m.Put("a", nil)
	m.Crash()
	if m.Content("a") != nil {
		t.Error("a is there")
	}
}
