package backup

import (
	"bufio"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// maxLogBytes is the size at which a log file is closed. Only the newest log file grows, so this
// bounds how much a starting node has to read, and how much an incremental copy of the subfolder
// must transfer a second time.
const maxLogBytes = 64 << 20

// chain is the newest full backup of a subfolder and the log files after it, open for appending.
// After an error it must be closed, and opened again from what the subfolder really holds.
type chain struct {
	dir    string
	origin Origin

	state    chainState
	last     uint64    // the highest index in the subfolder
	lastFull time.Time // when the newest full backup was created
	files    []string  // the paths of the full backup and the committed log files after it
	// tail identifies the entry at index last, as openChain found it. It is nil if no log file has
	// that entry.
	tail *fingerprint

	log *logFile // the open log file; nil until the next entry is appended
}

type chainState int

const (
	chainBroken  chainState = iota // a full backup must come before the next entry
	chainPending                   // the chain's full backup is being written; its log file is hidden
	chainIntact
)

// fingerprint distinguishes entries with the same index.
type fingerprint struct {
	term uint64
	sum  uint32
}

func fingerprintOf(e *Entry) fingerprint {
	return fingerprint{uint64(e.Term), crc32.Checksum(e.Data, castagnoli)}
}

type logFile struct {
	*NewFile
	buffer    *bufio.Writer
	records   *encoder
	committed bool
}

// openChain creates the subfolder if it is missing, and finds where its log ends.
func openChain(dir string, origin Origin) (*chain, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := syncDir(filepath.Dir(dir)); err != nil {
		return nil, err
	}
	l, err := list(dir)
	if err == nil {
		err = removeAll(l.temps)
	}
	c := &chain{dir: dir, origin: origin}
	for err == nil && c.tail == nil && len(l.logs) > 0 {
		if err = c.trimLog(l.logs[len(l.logs)-1].path); c.tail == nil {
			l.logs = l.logs[:len(l.logs)-1]
		}
	}
	if err != nil {
		return nil, err
	}
	current := l.current()
	if len(current) == 0 {
		return c, nil
	}
	full := current[0]
	if full.index > c.last {
		c.last, c.tail = full.index, nil
	}
	if len(current) == 1 || current[1].index == full.index+1 {
		c.state, c.lastFull = chainIntact, full.created
		for _, f := range current {
			c.files = append(c.files, f.path)
		}
	}
	return c, nil
}

// trimLog finds the last entry of the newest log file, and truncates the bytes that a crash or a
// failed write has left after it. It deletes a file without entries, and keeps a copy of a damaged
// file.
func (c *chain) trimLog(path string) error {
	err := readFile(path, nil, func(d *decoder) error {
		return d.readEntries(func(e *Entry) bool {
			c.last, c.tail = uint64(e.Index), new(fingerprintOf(e))
			return true
		})
	})
	damage, damaged := errors.AsType[*DamageError](err)
	if damaged && !damage.Cut {
		_, err = setAside(damage)
		damaged = false
	}
	switch {
	case err != nil && !damaged:
		return err
	case c.tail == nil:
		return removeAll([]string{path})
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if damaged {
		if err := f.Truncate(damage.Offset); err != nil {
			return err
		}
	}
	// Sync the file: its end may be only in the page cache, and the next log file continues from it.
	return f.Sync()
}

// checkFiles returns an error if a file of the chain is no longer in the subfolder.
func (c *chain) checkFiles(l listing) error {
	present := map[string]bool{}
	for _, f := range slices.Concat(l.fulls, l.logs) {
		present[f.path] = true
	}
	for _, path := range c.files {
		if !present[path] {
			return &fs.PathError{Op: "find", Path: path, Err: errFileRemoved}
		}
	}
	if c.log == nil || !c.log.committed {
		return nil
	}
	open, err := c.log.file.Stat()
	if err != nil {
		return err
	}
	named, err := os.Stat(c.log.path)
	if err == nil && (!os.SameFile(open, named) || named.Size() < c.log.records.written) {
		err = &fs.PathError{Op: "find", Path: c.log.path, Err: errFileRemoved}
	}
	return err
}

var errFileRemoved = errors.New("one of its files was removed or replaced")

// append writes the entries that follow c.last, and makes them durable.
func (c *chain) append(entries []Entry) error {
	if c.log == nil {
		file, err := Create(filepath.Join(c.dir, formatLogName(c.last+1)))
		if err != nil {
			return err
		}
		c.log = &logFile{NewFile: file, buffer: bufio.NewWriterSize(file, chunkBytes)}
		c.log.records = newEncoder(c.log.buffer, Header{
			Kind: KindLog, Origin: c.origin, Position: entries[0].position(), Created: time.Now(),
		})
	}
	for i := range entries {
		c.log.records.entry(&entries[i])
	}
	if err := errors.Join(c.log.records.err, c.log.buffer.Flush()); err != nil {
		return err
	}
	if err := c.log.Sync(); err != nil {
		return err
	}
	c.last += uint64(len(entries))
	return c.commitLog()
}

// commitLog gives the open log file its name in the subfolder, and closes the file if it is large.
// It does nothing until the chain is intact.
func (c *chain) commitLog() error {
	if c.log == nil || c.state != chainIntact {
		return nil
	}
	if !c.log.committed {
		if err := c.log.Commit(); err != nil {
			return err
		}
		c.log.committed, c.files = true, append(c.files, c.log.path)
	}
	if c.log.records.written >= maxLogBytes {
		c.closeLog()
	}
	return nil
}

func (c *chain) closeLog() {
	if c.log != nil {
		c.log.Close()
		c.log = nil
	}
}

// beginFull prepares for a full backup at index. If the chain is not intact, or its log files end
// before index, a new chain begins with this backup.
func (c *chain) beginFull(index uint64) {
	c.closeLog()
	if c.state != chainIntact || c.last < index {
		c.state, c.last, c.files, c.tail = chainPending, index, nil, nil
	}
}

// finishFull makes a complete full backup the start of the chain.
func (c *chain) finishFull(path string, full *Full) error {
	// Keep only the log files after the new full backup. Comparing paths is enough, because the names
	// of log files sort by index, and after the names of full backups.
	next := filepath.Join(c.dir, formatLogName(full.Index+1))
	c.files = append(slices.DeleteFunc(c.files, func(p string) bool { return p < next }), path)
	c.state, c.lastFull = chainIntact, full.Created
	return c.commitLog()
}
