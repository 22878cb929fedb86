package wal

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// loadedLog uses a log as a node under steady load does: it calls Prepare after each roll.
type loadedLog struct {
	*Log
	t    *testing.T
	mem  *simdisk.Mem
	data string // of each entry
}

func newLoadedLog(t *testing.T, seed uint64, o Options, entryBytes int) *loadedLog {
	mem := simdisk.NewMem(seed)
	l, _ := mustOpen(t, mem.Dir(), o)
	return &loadedLog{Log: l, t: t, mem: mem, data: strings.Repeat("x", entryBytes)}
}

func (l *loadedLog) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// load appends n entries, each in a group of its own, and returns the index of the last.
func (l *loadedLog) load(n int) (last raft.Index) {
	for range n {
		last, _ = l.Last()
		last++
		mustAppend(l.t, l.Log, entries(1, last, 1, l.data))
		if l.Rolled() {
			l.check(l.Prepare())
		}
	}
	return last
}

func (l *loadedLog) hasFile(name string) bool { return l.mem.Content(name) != nil }

// newLogWithNextSpare returns a log of tiny segments that has a spare and a next spare.
func newLogWithNextSpare(t *testing.T, seed uint64) *loadedLog {
	l := newLoadedLog(t, seed, tiny(1), 100)
	l.check(l.Release(l.load(12)))
	if !l.hasFile(spareName) || !l.hasFile(spareTemp) {
		t.Fatal("the log has kept no released segment")
	}
	return l
}

// TestRecycleBytesWritten: the log is compacted about once a segment, as with the default flags.
// Few segments are filled with zeros, which would double the bytes written, and no roll finds the
// spare missing.
func TestRecycleBytesWritten(t *testing.T) {
	slow.Long(t)
	const entryBytes, perSegment = 128<<10 - 512, 16
	for _, perSnapshot := range []int{perSegment / 3, perSegment - 1, perSegment, perSegment + 1} {
		l := newLoadedLog(t, 1, Options{Node: 1, SegmentBytes: perSegment << 17}, entryBytes)
		var written, logged int
		l.mem.SetHook(func(op simdisk.Op) error {
			if op.Kind == simdisk.OpWrite {
				written += op.Length
			}
			if op.Kind == simdisk.OpCreate && IsSegment(op.Name) {
				t.Errorf("%s was not preallocated", op.Name)
			}
			return nil
		})
		l.check(l.Prepare())
		for _, segments := range []int{4, 20} { // the first round creates the files
			for written, logged = 0, 0; logged < segments*perSegment*entryBytes; {
				l.check(l.Release(l.load(perSnapshot) - perSegment/4))
				logged += perSnapshot * entryBytes
			}
		}
		ratio := float64(written) / float64(logged)
		t.Logf("a snapshot every %d entries: %.2f bytes written per byte of log", perSnapshot, ratio)
		if ratio > 1.15 {
			t.Error("want at most 1.15")
		}
	}
}

// TestRecycleCrash: the power fails in each operation while files that are full of old groups
// become segments again. The log has what was acknowledged, and at most the interrupted entry.
func TestRecycleCrash(t *testing.T) {
	slow.Long(t)
	for n, crashed := 1, true; crashed; n++ {
		for luck := range uint64(8) {
			l := newLogWithNextSpare(t, luck<<32+uint64(n))
			(&world{mem: l.mem}).crashAt(n, false)
			acked, _ := l.Last()
			var err error
			for end := acked + 14; err == nil && acked < end; {
				if err = l.Append(entries(1, acked+1, 1, l.data)); err == nil {
					acked++
					err = errors.Join(l.Prepare(), l.Release(acked))
				}
			}
			if crashed = err != nil; crashed && !errors.Is(err, simdisk.ErrCrashed) {
				t.Fatal(err)
			}
			l.mem.SetHook(nil)
			l.mem.Crash()
			reopened, r := mustOpen(t, l.mem.Dir(), tiny(2))
			if last, _ := reopened.Last(); last < acked || last > acked+1 || r.PrevIndex >= acked {
				t.Fatalf("operation %d, luck %d: entries (%d,%d], but %d was acknowledged",
					n, luck, r.PrevIndex, last, acked)
			}
			if !crashed && r.Torn != nil {
				t.Errorf("an old group counts as a torn write: %v", r.Torn)
			}
		}
	}
}

// TestRecycleFreesSpace: the next spare does not outlast a shortage of space, or its process.
func TestRecycleFreesSpace(t *testing.T) {
	for name, free := range map[string]func(*loadedLog){
		"a write finds the disk full": func(l *loadedLog) { l.check(l.DropNextSpare()) },
		"little is free": func(l *loadedLog) {
			l.mem.SetQuota(l.mem.Used() + l.options.SegmentBytes)
			l.check(l.Prepare())
			l.check(l.Release(l.load(4)))
		},
		"a database needs what is free": func(l *loadedLog) {
			l.options.KeepFreeBytes = 1 << 30
			l.mem.SetQuota(1 << 30)
			l.check(l.Prepare())
		},
		"a restart": func(l *loadedLog) {
			l.mem.Kill()
			mustOpen(l.t, l.mem.Dir(), tiny(2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLogWithNextSpare(t, 1)
			if free(l); l.hasFile(spareTemp) || !l.hasFile(spareName) {
				t.Errorf("next spare: %v, spare: %v", l.hasFile(spareTemp), l.hasFile(spareName))
			}
		})
	}
}

func TestRecycleResumesAfterAShortage(t *testing.T) {
	l := newLogWithNextSpare(t, 1)
	l.check(l.DropNextSpare())
	l.check(l.Release(l.load(4)))
	if !l.hasFile(spareTemp) {
		t.Error("the log keeps no released segment any more")
	}
}

// TestRecycleDeletedFile: an operator may delete a file whose name ends in .tmp.
func TestRecycleDeletedFile(t *testing.T) {
	l := newLogWithNextSpare(t, 1)
	l.check(l.mem.Dir().Remove(spareTemp))
	if l.load(4); !l.hasFile(spareName) {
		t.Error("there is no spare")
	}
}

// TestRecycleDuringPrepare: segments are released while Prepare fills a spare with zeros. The log
// keeps both files.
func TestRecycleDuringPrepare(t *testing.T) {
	l := newLoadedLog(t, 1, tiny(1), 100)
	last := l.load(12)
	for ; l.spare > 0; last++ {
		mustAppend(t, l.Log, entries(1, last+1, 1, l.data))
	}
	l.mem.SetHook(func(op simdisk.Op) error {
		if op.Kind == simdisk.OpWrite && op.Name == spareTemp {
			l.check(l.Release(last))
		}
		return nil
	})
	l.check(l.Prepare())
	if len(l.segments) > 1 || l.spare == 0 || l.nextSpare == 0 || !l.hasFile(spareTemp) {
		t.Errorf("%d segments, spare of %d bytes, next spare of %d bytes",
			len(l.segments), l.spare, l.nextSpare)
	}
}

// TestRecycleAfterSeal: a segment that may lie on a bad part of the disk is not used again.
func TestRecycleAfterSeal(t *testing.T) {
	l := newLoadedLog(t, 1, tiny(1), 100)
	l.load(12)
	last, err := l.Seal()
	l.check(err)
	l.check(l.Release(last + 1))
	names, err := l.mem.Dir().List()
	l.check(err)
	if want := []string{MarkName, l.current().name}; !slices.Equal(names, want) {
		t.Errorf("files %v, want %v", names, want)
	}
}
