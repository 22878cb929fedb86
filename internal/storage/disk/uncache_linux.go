package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// Uncache drops the written pages of a file from the page cache. A file system may ignore that; the
// pages then stay.
func Uncache(f *os.File) {
	conn, err := f.SyscallConn()
	if err != nil {
		return
	}
	_ = conn.Control(func(fd uintptr) {
		_ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED)
	})
}
