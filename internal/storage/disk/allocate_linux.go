package disk

import (
	"cmp"
	"errors"
	"os"
	"syscall"
)

// free is the room that the file system of path has for this user.
func free(path string) (int64, error) {
	s, err := statfs(path)
	return bytesOf(s.Bavail, &s), err
}

// Capacity returns the size of the file system of path in bytes, or 0 if that is not known.
func Capacity(path string) int64 {
	s, _ := statfs(path)
	return bytesOf(s.Blocks, &s)
}

// bytesOf converts one of the block counts in s to bytes. Their unit is f_frsize. f_bsize is only
// the best size for a transfer, and 256 times larger on virtiofs; as in df, it is the fallback.
func bytesOf(blocks uint64, s *syscall.Statfs_t) int64 {
	return int64(blocks) * int64(cmp.Or(s.Frsize, s.Bsize))
}

func statfs(path string) (s syscall.Statfs_t, err error) {
	for {
		if err = syscall.Statfs(path, &s); err != syscall.EINTR {
			return s, err
		}
	}
}

// keepSize is FALLOC_FL_KEEP_SIZE: the file's length stays as it is.
const keepSize = 1

// allocate takes room for a file's first size bytes. A file system that cannot do so has nothing to
// say: the write itself will tell.
func allocate(f *os.File, size int64) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var full error
	err = conn.Control(func(fd uintptr) {
		for {
			if full = syscall.Fallocate(int(fd), keepSize, 0, size); full != syscall.EINTR {
				return
			}
		}
	})
	if err == nil && (errors.Is(full, syscall.ENOSPC) || errors.Is(full, syscall.EDQUOT)) {
		err = full
	}
	return err
}
