package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// survivorDisk returns the directory of a member with 12 entries, each written alone, and a
// snapshot of entry 5.
func survivorDisk(t *testing.T) *simdisk.Mem {
	m := simdisk.NewMem(1)
	id, err := OpenIdentity(m.Dir(), want(1))
	must(t, err)
	id = id.Form([]PeerIdentity{
		{Node: 1, Incarnation: id.Incarnation}, {Node: 2, Incarnation: hex32("b")},
	})
	must(t, SaveIdentity(m.Dir(), id))
	must(t, SaveService(m.Dir(), "jobs"))
	s, _, err := Open(m.Dir(), id, Options{SegmentBytes: 16 << 10})
	must(t, err)
	for index := raft.Index(1); index <= 12; index++ {
		must(t, s.Write(appendOf(raft.Term(1+index/10), index, 1)))
	}
	saveSnapshot(t, s, 5, 1)
	must(t, s.Close())
	return m
}

func readStopped(t *testing.T, m *simdisk.Mem) *Stopped {
	t.Helper()
	s, err := ReadStopped(m.Dir())
	must(t, err)
	return s
}

// describe returns all that a source holds.
func describe(t *testing.T, src Source) string {
	t.Helper()
	var text strings.Builder
	fmt.Fprintln(&text, src.Cluster, src.Service, src.Snapshot)
	if src.Content != nil {
		content, err := src.Content()
		must(t, err)
		_, err = io.Copy(&text, content)
		must(t, errors.Join(err, content.Close()))
	}
	for e, err := range src.Entries {
		must(t, err)
		fmt.Fprintln(&text, e.Index, e.Term, e.Kind, len(e.Data))
	}
	return text.String()
}

// memArchive keeps old files in the directory itself, under names with a prefix.
type memArchive struct{ disk.Dir }

func (memArchive) Prepare() error { return nil }

func (a memArchive) Move(name, newName string) error {
	if err := a.Rename(name, "old-"+newName); err != nil {
		return err
	}
	return a.Sync()
}

// interruptEach calls run once for each of its disk operations and each way to fail there, on a
// copy of the disk, and then passes that copy to check.
func interruptEach(t *testing.T, m *simdisk.Mem, run func(disk.Dir) error, check func(*simdisk.Mem)) {
	m = m.Clone() // check may read the original, which would count as operations
	whole := m.Clone()
	must(t, run(whole.Dir()))
	for n := m.Ops() + 1; n <= whole.Ops(); n++ {
		for way := range 5 { // a kill, a full disk, and three losses of power
			c := m.Clone()
			c.Reseed(n*5 + uint64(way))
			c.SetHook(func(op simdisk.Op) error {
				switch {
				case op.N != n:
				case way == 0:
					c.Kill()
				case way > 1:
					return simdisk.ErrCrashed
				case op.Kind == simdisk.OpWrite || op.Kind == simdisk.OpCreate:
					return syscall.ENOSPC
				}
				return nil
			})
			_ = run(c.Dir())
			c.SetHook(nil)
			if check(c); t.Failed() {
				t.Fatalf("after failure %d at operation %d", way, n)
			}
		}
	}
	t.Logf("%d disk operations", whole.Ops()-m.Ops())
}

// TestRestoreInterrupted: a node finds an interrupted restore empty, unfinished or complete, and
// unless it is complete it can be run again.
func TestRestoreInterrupted(t *testing.T) {
	src := readStopped(t, survivorDisk(t)).Source
	restore := func(dir disk.Dir) error {
		_, err := WriteRestored(dir, src)
		return err
	}
	interruptEach(t, simdisk.NewMem(1), restore, func(m *simdisk.Mem) {
		started := m.Clone()
		id, err := OpenIdentity(started.Dir(), want(7))
		var unfinished *UnfinishedError
		var occupied *NotEmptyError
		switch {
		case id.Restored():
			if err := restore(m.Dir()); !errors.As(err, &occupied) || occupied.Origin != id.Origin {
				t.Errorf("a restore into a complete directory: %v", err)
			}
		case err == nil && !HasRestored(started.Dir()), errors.As(err, &unfinished):
			must(t, restore(m.Dir()))
			m.Crash()
		default:
			t.Errorf("a start finds %+v, %v", id, err)
		}
		if got := describe(t, readStopped(t, m).Source); got != describe(t, src) {
			t.Errorf("the directory holds\n%s", got)
		}
	})
}

