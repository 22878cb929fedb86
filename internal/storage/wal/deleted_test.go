package wal

import (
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
