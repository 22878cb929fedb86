package torture

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/process"
)

// smallDiskBytes is enough for the data of a node in a run, and little enough to be filled quickly.
const smallDiskBytes = 64 << 20

// smallDisk is a file system of its own, small enough to be filled. Only the thread that starts
// processes, and the processes that it starts, see its mount. So the kernel removes it when they
// end, even if this process is killed.
type smallDisk struct {
	path    string
	starter process.Starter
}

func (d *smallDisk) ballast() string { return filepath.Join(d.path, "ballast") }

// fill leaves no byte free.
func (d *smallDisk) fill() error {
	return d.starter.Do(func() error {
		f, err := os.Create(d.ballast())
		if err != nil {
			return err
		}
		defer f.Close()
		for size := 1 << 20; size > 0; size /= 4 { // in smaller and smaller pieces
			for err == nil {
				_, err = f.Write(make([]byte, size))
			}
			if !errors.Is(err, syscall.ENOSPC) {
				return err
			}
			err = nil
		}
		return nil
	})
}

// free makes the disk empty enough again.
func (d *smallDisk) free() error {
	return d.starter.Do(func() error { return os.Remove(d.ballast()) })
}

// save copies the files of a node to a directory that all processes can see.
func (d *smallDisk) save(to string) error {
	return d.starter.Do(func() error { return os.CopyFS(to, os.DirFS(filepath.Join(d.path, "data"))) })
}
