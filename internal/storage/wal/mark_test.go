package wal

import (
	"bytes"
	"errors"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
)

// TestMarkEndTurnsATornTailIntoDamage also shows that the mark needs no free space.
func TestMarkEndTurnsATornTailIntoDamage(t *testing.T) {
	for _, isMarked := range []bool{false, true} {
		l, names := threeSegments(t)
		if isMarked {
			l.mem.SetQuota(1)
			l.check(l.MarkEnd())
			l.mem.SetQuota(0)
		}
		l.check(l.Close())
		l.mem.Crash()
		flipped(names[2], 2*sectorBytes+headerBytes)(l.mem)
		_, found, err := Open(l.mem.Dir(), tiny(2))
		if errors.As(err, new(*DamageError)) != isMarked || (found.Torn == nil) != isMarked {
			t.Errorf("marked: %t; the start finds %v and %v", isMarked, found.Torn, err)
		}
	}
}

// TestMarkEndLeavesOtherFilesAlone: the directory was emptied, or another log has taken it over.
func TestMarkEndLeavesOtherFilesAlone(t *testing.T) {
	other := newLoadedLog(t, 2, tiny(2), 1).mem.Content(MarkName)
	for _, content := range [][]byte{nil, other} {
		l, _ := threeSegments(t)
		l.mem.Put(MarkName, content)
		l.check(l.MarkEnd())
		if !bytes.Equal(l.mem.Content(MarkName), content) {
			t.Errorf("a mark of %d bytes was overwritten", len(content))
		}
	}
}

// TestMarkEndAfterAFailedWrite: the mark never names a group that was not acknowledged, and a mark
// that fails loses nothing.
func TestMarkEndAfterAFailedWrite(t *testing.T) {
	for _, failure := range []error{syscall.ENOSPC, syscall.EIO} {
		for _, failsMark := range []bool{false, true} {
			l, _ := threeSegments(t)
			l.mem.SetHook(func(op simdisk.Op) error {
				if op.Kind == simdisk.OpWrite && (op.Name != MarkName || failsMark) {
					return failure
				}
				return nil
			})
			if l.Append(entries(1, 11, 1, l.data)) == nil {
				t.Fatal("the write has succeeded")
			}
			_ = l.MarkEnd() // the next start shows its outcome
			l.mem.SetHook(nil)
			l.mem.Crash()
			if _, found := mustOpen(t, l.mem.Dir(), tiny(2)); len(found.Entries) != 10 {
				t.Errorf("%v: the start finds %d entries", failure, len(found.Entries))
			}
		}
	}
}
