package snapshot

import (
	"errors"
	"io"
	"io/fs"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// SaveAs is Save for a file with any name, which List does not return.
func SaveAs(dir disk.Dir, name string, meta raft.SnapshotMeta, content io.WriterTo) error {
	if err := dir.Remove(name + tempSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	_, err := saveFile(dir, Info{Name: name}, meta, content)
	return err
}

// OpenAs is Open for a file that SaveAs wrote.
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
