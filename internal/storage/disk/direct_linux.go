package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// setDirect turns O_DIRECT on or off for a file, and reports whether the system did so.
func setDirect(f *os.File, on bool) (ok bool) {
	conn, err := f.SyscallConn()
	if err != nil {
		return false
	}
	_ = conn.Control(func(fd uintptr) { // ok stays false if the file is closed
		flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
		if flags &^= unix.O_DIRECT; on {
			flags |= unix.O_DIRECT
		}
		if err == nil {
			_, err = unix.FcntlInt(fd, unix.F_SETFL, flags)
		}
		ok = err == nil
	})
	return ok
}
