package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Settle makes sure that Read then reads only what is on the disk. Call it first at each start. The
// last group may be only in the page cache, because the process died before the sync, or the sync
// failed. In the first case Settle writes it to disk. In the second case Read does not see it any
// more, and the log has a torn tail. Settle itself writes no group: a crash during that could
// destroy an acknowledged one.
//
// Only the newest segments can have such a group, back to one with a valid first group, because a
// segment begins when all groups before it are durable. The same is done for the mark. If its newer
// half were only in the cache, the next mark would overwrite the only half on the disk.
//
// Dropping a file from the page cache works only on Linux, so on other systems a node may still
// read a group whose sync has failed.
func Settle(dir disk.Dir) error {
	names, err := dir.List()
	if err != nil {
		return fmt.Errorf("list log: %w", err)
	}
	if err := refresh(dir, MarkName); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range slices.Backward(names) { // ascending by generation
		gen, salt, ok := parseSegmentName(name)
		if !ok {
			continue
		}
		if err := refresh(dir, name); err != nil {
			return err
		}
		f := segmentFile{name: name, gen: gen, salt: salt}
		if err := f.readFirst(dir); err != nil || f.ok {
			return err
		}
	}
	return nil
}

func refresh(dir disk.Dir, name string) error {
	file, err := dir.Open(name)
	if err != nil {
		return fmt.Errorf("sync recovered log: %w", err)
	}
	defer file.Close()
	if err := file.Refresh(); err != nil {
		return fmt.Errorf("sync recovered log: %w", err)
	}
	return nil
}
