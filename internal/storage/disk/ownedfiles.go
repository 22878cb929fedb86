package disk

import (
	"maps"
	"slices"

	"golang.org/x/sys/unix"
)

// fileID identifies a file of an Owned.
type fileID struct {
	device, inode    uint64
	size, modifiedNs int64
	isWritable       bool // it is open for writing
}

func identify(dir int, name string) (fileID, error) {
	var s unix.Stat_t
	err := retryInterrupted(func() error { return unix.Fstatat(dir, name, &s, 0) })
	return fileID{device: uint64(s.Dev), inode: s.Ino, size: s.Size, modifiedNs: s.Mtim.Nano()}, err
}

func (id fileID) hasInodeOf(found fileID) bool {
	return id.device == found.device && id.inode == found.inode
}

// matches reports whether found is the same file. Some shared folders give a closed file a new
// inode number once it has left the kernel's cache. So a file that is not open for writing also
// matches by its size and modification time.
func (id fileID) matches(found fileID) bool {
	isUnchanged := id.size == found.size && id.modifiedNs == found.modifiedNs
	return id.hasInodeOf(found) || !id.isWritable && isUnchanged
}

// find returns the fileID of the file that has the given name now. If no such file exists, it
// returns an ID that matches no file. On any other error it returns nil.
func (d *Owned) find(name string) *fileID {
	id, err := identify(d.descriptor(), name)
	if err != nil && err != unix.ENOENT {
		return nil
	}
	return &id
}

// record stores id as the file that is expected under name, and returns the previous record. A nil
// id deletes the record.
func (d *Owned) record(name string, id *fileID) (previous *fileID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	previous = d.files[name]
	if id == nil {
		delete(d.files, name)
	} else {
		d.files[name] = id
	}
	return previous
}

func (d *Owned) recorded(name string) *fileID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.files[name]
}

// setWritable records whether a file is open for writing, along with its current size and
// modification time. It does nothing if another file has taken the name.
func (d *Owned) setWritable(name string, isWritable bool) {
	found, err := identify(d.descriptor(), name)
	found.isWritable = isWritable
	d.mu.Lock()
	defer d.mu.Unlock()
	if id := d.files[name]; err == nil && id != nil && id.matches(found) {
		d.files[name] = &found
	}
}

// writableFile is a file of an Owned that is open for writing. Its Close records the final size and
// modification time.
type writableFile struct {
	*osFile
	dir  *Owned
	name string
}

func (f writableFile) Close() error {
	f.dir.setWritable(f.name, false)
	return f.osFile.Close()
}

// Missing returns the names of the files that another process has deleted, renamed or replaced, in
// ascending order. It checks only the names that isWanted accepts.
func (d *Owned) Missing(isWanted func(name string) bool) (names []string) {
	d.mu.Lock()
	files := maps.Clone(d.files)
	d.mu.Unlock()
	for name, id := range files {
		if isWanted(name) && d.differs(name, *id) && d.recorded(name) == id {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (d *Owned) differs(name string, id fileID) bool {
	found, err := identify(d.descriptor(), name)
	return err == unix.ENOENT || err == nil && !id.matches(found)
}
