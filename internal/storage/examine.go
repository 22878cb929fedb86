package storage

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// examine reads the identity of a directory, and compares it with the other files. It returns a
// *disk.DamageError if the identity is an older copy, or if a file is missing. It changes nothing.
// For a new directory the error is fs.ErrNotExist.
func examine(dir disk.Dir) (Identity, error) {
	id, err := LoadIdentity(dir)
	isNew := errors.Is(err, fs.ErrNotExist)
	if err != nil && !isNew {
		return id, err
	}
	if id.Unfinished != "" {
		return id, &UnfinishedError{Command: id.Unfinished, Origin: id.Origin}
	}
	mark, markErr := wal.ReadMark(dir)
	hasMark := !errors.Is(markErr, fs.ErrNotExist)
	if markErr != nil && hasMark {
		return id, markErr
	}
	held, listErr := holds(dir)
	if listErr != nil {
		return id, listErr
	}
	if held == "" && mark.Begun {
		held = wal.MarkName
	}
	switch {
	case isNew && held != "":
		// It is not known how this node has voted.
		return id, damaged(0, "the file is missing, but "+held+" exists")
	case isNew:
		return id, err
	case !hasMark && id.Version > 1 && !id.Restored():
		return id, &disk.DamageError{File: wal.MarkName, Detail: "the file is missing"}
	case mark.Boot > id.Boot:
		return id, damaged(0, fmt.Sprintf("the file was replaced by an older copy: its boot count is "+
			"%d, but %s records %d",
			id.Boot, wal.MarkName, mark.Boot))
	case id.Cluster == "" && held != "":
		// A node has neither log nor snapshot before it belongs to a cluster.
		return id, damaged(0,
			"the file was replaced by an older copy: it has no cluster ID, but "+held+" exists")
	}
	return id, nil
}

// holds returns the name of a log or snapshot file, which only a member has; "" if there is none.
func holds(dir disk.Dir) (string, error) {
	names, err := dir.List()
	if err != nil {
		return "", fmt.Errorf("list data directory: %w", err)
	}
	for _, name := range names {
		if wal.IsSegment(name) || snapshot.IsFile(name) {
			return name, nil
		}
	}
	return "", nil
}
