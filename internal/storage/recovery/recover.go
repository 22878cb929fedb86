package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// ArchiveName is the subdirectory in which Recover keeps a directory's old files. The archives of
// earlier recoveries are renamed, with the suffixes .1, .2 and so on.
const ArchiveName = "before-recovery"

// ErrNothingReadable refuses to recover from a directory without any usable entry.
var ErrNothingReadable = errors.New("no entry is readable")

// ErrDatabase refuses to recover from a node that has found its database unusable.
var ErrDatabase = errors.New("the node's database is unusable")

// ClusterError refuses a recovery that was confirmed with the ID of another cluster.
type ClusterError struct{ Found string }

func (e *ClusterError) Error() string { return "the directory belongs to cluster " + e.Found }

// Survivor describes the directory of a stopped node.
type Survivor struct {
	Node   uint64
	Origin storage.Origin    // the directory's cluster, and its last readable entry
	Damage *disk.DamageError // nil: it is intact

	// Database is the fault that the node has recorded for its application's database. It is zero if
	// there is none.
	Database storage.DatabaseFault

	Restored   bool // it is a restored directory already
	Unfinished bool // a recovery was interrupted, and Recover completes it

	// Source has the readable data, or is nil. Only Examine sets it. The directory is no longer
	// locked, so reading fails if a node has started there since.
	Source *storage.Source
}

// Examine describes a stopped node's directory, and changes nothing. The errors are those of Open.
func Examine(path string) (Survivor, error) {
	dir, err := disk.Existing(path)
	if err != nil {
		return Survivor{}, err
	}
	unlock, err := disk.LockShared(path)
	if err != nil {
		return Survivor{}, err
	}
	defer unlock()
	survivor, stopped, err := examine(dir)
	if stopped != nil {
		survivor.Source = &stopped.Source
	}
	return survivor, err
}

func examine(dir disk.Dir) (Survivor, *storage.Stopped, error) {
	id, _ := storage.LoadIdentity(dir) // ReadStopped reports the errors
	s, err := storage.ReadStopped(dir)
	var unfinished *storage.UnfinishedError
	if errors.As(err, &unfinished) && !unfinished.Origin.IsZero() {
		return Survivor{Node: id.Node, Origin: id.Origin, Unfinished: true}, nil, nil
	} else if err != nil {
		return Survivor{}, nil, err
	}
	return Survivor{
		Node: s.Node, Origin: storage.Origin{Cluster: s.Cluster, Index: s.Last.Index, Term: s.Last.Term},
		Damage: s.Damage, Restored: id.Restored(), Database: storage.ReadDatabaseFault(dir),
	}, s, nil
}

// Recover converts a stopped node's directory to a restored directory, with every readable entry,
// if it belongs to the given cluster. It returns a description of the directory before the
// recovery. After a crash or an error it can be called again. The errors are those of Open and of
// the disk, *ClusterError, ErrNothingReadable and ErrDatabase.
func Recover(path, cluster string) (Survivor, error) {
	dir, err := disk.Existing(path)
	if err != nil {
		return Survivor{}, err
	}
	if err := precheck(path, dir, cluster); err != nil {
		return Survivor{}, err
	}
	unlock, err := disk.Lock(path)
	if err != nil {
		return Survivor{}, err
	}
	defer unlock()
	survivor, stopped, err := examine(dir)
	switch {
	case err != nil:
	case survivor.Origin.Index == 0 && (survivor.Damage != nil || !survivor.Restored):
		err = ErrNothingReadable
	case survivor.Origin.Cluster != cluster:
		err = &ClusterError{survivor.Origin.Cluster}
	case survivor.Database.Kind != "":
		err = ErrDatabase
	case survivor.Unfinished:
		err = storage.FinishRecovery(dir, archive(path))
	default:
		_, err = storage.Recover(dir, stopped, archive(path))
	}
	return survivor, cmp.Or(err, adoptOwner(path))
}

// precheck refuses a directory that is in use or has another cluster's identity. It takes only the
// shared lock, because taking the exclusive lock writes to the directory.
func precheck(path string, dir disk.Dir, cluster string) error {
	unlock, err := disk.LockShared(path)
	if err != nil {
		return err
	}
	defer unlock()
	id, _ := storage.LoadIdentity(dir) // if this fails, Recover checks the cluster ID in the log
	if found := cmp.Or(id.Cluster, id.Origin.Cluster); found != "" && found != cluster {
		return &ClusterError{found}
	}
	return nil
}

// archive is the storage.Archive of the data directory at this path.
type archive string

func (a archive) path() string { return filepath.Join(string(a), ArchiveName) }

func (a archive) Prepare() error {
	old, err := os.ReadDir(a.path())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for n := 1; len(old) > 0; n++ {
		name := fmt.Sprintf("%s.%d", a.path(), n)
		if _, err := os.Lstat(name); err != nil {
			if err := os.Rename(a.path(), name); err != nil {
				return err
			}
			break
		}
	}
	return os.MkdirAll(a.path(), 0o700) // the next sync of the data directory makes this durable
}

func (a archive) Move(name, newName string) error {
	to, err := disk.OS(a.path())
	if err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(string(a), name), filepath.Join(a.path(), newName)); err != nil {
		return err
	}
	return to.Sync()
}
