package snapshot

import (
	"fmt"
	"io"
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// Nodes send each other the file of a snapshot unchanged, so that the checksums of the node that
// wrote it still hold. A file that has not arrived completely is a part. It becomes a snapshot when
// it is complete, checked and durable.

const partSuffix = ".part"

// Part returns the name of the part for the snapshot that meta describes.
func Part(meta raft.SnapshotMeta) Info {
	return Info{
		Name:  FileName(meta) + partSuffix,
		Index: meta.LastIncludedIndex, Term: meta.LastIncludedTerm,
	}
}

// Parts returns all parts, newest first, by their names alone.
func Parts(dir disk.Dir) ([]Info, error) {
	names, err := dir.List()
	if err != nil {
		return nil, fmt.Errorf("list partial snapshots: %w", err)
	}
	var list []Info
	for i := len(names) - 1; i >= 0; i-- {
		if whole, cut := strings.CutSuffix(names[i], partSuffix); cut {
			if info, ok := parseName(whole); ok {
				info.Name = names[i]
				list = append(list, info)
			}
		}
	}
	return list, nil
}

// OpenFile opens the file of a snapshot, and checks only its head. The node that receives the file
// checks all of it with Adopt.
func OpenFile(dir disk.Dir, info Info) (raft.SnapshotMeta, disk.File, error) {
	meta, r, err := open(dir, info)
	if err != nil {
		return meta, nil, err
	}
	return meta, r.file, nil
}

// Adopt makes a part a snapshot. The content must be durable already. Adopt checks all of it, and
// that it is the snapshot that meta describes, before it gives the file its name. A *DamageError
// says what is wrong.
func Adopt(dir disk.Dir, meta raft.SnapshotMeta) (Info, error) {
	part := Part(meta)
	found, r, err := open(dir, part)
	if err != nil {
		return Info{}, err
	}
	defer r.Close()
	if !found.Members.Equal(meta.Members) {
		return Info{}, r.damage(fmt.Sprintf("the snapshot has the members %v, but the "+
			"sender announced %v",
			found.Members, meta.Members))
	}
	for err == nil {
		err = r.next()
	}
	if err != io.EOF {
		return Info{}, err
	}
	info := Info{Name: FileName(meta), Index: part.Index, Term: part.Term, Bytes: r.size}
	if err := dir.Rename(part.Name, info.Name); err != nil {
		return Info{}, fmt.Errorf("adopt snapshot: %w", disk.Full(err))
	}
	if err := dir.Sync(); err != nil {
		return Info{}, fmt.Errorf("adopt snapshot: %w", err)
	}
	return info, nil
}
