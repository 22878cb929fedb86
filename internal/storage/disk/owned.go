package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"
)

// An Owned returns these errors inside a *FullError. As on a full disk, its caller must go on and
// retry, because the caller's memory may hold the last copy of the data.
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
	osDir
	unlock func()
	former []*os.File // stay open, because a call may still be using their descriptors

	mu    sync.Mutex // is never held during I/O
	dir   *os.File
	files map[string]*fileID
}

type fileID struct{ device, inode uint64 }

func identify(dir int, name string) (fileID, error) {
	var s unix.Stat_t
	err := retryInterrupted(func() error { return unix.Fstatat(dir, name, &s, 0) })
	return fileID{uint64(s.Dev), s.Ino}, err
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
	path = makeAbsolute(path) // the program may change its working directory
	unlock, err := Lock(path)
	if err != nil {
		return nil, err
	}
	d := &Owned{osDir: osDir(path), unlock: unlock, files: map[string]*fileID{}}
	names, err := d.List()
	if err == nil {
		d.dir, err = os.Open(path)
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

// makeAbsolute returns an absolute path to the same directory, or path itself if this user cannot
// reach it from the root. filepath.Abs would resolve ".." against $PWD, which may name a link.
func makeAbsolute(path string) string {
	working, err := unix.Getwd()
	if err != nil || filepath.IsAbs(path) {
		return path
	}
	absolute := filepath.Join(working, path)
	if _, err := os.Stat(absolute); err != nil {
		return path
	}
	return absolute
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

// find identifies the file that has a name now. If there is none, the result matches no file.
func (d *Owned) find(name string) *fileID {
	id, _ := identify(d.descriptor(), name)
	return &id
}

// record sets the file that a name should have, or none for nil, and returns the previous one.
func (d *Owned) record(name string, id *fileID) (previous *fileID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	previous = d.files[name]
	if id == nil {
		delete(d.files, name)
	} else {
		d.files[name] = id
	}
	return previous
}

func (d *Owned) recorded(name string) *fileID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.files[name]
}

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
	var fd int
	err := retryInterrupted(func() (err error) {
		fd, err = unix.Openat(d.descriptor(), name, flag|unix.O_CLOEXEC, 0o600)
		return err
	})
	if err != nil {
		return nil, d.pathError("open", name, err)
	}
	return &osFile{File: os.NewFile(uintptr(fd), path), readOnly: flag == os.O_RDONLY}, nil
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
	if err == nil {
		d.record(name, d.find(name))
	}
	return file, err
}

// Rename implements Dir. Neither name is on record meanwhile, so that Missing reports neither.
func (d *Owned) Rename(oldName, newName string) error {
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
	d.record(name, nil)
	err := retryInterrupted(func() error { return unix.Unlinkat(d.descriptor(), name, 0) })
	return d.pathError("remove", name, err)
}

// SetAside implements Dir.
func (d *Owned) SetAside(name string) error {
	if d.IsDisplaced() {
		return d.pathError("set aside", name, unix.ENOENT)
	}
	d.record(name, nil)
	return d.osDir.SetAside(name)
}

// Sync implements Dir.
func (d *Owned) Sync() error { return syncOpenDir(d.current()) }

// Missing returns the names of the files that another process has deleted, renamed or replaced, in
// ascending order. It checks only the names that isWanted accepts.
func (d *Owned) Missing(isWanted func(name string) bool) (names []string) {
	d.mu.Lock()
	files := maps.Clone(d.files)
	d.mu.Unlock()
	for name, id := range files {
		if isWanted(name) && d.differs(name, *id) && d.recorded(name) == id {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (d *Owned) differs(name string, id fileID) bool {
	found, err := identify(d.descriptor(), name)
	return err == unix.ENOENT || err == nil && found != id
}

// IsDisplaced reports whether the path no longer leads to this directory.
func (d *Owned) IsDisplaced() bool {
	found, err := os.Stat(string(d.osDir))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR)
	}
	own, err := d.current().Stat()
	return err == nil && !os.SameFile(own, found)
}

// Reclaim takes the lock again if its file is gone. If another directory has taken the path, and
// accept returns nil for it, Reclaim moves there. It never creates a directory.
func (d *Owned) Reclaim(accept func(Dir) error) error {
	if !d.IsDisplaced() {
		return d.relock(d.descriptor())
	}
	dir, err := os.Open(string(d.osDir))
	if err != nil {
		return err
	}
	err = d.checkDevice(dir)
	if err == nil {
		err = accept(d.osDir)
	}
	if err == nil {
		err = syncAbove(string(d.osDir))
	}
	if err == nil {
		err = d.relock(int(dir.Fd()))
	}
	if err != nil {
		dir.Close()
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.former = append(d.former, d.dir)
	d.dir = dir
	return nil
}

// checkDevice refuses the mount point of a detached disk, unless this directory is deleted. The
// next boot would mount the disk again, and the node would start with outdated files.
func (d *Owned) checkDevice(other *os.File) error {
	var own, found unix.Stat_t
	err := errors.Join(unix.Fstat(d.descriptor(), &own), unix.Fstat(int(other.Fd()), &found))
	if err == nil && own.Nlink > 0 && own.Dev != found.Dev {
		return errors.New("its path now leads to another file system")
	}
	return err
}

// relock locks the directory at the path, which is open as dir, unless it has the locked file.
func (d *Owned) relock(dir int) error {
	found, err := identify(dir, LockName)
	if held := d.recorded(LockName); err == nil && (held == nil || *held == found) {
		return nil
	}
	unlock, err := Lock(string(d.osDir))
	if err != nil {
		return err
	}
	d.unlock()
	d.unlock = unlock
	found, _ = identify(dir, LockName) // if it is gone again, the next call notices
	d.record(LockName, &found)
	return nil
}
