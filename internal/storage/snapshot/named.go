package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// SaveAs is like Save, but writes the snapshot to the file name. List does not return that file.
func SaveAs(dir disk.Dir, name string, meta raft.SnapshotMeta, content io.WriterTo) error {
	if err := dir.Remove(name + tempSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_, err := saveFile(dir, Info{Name: name}, meta, content)
	return err
}

// SaveUnnamed writes a snapshot to a temporary file, unlinks it, and returns the open file and its
// size. number goes into the temporary name, so concurrent calls need different numbers.
func SaveUnnamed(dir disk.Dir, number uint64, meta raft.SnapshotMeta, content io.WriterTo) (
	disk.File, int64, error,
) {
	name := fmt.Sprint(namePrefix, "for-", number, tempSuffix)
	file, err := dir.Create(name)
	if err != nil {
		return nil, 0, fmt.Errorf("save snapshot: %w", disk.Full(err))
	}
	size, err := write(file, meta, content)
	if err = cmp.Or(err, dir.Remove(name)); err != nil {
		file.Close()
		return nil, 0, fmt.Errorf("save snapshot %s: %w", name, disk.Full(err))
	}
	return file, size, nil
}

// OpenAs is like Open, for a file that SaveAs wrote.
func OpenAs(dir disk.Dir, name string) (raft.SnapshotMeta, io.ReadCloser, error) {
	file, err := dir.OpenRead(name)
	if err != nil {
		return raft.SnapshotMeta{}, nil, err
	}
	r := &reader{file: file, name: name}
	meta, err := r.begin()
	if err != nil {
		file.Close()
		return meta, nil, err
	}
	return meta, r, nil
}
