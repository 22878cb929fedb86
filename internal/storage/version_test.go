package storage

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// version1 returns the disk of a node that was killed while it worked, as an older program wrote
// it: without a mark, and with groups that begin at any multiple of 512 bytes. It has 40 pushes,
// from before and after a restart.
func version1(t *testing.T) *simdisk.Mem {
	t.Helper()
	file, err := os.Open("testdata/version1.tar.gz")
	must(t, err)
	defer file.Close()
	zip, err := gzip.NewReader(file)
	must(t, err)
	m := simdisk.NewMem(1)
	for archive := tar.NewReader(zip); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			must(t, m.Dir().Sync())
			return m
		}
		must(t, err)
		b, err := io.ReadAll(archive)
		must(t, err)
		f, err := m.Dir().Create(h.Name)
		must(t, err)
		_, err = f.WriteAt(b, 0)
		must(t, err)
		must(t, f.Datasync())
	}
}

// goOn starts a node with that directory. It must have the 40 pushes, and the entries that this
// test has written. Then it writes five more.
func goOn(m *simdisk.Mem, salt uint64, acked *raft.Index) error {
	id, err := openMember(m.Dir())
	if err != nil {
		return err
	}
	s, r, err := Open(m.Dir(), id, Options{SegmentBytes: 64 << 10, Salt: salt})
	if err != nil {
		return err
	}
	defer s.Close()
	last := r.Raft.Entries[len(r.Raft.Entries)-1].Index
	if last < *acked || last > *acked+1 || r.Raft.Hard.CurrentTerm < 2 {
		return fmt.Errorf("%d entries of term %d; acknowledged were %d", last, r.Raft.Hard.CurrentTerm,
			*acked)
	}
	pushes := 0
	for _, e := range r.Raft.Entries {
		if bytes.Contains(e.Data, fmt.Appendf(nil, "value-%d", pushes+1)) {
			pushes++
		}
	}
	if pushes != 40 {
		return fmt.Errorf("%d of 40 pushes are there", pushes)
	}
	*acked = last
	for range 5 {
		a := appendOf(3, *acked+1, 1)
		a[0].Hard.VotedFor = 1
		if err := s.Write(a); err != nil {
			return err
		}
		*acked++
	}
	return s.Prepare()
}

// TestFromVersion1 opens a directory of the older formats, which converts it. The power fails in
// each operation of that in turn.
func TestFromVersion1(t *testing.T) {
	old := version1(t)
	for n := 1; ; n++ {
		m := old.Clone()
		m.Reseed(uint64(n))
		m.SetGarble(60)
		left := n
		m.SetHook(func(op simdisk.Op) error {
			if op.Kind.Changes() {
				if left--; left == 0 {
					return simdisk.ErrCrashed
				}
			}
			return nil
		})
		acked := raft.Index(43)
		err := goOn(m, 1, &acked)
		if err == nil {
			if n < 20 {
				t.Fatalf("the change has only %d operations", n)
			}
			return
		}
		m.SetHook(nil)
		for life := uint64(2); life < 5; life++ {
			if !errors.Is(err, simdisk.ErrCrashed) {
				t.Fatalf("operation %d, life %d: %v", n, life, err)
			}
			if err = goOn(m, life, &acked); err == nil {
				m.Crash()
				err = simdisk.ErrCrashed
			}
		}
	}
}

// TestWhatMustBeThere: any file of a member's directory is removed, emptied, cut short or replaced
// by its version from one start before. Then either the next start names the file, or no data is
// missing. The only exception is the newest segment of version 1: nothing tells that it existed.
func TestWhatMustBeThere(t *testing.T) {
	for _, from := range []string{"version 1", "now"} {
		m, acked := version1(t), raft.Index(43)
		if from == "now" {
			must(t, goOn(m, 1, &acked))
		}
		m.Crash()
		older := m.Clone()
		if from == "now" {
			must(t, goOn(m, 2, &acked))
			m.Crash()
		}
		names, err := m.Dir().List()
		must(t, err)
		if from == "version 1" {
			names = names[:len(names)-1]
		}
		for _, name := range names {
			for what, do := range map[string]func(*simdisk.Mem) error{
				"gone":    func(c *simdisk.Mem) error { return c.Dir().Remove(name) },
				"emptied": func(c *simdisk.Mem) error { return cut(c, name, 0) },
				"halved":  func(c *simdisk.Mem) error { return cut(c, name, 2) },
				"older":   func(c *simdisk.Mem) error { return putBack(c, older, name) },
			} {
				c := m.Clone()
				must(t, do(c))
				acked := acked
				var damage *disk.DamageError
				err := goOn(c, 9, &acked)
				if err != nil && (!errors.As(err, &damage) || damage.File == "") {
					t.Errorf("%s: %s is %s: %v", from, name, what, err)
				}
			}
		}
	}
}

// cut shortens a file to a part of its length, which may be 0.
func cut(m *simdisk.Mem, name string, part int64) error {
	f, err := m.Dir().Open(name)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil && part > 0 {
		err = f.Truncate(size / part)
	} else if err == nil {
		err = f.Truncate(0)
	}
	if err == nil {
		err = f.Datasync()
	}
	return err
}

// putBack replaces a file by the one on another disk, if that has it.
func putBack(m, older *simdisk.Mem, name string) error {
	f, err := older.Dir().OpenRead(name)
	if err != nil {
		return nil
	}
	size, err := f.Size()
	if err != nil {
		return err
	}
	b := make([]byte, size)
	if _, err := f.ReadAt(b, 0); err != nil {
		return err
	}
	if err := m.Dir().Remove(name); err != nil {
		return err
	}
	g, err := m.Dir().Create(name)
	if err == nil {
		_, err = g.WriteAt(b, 0)
	}
	if err == nil {
		err = g.Datasync()
	}
	if err != nil {
		return err
	}
	return m.Dir().Sync()
}
