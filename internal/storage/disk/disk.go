// Package disk is the file system as package storage needs it: a flat directory whose entries are
// durable only after Sync, and files whose content is durable only after Datasync.
//
// OS is the real implementation. A running node uses it as an Owned, which notices deleted files.
// Package simdisk has the simulated one, which loses what was not synced.
package disk

import "io"

// Dir is one flat directory. Names have no separator.
type Dir interface {
	// Create makes a new empty file. The error is fs.ErrExist if there is one with this name.
	Create(name string) (File, error)
	// Open opens a file to read and write. The error is fs.ErrNotExist if there is none.
	Open(name string) (File, error)
	// OpenRead opens a file to read only.
	OpenRead(name string) (File, error)
	// Rename renames a file, and replaces one named newName. It is durable after Sync.
	Rename(oldName, newName string) error
	// Remove removes a file. It is durable after Sync.
	Remove(name string) error
	// List returns the names of all files, ascending.
	List() ([]string, error)
	// Sync makes the directory's entries durable.
	Sync() error
	// Free returns how many bytes the disk has room for. A quota may allow less.
	Free() (int64, error)
	// Uncache asks the system to drop a file from the page cache, so that reads reach the disk.
	Uncache(name string)
	// SetAside moves a file into the subdirectory AsideName. It is durable after Sync.
	SetAside(name string) error
	// ClearAside removes all files that were set aside.
	ClearAside() error
}

// File is an open file.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size is the file's length in bytes.
	Size() (int64, error)
	// Truncate sets the file's length.
	Truncate(size int64) error
	// Allocate reserves room for the first size bytes, without changing the file. If the disk has too
	// little room, it fails at once, before anything is written. Some systems cannot reserve room;
	// then it does nothing.
	Allocate(size int64) error
	// WriteDirectly asks the system to let writes bypass the page cache, which makes a write and its
	// Datasync faster. They still need that Datasync. Afterwards the file may only be written, by one
	// goroutine at a time. Writes go through the cache again if the system refuses, or from the first
	// one that is not a whole number of DirectUnits.
	WriteDirectly()
	// Datasync makes the file's content and length durable. After an error the file must not be used
	// any more: it is not known what the disk holds, and another Datasync may succeed without writing
	// anything.
	Datasync() error
	// Refresh makes durable what an earlier process has written. Later reads then return what is on
	// the disk, and not what a failed sync has left only in the page cache.
	Refresh() error
}
