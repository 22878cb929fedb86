package recoverycmd

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// If all nodes lose their disks, they form a new, empty cluster. A nightly backup of that cluster
// would overwrite the last copy of the data. So before backup replaces the file of another cluster,
// it keeps that file under a second name.

// clusterID matches the cluster IDs that are safe to use in a file name.
var clusterID = regexp.MustCompile(`^[0-9a-f]{1,64}$`)

// formerFile is a file that a backup is about to replace, and that may be another cluster's backup.
type formerFile struct {
	path    string // not a symbolic link
	cluster string // "" if readErr is set
	index   uint64 // the log index of the backup's state
	readErr error  // why the file's cluster ID could not be read
	movedTo string // the file's name, if keep had to rename it
}

// findFormerFile returns the file at path if it must be kept before a backup of cluster replaces
// it. It returns nil if the file is missing, is a backup of the same cluster, or is not a backup.
func findFormerFile(path, cluster string) *formerFile {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return &formerFile{path: path, readErr: err}
	}
	defer file.Close()
	source, err := backup.OpenStream(file, "it", nil)
	damage, damaged := errors.AsType[*backup.DamageError](err)
	switch {
	case errors.Is(err, backup.ErrExport), damaged && damage.Offset < backup.HeaderOffset:
		return nil
	case err != nil:
		return &formerFile{path: path, readErr: err}
	case source.Cluster == cluster:
		return nil
	case !clusterID.MatchString(source.Cluster):
		return &formerFile{path: path, readErr: errors.New("its cluster ID is invalid")}
	}
	return &formerFile{path: path, cluster: source.Cluster, index: source.Last().Index}
}

// describe returns a description of the file for messages, such as "the backup of another cluster
// (ID)".
func (f *formerFile) describe() string {
	if f.readErr != nil {
		return fmt.Sprintf("a file that may be another cluster's backup (%s)", words.File(f.readErr))
	}
	return fmt.Sprintf("the backup of another cluster (%s)", f.cluster)
}

// keep durably stores the file's content under a second name, PATH.CLUSTER or PATH.unknown, and
// returns that name. It replaces an older backup of the same cluster. If any other file already has
// the name, keep appends a number to it. The original file stays in place, unless it can be neither
// read nor linked. So the caller must call putBack if it does not replace the file.
func (f *formerFile) keep() (string, error) {
	first := f.path + "." + f.cluster
	if f.readErr != nil {
		first = f.path + ".unknown"
	}
	name := first
	for number := 2; ; number++ {
		_, err := os.Lstat(name)
		if errors.Is(err, fs.ErrNotExist) {
			err := f.duplicate(name)
			if err != nil && f.readErr != nil && !errors.Is(err, fs.ErrExist) {
				err = f.moveTo(name)
			}
			if err != nil {
				return "", err
			}
			break
		} else if err != nil {
			return "", err
		}
		if isDuplicate(name, f.path) { // an earlier run has already kept the file
			break
		}
		if f.supersedes(name) {
			if err := f.replace(name); err != nil {
				return "", err
			}
			break
		}
		name = fmt.Sprintf("%s.%d", first, number)
	}
	// Ignore an error of Chmod, as for another user's file or on a file system without modes. The
	// content is then no more exposed than before, so the new backup should still be saved.
	_ = os.Chmod(name, 0o600)
	return name, syncParent(name)
}

// supersedes reports whether name is a backup of the same cluster that is not newer than the file.
// It also verifies the whole file, because a damaged backup must not replace an intact one.
func (f *formerFile) supersedes(name string) bool {
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() || f.readErr != nil {
		return false
	}
	kept := findFormerFile(name, "")
	if kept == nil || kept.cluster != f.cluster || kept.index > f.index {
		return false
	}
	file, err := os.Open(f.path)
	if err != nil {
		return false
	}
	defer file.Close()
	_, err = backup.Verify(file, "it")
	return err == nil
}

// replace atomically gives the existing file name the content of f.
func (f *formerFile) replace(name string) error {
	staged := filepath.Join(filepath.Dir(name), "."+rand.Text()+".tmp")
	if err := f.duplicate(staged); err != nil {
		return err
	}
	defer os.Remove(staged)
	return os.Rename(staged, name)
}

// moveTo renames the file. Unlike a link or a copy, that needs no permission for the file itself,
// which may belong to root after one backup with sudo.
func (f *formerFile) moveTo(name string) error {
	if err := os.Rename(f.path, name); err != nil {
		return err
	}
	f.movedTo = name
	return nil
}

// putBack undoes moveTo, unless a new file has taken the path. It reports whether it has done so.
func (f *formerFile) putBack() bool {
	if _, err := os.Lstat(f.path); f.movedTo == "" || !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	return os.Rename(f.movedTo, f.path) == nil
}

// duplicate creates name with the file's content, as a hard link or as a copy. If one method fails,
// it tries the other.
//
// A link needs neither disk space nor read permission, so it comes first if the file has mode 0600
// or f.readErr is set. Otherwise a copy comes first: keep sets the mode of name to 0600, and
// through a link that would change the mode of the original file too.
func (f *formerFile) duplicate(name string) error {
	info, err := os.Stat(f.path)
	if err != nil {
		return err
	}
	if (info.Mode().Perm() == 0o600 || f.readErr != nil) && os.Link(f.path, name) == nil {
		return nil
	}
	err = copyToNewFile(f.path, name)
	// A link may still work if the disk has no space for a copy.
	if err != nil && os.Link(f.path, name) == nil {
		return nil
	}
	return err
}

// copyToNewFile copies a file to a name that must not exist. It leaves no partial copy behind.
func copyToNewFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := backup.Create(to)
	if err != nil {
		return err
	}
	defer target.Close()
	if _, err := io.Copy(target, source); err != nil {
		return err
	}
	// target.Commit would overwrite a file that another process has created at this name meanwhile.
	// Creating the name exclusively first detects that.
	claim, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	claim.Close()
	if err := target.Commit(); err != nil {
		os.Remove(to)
		return err
	}
	return nil
}

// isDuplicate reports whether name is a regular file with the same content as path. A symbolic link
// does not count: it may point to path, which is about to be replaced.
func isDuplicate(name, path string) bool {
	a, errA := os.Lstat(name)
	b, errB := os.Lstat(path)
	if errA != nil || errB != nil || !a.Mode().IsRegular() || a.Size() != b.Size() {
		return false
	}
	if os.SameFile(a, b) {
		return true
	}
	sumA, errA := hashFile(name)
	sumB, errB := hashFile(path)
	return errA == nil && errB == nil && bytes.Equal(sumA, sumB)
}

func hashFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, file)
	return hash.Sum(nil), err
}

// syncParent syncs the directory that contains path, to make the file's name durable. It returns
// nil if the directory is unreadable, or its file system cannot sync a directory.
func syncParent(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if err == nil {
		err = dir.Sync()
		dir.Close()
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) ||
		errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
