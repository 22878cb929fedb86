package backup

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
)

// syncBytes is how much a NewFile writes between two syncs. One sync of a whole backup would stall
// the syncs of a node's log on the same disk.
const syncBytes = 1 << 20

// tempName matches the names that a NewFile has before Commit.
var tempName = regexp.MustCompile(`^\.drystone-[A-Z2-7]{26}\.tmp$`)

// NewFile is a file with mode 0600 that appears only when it is committed. If the file system
// allows it, the file has no name until then. So a crash leaves nothing behind, and a program that
// copies the directory sees no file that later vanishes. On other file systems it has a temporary
// name.
type NewFile struct {
	file     *os.File
	path     string
	temp     string // its temporary path; "" if it has none
	unsynced int
}

// Create opens a file that Commit will put at path.
func Create(path string) (*NewFile, error) {
	f := &NewFile{path: path, file: openUnnamed(filepath.Dir(path))}
	if f.file != nil {
		return f, nil
	}
	var err error
	f.temp = f.newTempPath()
	if f.file, err = os.OpenFile(f.temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return nil, err
	}
	return f, nil
}

func (f *NewFile) newTempPath() string {
	return filepath.Join(filepath.Dir(f.path), ".drystone-"+rand.Text()+".tmp")
}

func (f *NewFile) Write(b []byte) (int, error) {
	n, err := f.file.Write(b)
	if f.unsynced += n; err == nil && f.unsynced >= syncBytes {
		err = f.Sync()
	}
	return n, err
}

// Sync makes the content durable.
func (f *NewFile) Sync() error {
	if f.unsynced == 0 {
		return nil
	}
	f.unsynced = 0
	return f.file.Sync()
}

// Commit syncs the file, and gives it its name durably. It atomically replaces a file of that name.
// The file stays open for writing.
func (f *NewFile) Commit() error {
	err := f.Sync()
	if err == nil && f.temp == "" {
		if err = linkUnnamed(f.file, f.path); errors.Is(err, fs.ErrExist) {
			f.temp = f.newTempPath()
			err = linkUnnamed(f.file, f.temp)
		}
	}
	if err == nil && f.temp != "" {
		err = os.Rename(f.temp, f.path)
	}
	if err != nil {
		return err
	}
	f.temp = ""
	return syncDir(filepath.Dir(f.path))
}

// Close closes the file, and deletes it unless it was committed. It returns no error, because Sync
// and Commit report any failure to store the content.
func (f *NewFile) Close() {
	f.file.Close()
	if f.temp != "" {
		os.Remove(f.temp)
	}
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if errors.Is(err, fs.ErrPermission) {
		return nil // a write-only directory cannot be opened, and so cannot be synced
	} else if err != nil {
		return err
	}
	defer dir.Close()
	err = dir.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil // some network file systems cannot sync a directory
	}
	return err
}
