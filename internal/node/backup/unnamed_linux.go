package backup

import (
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// openUnnamed returns a new file without a name in dir, or nil if it cannot create one.
func openUnnamed(dir string) *os.File {
	f, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
	if err != nil {
		return nil
	}
	if _, err := os.Stat(procPath(f)); err != nil { // linkUnnamed needs /proc
		f.Close()
		return nil
	}
	return f
}

// linkUnnamed gives a name to a file from openUnnamed.
func linkUnnamed(f *os.File, path string) error {
	err := unix.Linkat(unix.AT_FDCWD, procPath(f), unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW)
	if err != nil {
		return &os.PathError{Op: "link", Path: path, Err: err}
	}
	return nil
}

func procPath(f *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(f.Fd())) }
