package node

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// scarcePause is how often a file is tried again for which there was no descriptor.
const scarcePause = 50 * time.Millisecond

// patientDir waits for a descriptor when there is none left: no disk has failed, and connections
// come and go. A write that waits long counts as one that hangs, so the node gives up leadership.
type patientDir struct {
	disk.Dir
	log    *slog.Logger
	ending <-chan struct{} // the node ends: nothing is waited for
	waits  atomic.Bool
	read   *atomic.Int64 // counts bytes
}

func noDescriptor(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// try repeats what opens a file. It had no effect as long as it fails for want of a descriptor.
func try[T any](d *patientDir, open func() (T, error)) (T, error) {
	v, err := open()
	for noDescriptor(err) {
		if !d.waits.Swap(true) {
			d.log.Warn("no descriptor is left for a file of the data directory: the node waits until one "+
				"is free", "cause", err)
		}
		select {
		case <-d.ending:
			return v, err
		case <-time.After(scarcePause):
		}
		if v, err = open(); !noDescriptor(err) && d.waits.Swap(false) {
			d.log.Info("there are descriptors for files again")
		}
	}
	return v, err
}

func (d *patientDir) Create(name string) (disk.File, error) {
	return try(d, func() (disk.File, error) { return d.Dir.Create(name) })
}

func (d *patientDir) Open(name string) (disk.File, error) {
	return d.counted(try(d, func() (disk.File, error) { return d.Dir.Open(name) }))
}

func (d *patientDir) OpenRead(name string) (disk.File, error) {
	return d.counted(try(d, func() (disk.File, error) { return d.Dir.OpenRead(name) }))
}

func (d *patientDir) counted(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return countedFile{f, d.read}, nil
}

// countedFile counts what is read from it, so that a long start can say how far it is.
type countedFile struct {
	disk.File
	read *atomic.Int64
}

func (f countedFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	f.read.Add(int64(n))
	return n, err
}

func (d *patientDir) List() ([]string, error) { return try(d, d.Dir.List) }

// Sync opens the directory. No sync that was begun is repeated: that would fail otherwise.
func (d *patientDir) Sync() error {
	_, err := try(d, func() (struct{}, error) { return struct{}{}, d.Dir.Sync() })
	return err
}
