package wal

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// exhaustedDir has no file descriptor left.
type exhaustedDir struct{ disk.Dir }

func (exhaustedDir) OpenRead(string) (disk.File, error) { return nil, syscall.EMFILE }

// The log's own directory would wait for a descriptor, so Outdated must not use it.
func TestOutdatedWithoutDescriptors(t *testing.T) {
	dir := disk.NewMem(1).Dir()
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
	dir, o := disk.NewMem(1).Dir(), tiny(1)
	o.ReserveBytes = 8 * o.SegmentBytes
	l, _ := mustOpen(t, dir, o)
	for _, name := range []string{spareName, reserveName, restartName} {
		err := errors.Join(l.Prepare(), dir.Remove(name), l.Reconcile(), l.Prepare())
		if size, _ := l.sizeOf(name); err != nil || size == 0 || !IsFile(name) {
			t.Errorf("%s has %d bytes, and is a file of the log: %t; %v", name, size, IsFile(name), err)
		}
	}
}