// TestRecoverInterrupted: a node finds an interrupted recovery not begun, unfinished or complete.
// It can always be run again, and keeps all old files.
func TestRecoverInterrupted(t *testing.T) {
	slow.Long(t)
	recoverDir := func(dir disk.Dir) error {
		s, err := ReadStopped(dir)
		if unfinished := (*UnfinishedError)(nil); errors.As(err, &unfinished) {
			return FinishRecovery(dir, memArchive{dir})
		} else if err == nil {
			_, err = Recover(dir, s, memArchive{dir})
		}
		return err
	}
	for _, damage := range []bool{false, true} {
		old := survivorDisk(t)
		if damage {
			flipEntry(t, old, 9)
		}
		names, _ := old.Dir().List()
		data := describe(t, readStopped(t, old).Source)
		interruptEach(t, old, recoverDir, func(m *simdisk.Mem) {
			started := m.Clone()
			if _, err := OpenIdentity(started.Dir(), want(1)); err == nil {
				if got := describe(t, readStopped(t, started).Source); got != data {
					t.Errorf("a node starts with\n%s", got)
				}
			}
			must(t, recoverDir(m.Dir()))
			m.Crash()
			s := readStopped(t, m)
			if id, _ := LoadIdentity(m.Dir()); !id.Restored() || describe(t, s.Source) != data {
				t.Errorf("%+v holds\n%s", id, describe(t, s.Source))
			}
			for _, name := range slices.DeleteFunc(slices.Clone(names), func(name string) bool {
				return name == ServiceName
			}) {
				was, _ := readFile(old.Dir(), name, 1<<24)
				if is, err := readFile(m.Dir(), "old-"+name, 1<<24); !bytes.Equal(is, was) {
					t.Errorf("the old %s was not kept: %v", name, err)
				}
			}
		})
	}
}

// entryPlace returns the file and the offset of a log entry.
func entryPlace(t *testing.T, m *simdisk.Mem, index raft.Index) (file string, offset int64) {
	_, err := wal.Scan(m.Dir(), func(r wal.Record) {
		if r.Kind == "entry" && r.Index == index {
			file, offset = r.File, r.Offset
		}
	})
	must(t, err)
	return file, offset
}

func flipEntry(t *testing.T, m *simdisk.Mem, index raft.Index) {
	file, offset := entryPlace(t, m, index)
	must(t, m.Flip(file, offset+30, 1))
}

// TestSalvage: a damaged directory gives every entry that can still be replayed.
func TestSalvage(t *testing.T) {
	snap := snapshot.FileName(metaOf(5, 1))
	cluster := readStopped(t, survivorDisk(t)).Cluster
	for name, c := range map[string]struct {
		damage     func(m *simdisk.Mem)
		base, last raft.Index
	}{
		"an entry after the snapshot":  {func(m *simdisk.Mem) { flipEntry(t, m, 9) }, 5, 8},
		"an entry before the snapshot": {func(m *simdisk.Mem) { flipEntry(t, m, 3) }, 5, 12},
		"the snapshot's last entry":    {func(m *simdisk.Mem) { flipEntry(t, m, 5) }, 5, 12},
		"the entry after that":         {func(m *simdisk.Mem) { flipEntry(t, m, 6) }, 5, 5},
		"the snapshot and an entry": {func(m *simdisk.Mem) {
			flipEntry(t, m, 3)
			must(t, m.Flip(snap, 90, 1))
		}, 0, 2},
		"an unreadable sector": {func(m *simdisk.Mem) {
			file, offset := entryPlace(t, m, 2)
			must(t, m.Unreadable(file, offset, 1, 0))
		}, 5, 12},
		"the mark":        {func(m *simdisk.Mem) { must(t, m.Dir().Remove(wal.MarkName)) }, 5, 12},
		"the identity":    {func(m *simdisk.Mem) { must(t, m.Flip(identityName, 40, 1)) }, 5, 12},
		"a lost identity": {func(m *simdisk.Mem) { must(t, m.Dir().Remove(identityName)) }, 5, 12},
	} {
		m := survivorDisk(t)
		c.damage(m)
		m.SetHook(func(op simdisk.Op) error {
			if op.Kind.Changes() {
				t.Errorf("%s: reading does %v", name, op)
			}
			return nil
		})
		s := readStopped(t, m)
		if s.Damage == nil || s.Cluster != cluster || s.Node != 1 || s.Last.Index != c.last ||
			s.Snapshot.LastIncludedIndex != c.base {
			t.Errorf("%s: %+v", name, s)
		}
		if origin, err := WriteRestored(simdisk.NewMem(1).Dir(), s.Source); origin.Position() != s.Last {
			t.Errorf("%s: restored %v: %v", name, origin, err)
		}
	}
}

// TestRestoreRefuses: a restore writes nothing into a member's directory, and leaves nothing of a
// source that fails. It may use the directory of a node that never got into a cluster.
func TestRestoreRefuses(t *testing.T) {
	member := survivorDisk(t)
	src := readStopped(t, member).Source
	var occupied *NotEmptyError
	if _, err := WriteRestored(member.Dir(), src); !errors.As(err, &occupied) {
		t.Errorf("into a member's directory: %v", err)
	}
	m, broken := simdisk.NewMem(1), src
	broken.Entries = func(yield func(raft.Entry, error) bool) { yield(raft.Entry{}, io.ErrNoProgress) }
	_, err := WriteRestored(m.Dir(), broken)
	if names, _ := m.Dir().List(); !errors.Is(err, io.ErrNoProgress) || len(names) > 0 {
		t.Errorf("a source that fails: %v, and leaves %q", err, names)
	}
	_, err = OpenIdentity(m.Dir(), want(1))
	must(t, err)
	_, err = WriteRestored(m.Dir(), src)
	must(t, err)
	for _, node := range []uint64{2, 3} {
		if id, err := OpenIdentity(m.Dir(), want(node)); id.Node != node || !id.Restored() {
			t.Errorf("as node %d: %+v, %v", node, id, err)
		}
	}
}
