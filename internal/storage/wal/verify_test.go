package wal

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

func TestVerifyLocatesDamage(t *testing.T) {
	const sector = sectorBytes
	_, names := threeSegments(t)
	middle, newest := names[1], names[2]
	misdirected := func(mem *simdisk.Mem) {
		data := mem.Content(middle)
		copy(data[2*sector:], data[sector:2*sector])
		mem.Put(middle, data)
	}
	for name, c := range map[string]struct {
		change diskChange
		file   string
		offset int64
	}{
		"a first header":           {flipped(middle, 9), middle, 0},
		"a later header":           {flipped(middle, sector+9), middle, sector},
		"the last payload":         {flipped(newest, 2*sector+headerBytes), newest, 2 * sector},
		"a group in a wrong place": {misdirected, middle, 2 * sector},
		"a cut between groups":     {truncated(middle, sector), middle, sector},
		"a cut within a group":     {truncated(middle, sector+headerBytes+8), middle, sector},
		"a cut after the last":     {truncated(newest, 3*sector), newest, 3 * sector},
		"a missing older segment":  {removed(middle), middle, 0},
		"a missing newest segment": {removed(newest), newest, 0},
		"a missing mark":           {removed(MarkName), MarkName, 0},
		"the mark's newer half":    {flipped(MarkName, sector+20), MarkName, sector},
	} {
		l, _ := threeSegments(t)
		l.check(l.Verify(l.mem.Dir()))
		c.change(l.mem)
		err := l.Verify(l.mem.Dir())
		if d, ok := errors.AsType[*DamageError](err); !ok || d.File != c.file || d.Offset != c.offset {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// uncachingDir reads a file from the page cache, until Uncache drops the file from it.
type uncachingDir struct {
	disk.Dir
	mem *simdisk.Mem
}

func (d uncachingDir) Uncache(name string) {
	onDisk := d.mem.Clone()
	onDisk.Evict()
	if !bytes.Equal(onDisk.Content(name), d.mem.Content(name)) {
		d.mem.Evict()
	}
}

// The page cache still has a write that the disk has lost, so Verify must read past the cache.
func TestVerifyFindsALostWrite(t *testing.T) {
	for _, prefix := range []string{segmentPrefix, MarkName} {
		mem := simdisk.NewMem(1)
		dir := uncachingDir{mem.Dir(), mem}
		l, _ := mustOpen(t, dir, tiny(1))
		mem.Arm(simdisk.WriteLost, prefix)
		for i := range raft.Index(4) { // the last one begins a segment, and writes the mark
			mustAppend(t, l, entries(1, i+1, 1, "x"))
		}
		err := l.Verify(dir)
		if d, ok := errors.AsType[*DamageError](err); !ok || !strings.HasPrefix(d.File, prefix) {
			t.Errorf("a lost write to %s: %v", prefix, err)
		}
	}
}

// Release may remove a segment just before Verify opens it, which is not damage.
func TestVerifyDuringRelease(t *testing.T) {
	l, names := threeSegments(t)
	l.mem.SetHook(func(op simdisk.Op) error {
		if op.Name == names[0] {
			l.mem.SetHook(nil)
			l.check(l.Release(8))
		}
		return nil
	})
	if err := l.Verify(l.mem.Dir()); err != nil || l.hasFile(names[0]) {
		t.Errorf("released: %t, %v", !l.hasFile(names[0]), err)
	}
}

func TestSealReplacesADamagedMark(t *testing.T) {
	l, _ := threeSegments(t)
	truncated(MarkName, 10)(l.mem)
	if last, err := l.Seal(); err != nil || last != 10 {
		t.Fatal(last, err)
	}
	l.check(l.Verify(l.mem.Dir()))
}
