package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

const (
	RepairName = "repair"       // the file that holds a Repair
	AsideName  = disk.AsideName // the subdirectory with the damaged files
)

// Repair records that the cluster has removed a damaged incarnation, and that this directory is
// being rebuilt. It is durable before the first file moves, and stays until the node votes again.
// After a crash it prevents two mistakes: opening what is left of the old files, and forming a new
// cluster with the emptied directory.
//
// Like the identity, its file has a line of JSON and a line with its checksum.
//
// Each repair adds about 60 bytes to the roster, which raft.MaxDirectoryBytes limits.
type Repair struct {
	Cluster   string   `json:"cluster"`
	Origin    Origin   `json:"origin,omitzero"` // the data that the cluster was restored from
	Damaged   string   `json:"damaged"`         // the incarnation that was removed
	Addresses []string `json:"addresses"`       // where to send join requests
	Attempt   int      `json:"attempt"`         // counts the repairs since the node last voted, from 1
	Keep      bool     `json:"keep"`            // the disk has room for the damaged files beside a new copy

	// Node is the directory's node ID. It is stored because the node may be started without an ID in
	// its flags. It is 0 in a record from release 0.5 or earlier.
	Node uint64 `json:"node,omitempty"`
}

// BeginRepair empties a damaged directory, and gives it the identity want. The removal of the
// incarnation r.Damaged must be committed. The damaged files replace those in the subdirectory
// AsideName, or are deleted if a new copy of the data would not fit beside them.
func BeginRepair(dir disk.Dir, r Repair, want Identity) (Startup, error) {
	bytes, err := makeRoom(dir)
	if err == nil {
		free, unknown := dir.Free()
		r.Keep = unknown != nil || free >= bytes
		err = r.save(dir)
	}
	if err != nil {
		return Startup{}, fmt.Errorf("begin the repair: %w", err)
	}
	id, err := r.reset(dir, want)
	return Startup{Identity: id, Repair: &r}, err
}

// EndRepair deletes the record of a repair, once the node has its former role again.
func EndRepair(dir disk.Dir) error {
	if err := removeFiles(dir, RepairName); err != nil {
		return fmt.Errorf("end the repair: %w", err)
	}
	return nil
}

// makeRoom deletes the files of an earlier repair, and those that hold no data. It returns the size
// of the log and the snapshots.
func makeRoom(dir disk.Dir) (bytes int64, err error) {
	if err := errors.Join(dir.ClearAside(), snapshot.Clean(dir)); err != nil {
		return 0, err
	}
	names, err := dataFiles(dir)
	if err != nil {
		return 0, err
	}
	for _, name := range names {
		if wal.IsFile(name) && !wal.IsSegment(name) && name != wal.MarkName {
			if err := dir.Remove(name); err != nil {
				return 0, err
			}
			continue
		}
		file, err := dir.OpenRead(name)
		if err != nil {
			return 0, err
		}
		size, err := file.Size()
		if file.Close(); err != nil {
			return 0, err
		}
		bytes += size
	}
	return bytes, nil
}

// dataFiles lists the files of the log and the snapshots.
func dataFiles(dir disk.Dir) ([]string, error) {
	names, err := dir.List()
	return slices.DeleteFunc(names, func(name string) bool {
		return !wal.IsFile(name) && !snapshot.IsFile(name) && name != restoredState &&
			name != restoredLog
	}), err
}

// reset moves the old files away, and opens the empty directory. It moves the identity last. So if
// a start after a crash still finds the old identity, it repeats the move.
func (r *Repair) reset(dir disk.Dir, want Identity) (Identity, error) {
	names, err := dataFiles(dir)
	if err == nil {
		err = r.moveAway(dir, names...)
	}
	if err == nil {
		err = r.moveAway(dir, identityName)
	}
	if err != nil {
		return Identity{}, fmt.Errorf("move the damaged files away: %w", disk.Full(err))
	}
	return OpenIdentity(dir, want)
}

func (r *Repair) moveAway(dir disk.Dir, names ...string) error {
	move := dir.Remove
	if r.Keep {
		move = dir.SetAside
	}
	for _, name := range names {
		if err := move(name); err != nil {
			return err
		}
	}
	return dir.Sync()
}

// LoadNodeID returns the ID of the node that a directory belongs to, also in the middle of a
// repair, and changes nothing. It returns 0 if no node has used the directory.
func LoadNodeID(dir disk.Dir) (uint64, error) {
	id, err := LoadIdentity(dir)
	if id.Restored() && id.Boot == 0 {
		return 0, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return id.Node, err
	}
	repair, err := loadRepair(dir)
	if repair == nil {
		return 0, err
	}
	return repair.Node, nil
}

// loadRepair returns the record of a repair, or nil if there is none.
func loadRepair(dir disk.Dir) (*Repair, error) {
	b, err := readFile(dir, RepairName, identityMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return decodeRepair(b)
}

func (r Repair) save(dir disk.Dir) error {
	b, err := seal(r)
	if err != nil {
		return err
	}
	return replaceFile(dir, RepairName, b)
}

func decodeRepair(b []byte) (*Repair, error) {
	var r Repair
	line, ok := unseal(b)
	if !ok || json.Unmarshal(line, &r) != nil || r.Cluster == "" || r.Damaged == "" {
		return nil, &disk.DamageError{File: RepairName, Detail: "checksum mismatch"}
	}
	return &r, nil
}
