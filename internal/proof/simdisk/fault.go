package simdisk

import (
	"fmt"
	"io/fs"
	"strings"
	"syscall"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Fault is an error that happens once, at the next operation for which it is possible.
type Fault uint8

// The faults that can be armed.
const (
	// SyncFails: a Datasync fails. What it should have written still reads back and will never be
	// written; the next Datasync reports success.
	SyncFails Fault = iota
	// WriteShort: a write stops halfway, and returns an error. There is always an error, because
	// os.File continues after a short write of the kernel.
	WriteShort
	// WriteLost: a Datasync succeeds, but one write before it, or a sector of it, has not reached the
	// disk. The old content is still there. Reads return the new content until it leaves the page
	// cache.
	WriteLost
	// WriteMisdirected: like WriteLost, and the bytes went to another place of this or another file.
	WriteMisdirected
	// ReadFails: a read fails.
	ReadFails

	faults
)

var faultNames = [faults]string{"sync fails", "write is cut short", "write is lost",
	"write is misdirected", "read fails"}

func (f Fault) String() string { return faultNames[f] }

// Strike is a fault that has happened.
type Strike struct {
	Fault Fault
	Place disk.Place
	To    disk.Place // WriteMisdirected: where the bytes went
}

func (s Strike) String() string {
	if s.Fault == WriteMisdirected {
		return fmt.Sprintf("%v: %v to %v", s.Fault, s.Place, s.To)
	}
	return fmt.Sprintf("%v: %v", s.Fault, s.Place)
}

// armed is a fault that has not happened yet.
type armed struct {
	fault  Fault
	prefix string
}

// Arm lets a fault happen once, at the next possible operation on a file whose name begins with
// prefix. The disk's random generator decides on the place.
func (m *Mem) Arm(f Fault, prefix string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.armed = append(m.armed, armed{f, prefix})
}

// Disarm forgets the faults that have not struck.
func (m *Mem) Disarm() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.armed = nil
}

// Struck returns the armed faults that have happened since it was last called, oldest first.
func (m *Mem) Struck() []Strike {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.struck
	m.struck = nil
	return s
}

// strikes says whether a fault is armed for a file, and disarms it.
func (m *Mem) strikes(f Fault, name string) bool {
	for i, a := range m.armed {
		if a.fault == f && strings.HasPrefix(name, a.prefix) {
			m.armed = append(m.armed[:i:i], m.armed[i+1:]...)
			return true
		}
	}
	return false
}

// struckAt notes that a fault has happened.
func (m *Mem) struckAt(f Fault, name string, at, n int64) {
	place := disk.Place{File: name, Offset: at, Length: n}
	m.struck = append(m.struck, Strike{Fault: f, Place: place})
}

// ioError is what a device that fails makes of an operation.
func ioError(kind OpKind, name string) error {
	return &fs.PathError{Op: kind.String(), Path: name, Err: syscall.EIO}
}
