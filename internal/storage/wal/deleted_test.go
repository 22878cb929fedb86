package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// exhaustedDir has no file descriptor left.
type exhaustedDir struct{ disk.Dir }

func (exhaustedDir) OpenRead(string) (disk.File, error) { return nil, syscall.EMFILE }

// The log's own directory would wait for a descriptor, so Outdated must not use it.
func TestOutdatedWithoutDescriptors(t *testing.T) {
	dir := simdisk.NewMem(1).Dir()
	l, _ := mustOpen(t, dir, tiny(1))
	if err := dir.Remove(MarkName); err != nil {
		t.Fatal(err)
	}
	if names := l.Outdated(exhaustedDir{dir}); len(names) != 0 {
		t.Errorf("a check that can open no file reports %v", names)
	}
	if names := l.Outdated(dir); len(names) != 1 {
		t.Errorf("without the mark, the check reports %v", names)
	}
}

func TestDiscardsOnlyWhenNoStartFindsTheLog(t *testing.T) {
	dir, err := disk.Own(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	l, _ := mustOpen(t, dir, tiny(1))
	defer l.Close()
	dir.SetHasOtherData(true)
	large := entries(1, 1, 1, strings.Repeat("x", int(l.options.SegmentBytes)))
	if err := l.Append(large); !disk.IsFull(err) {
		t.Fatalf("while its segment exists: %v", err)
	}
	if err := os.Remove(filepath.Join(dir.Path(), l.current().name)); err != nil {
		t.Fatal(err)
	}
	mustAppend(t, l, large)
}

func TestReconcileForgetsEveryPreparedFile(t *testing.T) {
	dir, o := simdisk.NewMem(1).Dir(), tiny(1)
	o.ReserveBytes = 8 * o.SegmentBytes
	l, _ := mustOpen(t, dir, o)
	for _, name := range []string{spareName, reserveName, restartName} {
		err := errors.Join(l.Prepare(), dir.Remove(name), l.Reconcile(), l.Prepare())
		if size, _ := l.sizeOf(name); err != nil || size == 0 || !IsFile(name) {
			t.Errorf("%s has %d bytes, and is a file of the log: %t; %v", name, size, IsFile(name), err)
		}
	}
}

// deleteDirectory is a hook that fails operations as a disk.Owned does whose directory is gone.
func deleteDirectory(op simdisk.Op) error {
	switch op.Kind {
	case simdisk.OpCreate:
		return &disk.FullError{Err: disk.ErrDirDeleted}
	case simdisk.OpRename:
		return &disk.FullError{Err: disk.ErrDeleted}
	case simdisk.OpOpen:
		return fs.ErrNotExist
	}
	return nil
}

// A log without a directory reports a bounded room, and which segment lacks the discarded writes.
// When the directory is back, a new segment restores the true room.
func TestDiscardedWritesAreReported(t *testing.T) {
	for _, entryBytes := range []int{3 * sectorBytes, 5 * sectorBytes} { // a spare fits the first
		o := tiny(1)
		o.ReserveBytes = 8 * o.SegmentBytes
		l := newLoadedLog(t, 1, o, 1)
		l.load(1)
		if names := l.Outdated(l.mem.Dir()); len(names) > 0 {
			t.Errorf("%v are outdated in an intact log", names)
		}
		prepared := []string{spareName, reserveName, restartName}
		for _, name := range prepared {
			l.mem.Put(name, nil)
		}
		l.mem.SetHook(deleteDirectory)
		mustAppend(t, l.Log, entries(1, 2, 1, strings.Repeat("x", entryBytes)))
		room := int64(discardBytes - entryBytes - sectorBytes)
		if l.Room() != room {
			t.Errorf("room for %d bytes, want %d", l.Room(), room)
		}
		mustAppend(t, l.Log, entries(1, 3, 1, "this would fit, but would leave a gap"))
		if err := l.Prepare(); !disk.IsFull(err) || l.Room() != room-sectorBytes {
			t.Errorf("room for %d bytes, want %d: %v", l.Room(), room-sectorBytes, err)
		}
		want := []string{MarkName, l.current().name}
		if names := l.Outdated(l.mem.Dir()); !slices.Equal(names, want) {
			t.Errorf("%v are outdated, want %v", names, want)
		}
		l.mem.SetHook(nil)
		if _, err := l.Seal(); err != nil || l.Room() > o.SegmentBytes {
			t.Errorf("with its directory, the log has room for %d bytes: %v", l.Room(), err)
		}
		l.check(l.Prepare())
		if missing := slices.DeleteFunc(prepared, l.hasFile); len(missing) > 0 {
			t.Errorf("Prepare does not replace %v", missing)
		}
	}
}

// A deleted spare is no reason to use up the reserve, or to refuse a write.
func TestDeletedSpareIsBypassed(t *testing.T) {
	o := tiny(1)
	o.ReserveBytes = o.SegmentBytes
	l := newLoadedLog(t, 1, o, 1)
	l.load(3)
	l.mem.SetHook(func(op simdisk.Op) error {
		if op.Kind == simdisk.OpRename && op.Name == spareName {
			return &disk.FullError{Err: disk.ErrDeleted}
		}
		return nil
	})
	mustAppend(t, l.Log, entries(1, 4, 1, l.data))
	if l.Room() != o.ReserveBytes {
		t.Errorf("room for %d bytes, want the reserve", l.Room())
	}
}

func TestOutdatedFindsAnOlderMark(t *testing.T) {
	l := newLoadedLog(t, 1, tiny(1), 1)
	older := l.mem.Content(MarkName)
	l.load(4)
	l.mem.Put(MarkName, older)
	if names := l.Outdated(l.mem.Dir()); !slices.Equal(names, []string{MarkName}) {
		t.Errorf("%v are outdated", names)
	}
}

func TestReconcileSetsAsideOnlyForeignSegments(t *testing.T) {
	l := newFaultyLog(t)
	l.check(errors.Join(l.addTornSegment(), l.restart(), l.Prepare()))
	foreign, room := segmentName(20, 20), l.Room()
	l.mem.Put(foreign, []byte("of another process"))
	for _, kind := range []simdisk.OpKind{simdisk.OpList, simdisk.OpRename} {
		l.mem.SetHook(func(op simdisk.Op) error {
			if op.Kind == kind {
				return errInjected
			}
			return nil
		})
		if err := l.Reconcile(); !errors.Is(err, errInjected) {
			t.Errorf("%v failed: %v", kind, err)
		}
	}
	l.mem.SetHook(nil)
	l.mem.Put(spareName, nil)
	l.check(l.Reconcile())
	if aside := l.mem.Aside(); !slices.Equal(aside, []string{foreign}) {
		t.Errorf("%v are set aside", aside)
	}
	if want := room - l.options.SegmentBytes; l.Room() != want {
		t.Errorf("without the spare, there is room for %d bytes, want %d", l.Room(), want)
	}
}

// Prepare may notice before any write that the directory is gone, and that it is back.
func TestDeletedDirectoryIsNoticedByPrepare(t *testing.T) {
	l := newLoadedLog(t, 1, tiny(1), 1)
	l.mem.SetHook(deleteDirectory)
	if err := l.Prepare(); !disk.IsFull(err) || l.Room() < discardBytes {
		t.Errorf("without a directory: room for %d bytes, %v", l.Room(), err)
	}
	l.mem.SetHook(nil)
	if err := l.Prepare(); err != nil || l.Room() >= discardBytes {
		t.Errorf("with a directory: room for %d bytes, %v", l.Room(), err)
	}
}
