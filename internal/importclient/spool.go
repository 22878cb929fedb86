package importclient

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"slices"
)

// spool sorts more records than fit in memory. It writes sorted runs to one temporary file, and
// merges them whenever the records are read. Add all records first.
type spool struct {
	// runBytes is about how much memory the spool uses. If all records together are smaller, it
	// creates no file.
	runBytes int

	pending []byte // the keys and values that are in no run yet
	index   []spoolSpan
	file    *os.File
	linked  bool    // the file still has a name
	ends    []int64 // the end offset of each run in the file
}

// spoolSpan has the offsets of a record in spool.pending.
type spoolSpan struct{ key, value, end int32 }

// add copies a record of less than 1 GiB.
func (s *spool) add(key, value []byte) error {
	at := len(s.pending)
	s.pending = append(append(s.pending, key...), value...)
	s.index = append(s.index, spoolSpan{int32(at), int32(at + len(key)), int32(len(s.pending))})
	if len(s.pending) < s.runBytes {
		return nil
	}
	return spoolError(s.writeRun())
}

// spoolError adds advice to an error of the temporary file, which may be nil.
func spoolError(err error) error {
	if err == nil {
		return nil
	}
	return &Error{Err: err, Detail: fmt.Sprintf("cannot keep a copy of the input in %s (%v): "+
		"set TMPDIR to a directory with enough space", os.TempDir(), withoutPath(err))}
}

func (s *spool) eachPending(do func(key, value []byte) error) error {
	p := s.pending
	slices.SortFunc(s.index, func(a, b spoolSpan) int {
		return cmp.Or(bytes.Compare(p[a.key:a.value], p[b.key:b.value]), int(a.key-b.key))
	})
	for _, r := range s.index {
		if err := do(p[r.key:r.value], p[r.value:r.end]); err != nil {
			return err
		}
	}
	return nil
}

func (s *spool) writeRun() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "drystone-import-"); err != nil {
			return err
		}
		// An unlinked file is freed when the process exits, even after a crash. Windows refuses to unlink
		// an open file.
		s.linked = os.Remove(s.file.Name()) != nil
	}
	w := bufio.NewWriterSize(s.file, 64<<10)
	_ = s.eachPending(func(key, value []byte) error { // Flush returns the first error
		for _, field := range [...][]byte{key, value} {
			w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(field))))
			w.Write(field)
		}
		return nil
	})
	if err := w.Flush(); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.pending, s.index, s.ends = s.pending[:0], s.index[:0], append(s.ends, end)
	return err
}

// each calls do for the records in key order, and for equal keys in the order of add, until do
// returns an error. The slices are valid only during that call of do. each may be called
// repeatedly.
func (s *spool) each(do func(key, value []byte) error) (err error) {
	if s.file == nil {
		return s.eachPending(do)
	}
	if len(s.index) > 0 {
		if err := s.writeRun(); err != nil {
			return spoolError(err)
		}
	}
	s.pending, s.index = nil, nil
	all, start := spoolRuns{}, int64(0)
	for i, end := range s.ends {
		section := io.NewSectionReader(s.file, start, end-start)
		size := max(1024, s.runBytes/2/len(s.ends))
		r := &spoolRun{number: i, from: bufio.NewReaderSize(section, size)}
		if r.key, err = r.read(nil); err != nil {
			return spoolError(err)
		}
		all, start = append(all, r), end
	}
	var value []byte
	for heap.Init(&all); len(all) > 0; {
		r := all[0]
		if value, err = r.read(value); err != nil {
			return spoolError(err)
		}
		if err := do(r.key, value); err != nil {
			return err
		}
		switch r.key, err = r.read(r.key); err {
		case nil:
			heap.Fix(&all, 0)
		case io.EOF:
			heap.Pop(&all)
		default:
			return spoolError(err)
		}
	}
	return nil
}

// close frees the file.
func (s *spool) close() {
	if s.file != nil {
		s.file.Close()
	}
	if s.linked {
		os.Remove(s.file.Name())
	}
}

// spoolRun reads one sorted run during the merge. It holds only the key of its next record, so that
// the merge has one value in memory at a time.
type spoolRun struct {
	number int
	from   *bufio.Reader
	key    []byte
}

// read reads a key or a value into the memory of buffer.
func (r *spoolRun) read(buffer []byte) ([]byte, error) {
	n, err := binary.ReadUvarint(r.from)
	if err == nil {
		buffer = slices.Grow(buffer[:0], int(n))[:n]
		_, err = io.ReadFull(r.from, buffer)
	}
	return buffer, err
}

// spoolRuns implements heap.Interface.
type spoolRuns []*spoolRun

func (h spoolRuns) Len() int      { return len(h) }
func (h spoolRuns) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *spoolRuns) Push(r any)   { *h = append(*h, r.(*spoolRun)) }

func (h spoolRuns) Less(i, j int) bool {
	return cmp.Or(bytes.Compare(h[i].key, h[j].key), h[i].number-h[j].number) < 0
}

func (h *spoolRuns) Pop() (last any) {
	last, *h = (*h)[len(*h)-1], (*h)[:len(*h)-1]
	return last
}
