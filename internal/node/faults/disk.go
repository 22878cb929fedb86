package faults

import (
	"io/fs"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Dir returns a directory whose writes meet the faults of the disk. Reads never do: what a node
// has read lately is in memory.
func (f *Faults) Dir(d disk.Dir) disk.Dir { return dir{d, f} }

// writes lets a write go on when no fault of the disk is in its way any more. An error says that
// this sync fails. No later one may be tried.
func (f *Faults) writes(name string, sync bool) error {
	if !f.onDisk.Load() {
		return nil
	}
	f.mu.Lock()
	var hangs *fault
	for _, a := range f.all {
		switch {
		case a.FailSync && sync:
			f.heal(func(b *fault) bool { return a == b })
			f.recount()
			f.mu.Unlock()
			return &fs.PathError{Op: "datasync", Path: name, Err: syscall.EIO}
		case a.StallMs > 0:
			hangs = a
		}
	}
	if hangs != nil && !hangs.began {
		hangs.began = true
		time.AfterFunc(time.Duration(hangs.StallMs)*time.Millisecond, func() { f.end(hangs) })
	}
	f.mu.Unlock()
	if hangs == nil {
		return nil
	}
	<-hangs.healed
	return f.writes(name, sync) // another may be in its way
}

// end ends a fault, unless it was healed.
func (f *Faults) end(a *fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.heal(func(b *fault) bool { return a == b })
	f.recount()
}

type dir struct {
	disk.Dir
	of *Faults
}

type file struct {
	disk.File
	name string
	of   *Faults
}

func (d dir) file(name string, f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return file{f, name, d.of}, nil
}

func (d dir) Create(name string) (disk.File, error) {
	if err := d.of.writes(name, false); err != nil {
		return nil, err
	}
	f, err := d.Dir.Create(name)
	return d.file(name, f, err)
}

func (d dir) Open(name string) (disk.File, error) {
	f, err := d.Dir.Open(name)
	return d.file(name, f, err)
}

func (d dir) Rename(oldName, newName string) error {
	if err := d.of.writes(oldName, false); err != nil {
		return err
	}
	return d.Dir.Rename(oldName, newName)
}

func (d dir) Remove(name string) error {
	if err := d.of.writes(name, false); err != nil {
		return err
	}
	return d.Dir.Remove(name)
}

func (d dir) Sync() error {
	if err := d.of.writes("the directory", true); err != nil {
		return err
	}
	return d.Dir.Sync()
}

func (f file) WriteAt(b []byte, off int64) (int, error) {
	if err := f.of.writes(f.name, false); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, off)
}

func (f file) Truncate(size int64) error {
	if err := f.of.writes(f.name, false); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f file) Datasync() error {
	if err := f.of.writes(f.name, true); err != nil {
		return err
	}
	return f.File.Datasync()
}
