package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// survey says which files in a directory are the log. It reads only their first groups.
type survey struct {
	dir   disk.Dir
	files []segmentFile // by generation
	chain []int         // the log, oldest first: indexes of files
	mark  Mark          // what the log must have; zero: not known
	buf   []byte
}

// segmentFile is a file that is named like a segment.
type segmentFile struct {
	name   string
	gen    uint64
	salt   uint64
	size   int64
	first  group // its first group
	start  start // and the record that begins it
	ok     bool  // both are valid
	sector int64 // its groups begin at multiples of this
	end    int64 // of the last valid group; set by walk
}

// look finds the log in a directory. Each segment names the one that it continues. So the newest
// valid one leads to all others, and files that it does not lead to are not part of the log.
func look(dir disk.Dir, begun bool) (*survey, error) {
	names, err := dir.List()
	if err != nil {
		return nil, fmt.Errorf("list log: %w", err)
	}
	s := &survey{dir: dir}
	if s.mark, err = ReadMark(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s.mark.Begun = s.mark.Begun || begun
	for _, name := range names {
		gen, salt, ok := parseSegmentName(name)
		if !ok {
			continue
		}
		f := segmentFile{name: name, gen: gen, salt: salt, sector: oldSectorBytes}
		if err := f.readFirst(dir); err != nil {
			return nil, err
		}
		s.files = append(s.files, f)
	}
	slices.SortStableFunc(s.files, func(a, b segmentFile) int {
		switch {
		case a.gen < b.gen:
			return -1
		case a.gen > b.gen:
			return 1
		}
		return 0
	})
	return s, s.link()
}

// readFirst reads the file's first group.
func (f *segmentFile) readFirst(dir disk.Dir) error {
	file, err := dir.OpenRead(f.name)
	if err != nil {
		return fmt.Errorf("open segment: %w", err)
	}
	defer file.Close()
	if f.size, err = file.Size(); err != nil {
		return fmt.Errorf("open segment %s: %w", f.name, err)
	}
	b := make([]byte, min(f.size, headerBytes))
	if err := readFull(file, b, 0); err != nil {
		return fmt.Errorf("read segment %s: %w", f.name, err)
	}
	h, _, ok := readHeader(b, f.gen, f.salt)
	if !ok || h.length > uint64(f.size-headerBytes) {
		return nil
	}
	b = append(b, make([]byte, h.length)...)
	if err := readFull(file, b[headerBytes:], headerBytes); err != nil {
		return fmt.Errorf("read segment %s: %w", f.name, err)
	}
	if f.first, f.ok = groupAt(b, 0, f.gen, f.salt); !f.ok {
		return nil
	}
	r, _, err := decodeRecord(f.first.payload)
	if err != nil {
		return &DamageError{File: f.name, Offset: headerBytes, Detail: err.Error(), Unknown: true}
	}
	if r.kind != recordStart { // the disk has written a later group to the wrong sector
		return &DamageError{File: f.name, Offset: headerBytes, Detail: fmt.Sprintf(
			"segment starts with a record of kind %d, not with a start record", r.kind)}
	}
	f.start, f.first.payload, f.sector = r.start, nil, r.start.sector()
	return nil
}

// link finds the chain.
func (s *survey) link() error {
	at := len(s.files) - 1
	for at >= 0 && !s.files[at].ok {
		at--
	}
	if at < 0 {
		return nil
	}
	newest := at
	for at >= 0 {
		s.chain = append(s.chain, at)
		if !s.files[at].ok {
			break // walk will say what is wrong with it
		}
		at = s.find(s.files[at].start.previous)
	}
	slices.Reverse(s.chain)
	// Segments are removed oldest first. If a valid one is older than the chain, one between them is
	// missing.
	oldest := &s.files[s.chain[0]]
	if !oldest.ok {
		return nil
	}
	for i := range s.files[:newest] {
		f := &s.files[i]
		if f.ok && f.gen < oldest.gen {
			return &DamageError{File: oldest.name, Detail: fmt.Sprintf(
				"the log has a gap: the previous segment (generation %d) is missing, but the older segment "+
					"%s exists",
				oldest.start.previous, f.name)}
		}
	}
	return nil
}

func (s *survey) find(gen uint64) int {
	return slices.IndexFunc(s.files, func(f segmentFile) bool { return f.gen == gen })
}

// read reads a whole segment. The bytes are valid until the next call.
func (s *survey) read(f *segmentFile) ([]byte, error) {
	file, err := s.dir.OpenRead(f.name)
	if err != nil {
		return nil, fmt.Errorf("open segment: %w", err)
	}
	defer file.Close()
	if int64(cap(s.buf)) < f.size {
		s.buf = make([]byte, f.size)
	}
	b := s.buf[:f.size]
	if err := readFull(file, b, 0); err != nil {
		return nil, fmt.Errorf("read segment %s: %w", f.name, err)
	}
	return b, nil
}

// readFull fills b. A file that ends earlier than its size said is an error.
func readFull(file disk.File, b []byte, off int64) error {
	n, err := file.ReadAt(b, off)
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("byte %d: %w", off+int64(n), err)
}
