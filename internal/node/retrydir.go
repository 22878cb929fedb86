package node

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// descriptorRetryInterval is the backoff between attempts to open a file when the process is out
// of file descriptors.
const descriptorRetryInterval = 50 * time.Millisecond

// retryDir retries opening a file while the process is out of file descriptors. That is no disk
// failure, and it passes when connections close. A write that waits too long counts as stalled, so
// a leader steps down.
type retryDir struct {
	disk.Dir
	log     *slog.Logger
	ending  <-chan struct{} // closed when the node stops, which ends the retries
	waiting atomic.Bool
	read    *atomic.Int64 // bytes read so far
}

func isOutOfDescriptors(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// retryOpen calls open until it no longer fails for lack of descriptors, or the node stops. Such a
// failure has no side effect, so the retry is safe.
func retryOpen[T any](d *retryDir, open func() (T, error)) (T, error) {
	v, err := open()
	for isOutOfDescriptors(err) {
		if !d.waiting.Swap(true) {
			d.log.Warn("out of file descriptors: waiting to open a file in the data directory",
				"cause", err)
		}
		select {
		case <-d.ending:
			return v, err
		case <-time.After(descriptorRetryInterval):
		}
		if v, err = open(); !isOutOfDescriptors(err) && d.waiting.Swap(false) {
			d.log.Info("file descriptors are available again")
		}
	}
	return v, err
}

func (d *retryDir) Create(name string) (disk.File, error) {
	return retryOpen(d, func() (disk.File, error) { return d.Dir.Create(name) })
}

func (d *retryDir) Open(name string) (disk.File, error) {
	return d.countReads(retryOpen(d, func() (disk.File, error) { return d.Dir.Open(name) }))
}

func (d *retryDir) OpenRead(name string) (disk.File, error) {
	return d.countReads(retryOpen(d, func() (disk.File, error) { return d.Dir.OpenRead(name) }))
}

func (d *retryDir) countReads(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return countingFile{f, d.read}, nil
}

// countingFile counts the bytes read from a file, so that a slow start can report its progress.
type countingFile struct {
	disk.File
	read *atomic.Int64
}

func (f countingFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(b, off)
	f.read.Add(int64(n))
	return n, err
}

func (d *retryDir) List() ([]string, error) { return retryOpen(d, d.Dir.List) }

// Sync retries only the opening of the directory. A failed fsync returns a different error, and is
// never retried.
func (d *retryDir) Sync() error {
	_, err := retryOpen(d, func() (struct{}, error) { return struct{}{}, d.Dir.Sync() })
	return err
}
