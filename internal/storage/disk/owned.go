package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// The methods of Owned return these errors inside a *FullError, so that the caller treats deleted
// files like a full disk. It must keep running and retry, because its memory may hold the last copy
// of the data.
var (
	ErrDeleted    = errors.New("deleted by another process")
	ErrDirDeleted = fmt.Errorf("the directory was %w", ErrDeleted)
)

// Owned is the locked directory of a running node. It opens, renames and removes files through a
// descriptor of the directory, so it follows a rename, and does not write into another directory
// that takes the path. It records its files, to report those that another process has taken away.
//
// Only one goroutine at a time may call Reclaim or Close.
type Owned struct {
	given    string      // the path as it was passed to Own
	absolute string      // the result of makeAbsolute for that path
	working  fs.FileInfo // the working directory at the time of Own

	hasOtherData atomic.Bool

	unlock func()
	// former holds the directories that d used before Reclaim switched to another. They stay open,
	// because a concurrent call may still be using their descriptors.
	former []*os.File

	mu    sync.Mutex // is never held during I/O
	dir   *os.File
	files map[string]*fileID
}

func retryInterrupted(call func() error) error {
	for {
		if err := call(); err != unix.EINTR {
			return err
		}
	}
}

// Own locks the directory at path, which must exist. See Lock.
func Own(path string) (*Owned, error) {
	absolute := makeAbsolute(path)
	unlock, err := Lock(absolute)
	if err != nil {
		return nil, err
	}
	d := &Owned{given: path, absolute: absolute, unlock: unlock, files: map[string]*fileID{}}
	d.working, _ = os.Stat(".") // after an error it is nil, which matches no directory
	names, err := d.List()
	if err == nil {
		d.dir, err = os.Open(absolute)
	}
	if err != nil {
		unlock()
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	for _, name := range names {
		d.record(name, d.find(name))
	}
	return d, nil
}

// Close unlocks the directory.
func (d *Owned) Close() {
	for _, dir := range append(d.former, d.current()) {
		dir.Close()
	}
	d.unlock()
}

func (d *Owned) current() *os.File {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.dir
}

func (d *Owned) descriptor() int { return int(d.current().Fd()) }

func (d *Owned) path(name string) string { return osDir(d.absolute).path(name) }

// SetHasOtherData records whether another node's data is in the directory. While has is true,
// changes to the directory fail as if it were deleted.
func (d *Owned) SetHasOtherData(has bool) { d.hasOtherData.Store(has) }

// pathError describes a failed call on a file. It returns nil for nil.
func (d *Owned) pathError(op, name string, err error) error {
	if err == nil {
		return nil
	}
	failure := &fs.PathError{Op: op, Path: d.path(name), Err: err}
	if err == unix.ENOENT && d.recorded(name) != nil {
		return &FullError{fmt.Errorf("%w: %w", failure, ErrDeleted)}
	}
	return failure
}

func (d *Owned) open(name string, flag int) (File, error) {
	path := d.path(name)
	if flag != os.O_RDONLY && d.hasOtherData.Load() {
		return nil, d.pathError("open", name, unix.ENOENT)
	}
	var fd int
	err := retryInterrupted(func() (err error) {
		fd, err = unix.Openat(d.descriptor(), name, flag|unix.O_CLOEXEC, 0o600)
		return err
	})
	if err != nil {
		return nil, d.pathError("open", name, err)
	}
	file := &osFile{File: os.NewFile(uintptr(fd), path), readOnly: flag == os.O_RDONLY}
	if file.readOnly {
		return file, nil
	}
	if flag&os.O_CREATE != 0 {
		d.record(name, d.find(name))
	}
	d.setWritable(name, true)
	return writableFile{file, d, name}, nil
}

// Open implements Dir.
func (d *Owned) Open(name string) (File, error) { return d.open(name, os.O_RDWR) }

// OpenRead implements Dir.
func (d *Owned) OpenRead(name string) (File, error) { return d.open(name, os.O_RDONLY) }

// Create implements Dir.
func (d *Owned) Create(name string) (File, error) {
	file, err := d.open(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &FullError{&fs.PathError{Op: "create", Path: d.path(name), Err: ErrDirDeleted}}
	}
	return file, err
}

// Rename implements Dir. During the rename, d does not track either name, so that a concurrent call
// of Missing does not report the file as taken away.
func (d *Owned) Rename(oldName, newName string) error {
	if d.hasOtherData.Load() {
		return d.pathError("rename", oldName, unix.ENOENT)
	}
	moved := d.record(oldName, nil)
	replaced := d.record(newName, nil)
	dir := d.descriptor()
	err := retryInterrupted(func() error { return unix.Renameat(dir, oldName, dir, newName) })
	if err == nil {
		d.record(newName, d.find(newName))
		return nil
	}
	d.record(newName, replaced)
	d.record(oldName, moved)
	return d.pathError("rename", oldName, err)
}

// Remove implements Dir.
func (d *Owned) Remove(name string) error {
	own := d.record(name, nil)
	if d.hasOtherData.Load() {
		// Another node's data is in the directory, so remove only a file that this node has written. Such
		// a file must go: a released segment that stayed would leave a gap in the log.
		if found, _ := identify(d.descriptor(), name); own == nil || *own != found {
			return d.pathError("remove", name, unix.ENOENT)
		}
	}
	err := retryInterrupted(func() error { return unix.Unlinkat(d.descriptor(), name, 0) })
	return d.pathError("remove", name, err)
}

// SetAside implements Dir.
func (d *Owned) SetAside(name string) error {
	if d.IsDisplaced() || d.hasOtherData.Load() {
		return d.pathError("set aside", name, unix.ENOENT)
	}
	d.record(name, nil)
	return osDir(d.Path()).SetAside(name)
}

// ClearAside implements Dir.
func (d *Owned) ClearAside() error { return osDir(d.Path()).ClearAside() }

// List implements Dir.
func (d *Owned) List() ([]string, error) { return osDir(d.Path()).List() }

// Free implements Dir.
func (d *Owned) Free() (int64, error) { return free(d.Path()) }

// Uncache implements Dir.
func (d *Owned) Uncache(name string) { osDir(d.Path()).Uncache(name) }

// Sync implements Dir.
func (d *Owned) Sync() error { return syncOpenDir(d.current()) }
