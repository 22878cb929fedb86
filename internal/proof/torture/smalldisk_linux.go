package torture

import (
	"fmt"
	"os"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/process"
)

// apart gives the thread that starts processes a mount namespace of its own. It must be called
// once, before any process starts.
func apart(starter process.Starter) error {
	return starter.Do(func() error {
		if err := syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
			return err
		}
		return syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "")
	})
}

// mountSmall mounts a small disk at a path.
func mountSmall(starter process.Starter, path string) (*smallDisk, error) {
	d := &smallDisk{path: path, starter: starter}
	return d, starter.Do(func() error {
		if err := os.MkdirAll(path, 0o700); err != nil {
			return err
		}
		return syscall.Mount("tmpfs", path, "tmpfs", 0, fmt.Sprintf("size=%d", smallDiskBytes))
	})
}
