package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// OS is the directory at path, made with mode 0700 if there is none. Files are made with mode 0600:
// a log holds its users' data.
func OS(path string) (Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	if unused(path) {
		if err := syncAbove(path); err != nil {
			return nil, fmt.Errorf("create data directory: %w", err)
		}
	}
	return osDir(path), nil
}

// syncAbove makes the name of a new directory durable, and the names of all directories above it.
// An earlier start or a script may have made them without a sync. If this user or the file system
// cannot sync one, it is skipped. Only a disk that fails is an error.
func syncAbove(path string) error {
	dir, err := filepath.Abs(path)
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if failed := syncDir(filepath.Dir(dir)); errors.Is(failed, syscall.EIO) {
			err = failed
		}
	}
	return err
}

// unused says whether a directory has no file except the lock.
func unused(path string) bool {
	entries, err := os.ReadDir(path)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Name() != LockName
	})
}

type osDir string

func (d osDir) path(name string) string {
	assert(name != "" && name != "." && name != ".." && !strings.ContainsAny(name, `/\`),
		"disk: a name has no separator")
	return filepath.Join(string(d), name)
}

func (d osDir) Create(name string) (File, error) {
	return openOS(d.path(name), os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

func (d osDir) Open(name string) (File, error) { return openOS(d.path(name), os.O_RDWR) }

func (d osDir) OpenRead(name string) (File, error) { return openOS(d.path(name), os.O_RDONLY) }

func (d osDir) Rename(oldName, newName string) error {
	return os.Rename(d.path(oldName), d.path(newName))
}

func (d osDir) Remove(name string) error { return os.Remove(d.path(name)) }

func (d osDir) List() ([]string, error) {
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		if e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names, nil
}

func (d osDir) Sync() error { return syncDir(string(d)) }

func (d osDir) Free() (int64, error) { return free(string(d)) }

func (d osDir) Uncache(name string) {
	if f, err := os.Open(d.path(name)); err == nil { // the read that follows reports an error
		Uncache(f)
		f.Close()
	}
}

func syncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := syncOpenDir(f); err != nil {
		return fmt.Errorf("sync directory %s: %w", path, err)
	}
	return nil
}

type osFile struct {
	*os.File
	readOnly bool
	direct   bool   // see WriteDirectly
	aligned  []byte // the buffer of direct writes
}

func openOS(path string, flag int) (File, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return &osFile{File: f, readOnly: flag == os.O_RDONLY}, nil
}

func (f *osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f *osFile) Allocate(size int64) error {
	if err := allocate(f.File, size); err != nil {
		return &fs.PathError{Op: "allocate", Path: f.Name(), Err: err}
	}
	return nil
}

func (f *osFile) Datasync() error {
	// The kernel would allow it. But a caller that syncs a file which it cannot have written makes a
	// mistake.
	if f.readOnly {
		return &fs.PathError{Op: "datasync", Path: f.Name(), Err: fs.ErrPermission}
	}
	if err := datasync(f.File); err != nil {
		return &fs.PathError{Op: "datasync", Path: f.Name(), Err: err}
	}
	return nil
}

func (f *osFile) Refresh() error {
	if err := f.Datasync(); err != nil {
		return err
	}
	Uncache(f.File)
	return nil
}

// NoSync returns d without durability: Datasync and Sync do nothing. It is only for
// --unsafe-no-fsync. When the machine stops, acknowledged data is lost.
func NoSync(d Dir) Dir { return noSyncDir{d} }

type noSyncDir struct{ Dir }

func (d noSyncDir) Create(name string) (File, error) { return noSync(d.Dir.Create(name)) }
func (d noSyncDir) Open(name string) (File, error)   { return noSync(d.Dir.Open(name)) }
func (d noSyncDir) Sync() error                      { return nil }

type noSyncFile struct{ File }

func noSync(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return noSyncFile{f}, nil
}

func (noSyncFile) Datasync() error { return nil }
func (noSyncFile) Refresh() error  { return nil }
func (noSyncFile) WriteDirectly()  {} // each write would wait for the disk

func assert(ok bool, msg string) {
	if !ok {
		panic(msg)
	}
}
