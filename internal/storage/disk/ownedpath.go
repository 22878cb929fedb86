package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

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

// Path returns the path at which a restart would look for the directory. That is normally the
// absolute path, because the process may change its working directory. But renaming the working
// directory breaks the absolute path, and leaves a relative one valid. So if the absolute path is
// gone, and the process has not changed its working directory, Path returns the path that was
// passed to Own.
func (d *Owned) Path() string {
	if d.given == d.absolute {
		return d.given
	}
	if _, err := os.Stat(d.absolute); err != nil && d.hasSameWorkingDir() {
		return d.given
	}
	return d.absolute
}

func (d *Owned) hasSameWorkingDir() bool {
	working, _ := os.Stat(".")
	return os.SameFile(working, d.working)
}

// IsDisplaced reports whether the path no longer leads to this directory.
func (d *Owned) IsDisplaced() bool {
	if !filepath.IsAbs(d.absolute) && !d.hasSameWorkingDir() {
		return false // the path is relative to a former working directory, so it cannot be checked
	}
	found, err := os.Stat(d.Path())
	if err != nil {
		return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR)
	}
	own, err := d.current().Stat()
	return err == nil && !os.SameFile(own, found)
}

// Reclaim locks the directory again if the lock file is gone. If another directory has taken the
// path, and accept returns nil for it, d switches to that directory. Reclaim never creates a
// directory.
func (d *Owned) Reclaim(accept func(Dir) error) error {
	path := d.Path()
	if !d.IsDisplaced() {
		return d.relock(path, d.descriptor())
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	err = d.checkDevice(dir)
	if err == nil {
		err = accept(osDir(path))
	}
	if err == nil {
		err = syncAbove(path)
	}
	if err == nil {
		err = d.relock(path, int(dir.Fd()))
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

// checkDevice returns an error if other, the directory that is now at d's path, is on another
// device. That probably means that d's disk was unmounted, and other is the bare mount point. If
// the node wrote there, the next boot would mount the disk again, and the node would start with
// outdated files. Another device is allowed if d's directory was deleted.
func (d *Owned) checkDevice(other *os.File) error {
	var own, found unix.Stat_t
	err := errors.Join(unix.Fstat(d.descriptor(), &own), unix.Fstat(int(other.Fd()), &found))
	if err == nil && own.Nlink > 0 && own.Dev != found.Dev {
		return errors.New("its path now leads to another file system")
	}
	return err
}

// relock locks the directory at path, which is open as dir. It does nothing if the lock file there
// is still the one that d has locked.
func (d *Owned) relock(path string, dir int) error {
	found, err := identify(dir, LockName)
	if err != nil && err != unix.ENOENT {
		return err // d may still hold the lock, and locking again would conflict with it
	}
	if held := d.recorded(LockName); err == nil && (held == nil || held.hasInodeOf(found)) {
		return nil
	}
	unlock, err := Lock(path)
	if err != nil {
		return err
	}
	d.unlock()
	d.unlock = unlock
	found, _ = identify(dir, LockName) // if the lock file is gone again, the next call notices
	d.record(LockName, &found)
	return nil
}
