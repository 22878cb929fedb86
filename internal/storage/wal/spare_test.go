package wal

import (
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// TestReserve: the disk is full, and the log can still write as much as it has promised, also after
// a restart. Once there is space again, it makes a new reserve.
func TestReserve(t *testing.T) {
	mem := simdisk.NewMem(1)
	o := tiny(1)
	o.ReserveBytes = 3 * o.SegmentBytes
	l, _ := mustOpen(t, mem.Dir(), o)
	if err := l.Prepare(); err != nil {
		t.Fatal(err)
	}
	mem.SetQuota(mem.Used())
	if l.Room() < o.SegmentBytes+o.ReserveBytes {
		t.Fatalf("room for %d bytes", l.Room())
	}
	data, next := strings.Repeat("x", 400), raft.Index(1)
	write := func(until int64) {
		t.Helper()
		for ; l.Room() > until; next++ {
			mustAppend(t, l, entries(1, next, 1, data))
		}
	}
	write(o.ReserveBytes)
	if err := l.Prepare(); !disk.IsFull(err) {
		t.Fatalf("a full disk has room for a spare: %v", err)
	}
	write(o.ReserveBytes / 2)
	mem.Crash()
	o.Salt++
	l, r := mustOpen(t, mem.Dir(), o)
	if got := raft.Index(len(r.Entries)); got != next-1 {
		t.Fatalf("%d entries of %d", got, next-1)
	}
	mem.SetQuota(0)
	if err := l.Prepare(); err != nil || l.Room() < o.SegmentBytes+o.ReserveBytes {
		t.Errorf("room for %d bytes: %v", l.Room(), err)
	}
}

// TestStartsOnAFullDisk: other programs take all space that a node frees. Still it can start a few
// times, and write a little each time.
func TestStartsOnAFullDisk(t *testing.T) {
	mem := simdisk.NewMem(1)
	o := tiny(1)
	o.SegmentBytes, o.ReserveBytes = 256<<10, 512<<10
	l, _ := mustOpen(t, mem.Dir(), o)
	if err := l.Prepare(); err != nil {
		t.Fatal(err)
	}
	for life := range raft.Index(4) {
		mem.Kill()
		mem.SetQuota(mem.Used())
		if gave, err := GiveWay(mem.Dir()); !gave || err != nil {
			t.Fatalf("start %d: nothing to give: %v", life, err)
		}
		mem.SetQuota(mem.Used())
		o.Salt++
		l, r := mustOpen(t, mem.Dir(), o)
		if len(r.Entries) != int(life) {
			t.Errorf("%d entries", len(r.Entries))
		}
		mustAppend(t, l, entries(1, life+1, 1, "x"))
		if err := l.Prepare(); !disk.IsFull(err) {
			t.Errorf("start %d: there is room: %v", life, err)
		}
	}
}

// The reserve is in use, and other programs take all free space while the node is down. Each start
// must regain more than the half of the reserve that pops need, before anything is appended.
func TestReserveSurvivesRestarts(t *testing.T) {
	mem := simdisk.NewMem(1)
	o := Options{Node: 1, SegmentBytes: 1 << 20, ReserveBytes: 2 << 20}
	l, _ := mustOpen(t, mem.Dir(), o)
	if err := l.Prepare(); err != nil {
		t.Fatal(err)
	}
	mem.SetQuota(mem.Used())
	var last raft.Index
	for l.Room() >= o.ReserveBytes {
		last++
		mustAppend(t, l, entries(1, last, 1, "x"))
	}
	for start := range 8 {
		mem.Kill()
		mem.SetQuota(mem.Used())
		if gave, err := GiveWay(mem.Dir()); !gave || err != nil {
			t.Fatalf("start %d has no space for its identity: %v", start, err)
		}
		o.Salt++
		l, r := mustOpen(t, mem.Dir(), o)
		if len(r.Entries) != int(last) {
			t.Fatalf("start %d finds %d entries of %d", start, len(r.Entries), last)
		}
		if err := l.Prepare(); !disk.IsFull(err) || l.Room() <= o.ReserveBytes/2 {
			t.Fatalf("start %d has space for %d bytes: %v", start, l.Room(), err)
		}
		last++
		mustAppend(t, l, entries(1, last, 1, "x"))
	}
}

// TestSmallerSpare: a disk without space for a whole segment is not full yet.
func TestSmallerSpare(t *testing.T) {
	mem := simdisk.NewMem(1)
	o := Options{SegmentBytes: 16 << 20, Node: 1}
	l, _ := mustOpen(t, mem.Dir(), o)
	mem.SetQuota(mem.Used() + 5<<20)
	if err := l.Prepare(); err != nil || l.Room() < 4<<20 {
		t.Errorf("room for %d bytes: %v", l.Room(), err)
	}
}

// TestGrowsInLargeSteps: without a spare segment, a file grows while it is written. It grows in
// large steps, since each step costs the file system a write of its own.
func TestGrowsInLargeSteps(t *testing.T) {
	mem := simdisk.NewMem(1)
	o := Options{Node: 1, SegmentBytes: 8 << 20}
	l, _ := mustOpen(t, mem.Dir(), o)
	first := l.current().size / sectorBytes
	ends, grown := map[string]int64{}, 0
	mem.SetHook(func(op simdisk.Op) error {
		if end := op.Offset + int64(op.Length); op.Kind == simdisk.OpWrite && end > ends[op.Name] {
			ends[op.Name] = end
			grown++
		}
		return nil
	})
	const groups = 500
	for i := range raft.Index(first) { // the first segment, which is made in one piece
		mustAppend(t, l, entries(1, i+1, 1, "x"))
	}
	if !l.current().grows {
		t.Fatal("the second segment was made ready")
	}
	grown = 0
	for i := range raft.Index(groups) {
		mustAppend(t, l, entries(1, raft.Index(first)+i+1, 1, "x"))
	}
	if most := groups*sectorBytes/aheadBytes + 1; grown > most {
		t.Errorf("%d groups made the file longer %d times, more than %d", groups, grown, most)
	}
}

// Room is exact: a full disk takes that many bytes, and then only those of the restart file.
func TestRoomIsExact(t *testing.T) {
	o := tiny(1)
	o.ReserveBytes = 8 * sectorBytes
	l := newLoadedLog(t, 1, o, 1)
	if !l.Rolled() {
		t.Error("a new log does not ask for Prepare")
	}
	l.check(l.Prepare())
	if l.Rolled() {
		t.Error("the log asks for Prepare again")
	}
	l.mem.SetQuota(l.mem.Used())
	const groups = 3 + 4 + 8 // in the first segment, the spare and the reserve
	for written := range int64(groups + 1) {
		if l.Room() != (groups-written)*sectorBytes || l.Bytes() != uint64(written+1)*sectorBytes {
			t.Fatalf("after %d groups: room for %d bytes, %d are written", written, l.Room(), l.Bytes())
		}
		mustAppend(t, l.Log, entries(1, raft.Index(written+1), 1, l.data))
	}
	if err := l.Append(entries(1, groups+2, 1, l.data)); !disk.IsFull(err) {
		t.Errorf("after the restart file: %v", err)
	}
}

// On a full disk, a group may fill a prepared file to its last byte.
func TestRoomFitsALargeGroup(t *testing.T) {
	const overhead = headerBytes + startBytes + hardBytes + commitBytes + entryBytes
	for _, name := range []string{spareName, reserveName, restartName} {
		l := newLoadedLog(t, 1, tiny(1), 1)
		mustAppend(t, l.Log, entries(1, 1, 1, l.data))
		l.mem.Put(name, make([]byte, 2*sectorBytes))
		l.Log, _ = mustOpen(t, l.mem.Dir(), tiny(2))
		l.mem.SetQuota(l.mem.Used())
		data := strings.Repeat("x", 2*sectorBytes-overhead)
		if err := l.Append(entries(1, 2, 1, data+"x")); !disk.IsFull(err) {
			t.Errorf("one byte more than %s holds: %v", name, err)
		}
		if err := l.Append(entries(1, 2, 1, data)); err != nil {
			t.Errorf("as much as %s holds: %v", name, err)
		}
		l.check(l.Verify(l.mem.Dir()))
	}
}

// If the whole reserve does not fit, Prepare reports that, and makes as large a reserve as it can.
func TestPrepareMakesASmallerReserve(t *testing.T) {
	const unit = reserveLeast
	for free, want := range map[int64]int{7 * unit: 7 * unit, 3*unit + 1: 3 * unit, unit: unit, 1: 0} {
		o := tiny(1)
		o.ReserveBytes = 8 * unit
		l := newLoadedLog(t, 1, o, 1)
		l.mem.SetQuota(l.mem.Used() + o.ReserveBytes/8 + free) // the restart file comes first
		unwritten := int(o.ReserveBytes/8) + want
		l.mem.SetHook(func(op simdisk.Op) error {
			if op.Kind == simdisk.OpWrite {
				unwritten -= op.Length
			}
			return nil
		})
		err := l.Prepare()
		if unwritten != 0 {
			t.Errorf("%d free bytes: Prepare writes %d bytes that it does not keep", free, -unwritten)
		}
		if got := len(l.mem.Content(reserveName)); !disk.IsFull(err) || got != want {
			t.Errorf("%d free bytes give a reserve of %d, want %d: %v", free, got, want, err)
		}
	}
}

// The lack of space for the whole reserve must not hide a fault of the disk.
func TestPrepareReportsAFaultOnAFullDisk(t *testing.T) {
	o := tiny(1)
	o.ReserveBytes = 8 * reserveLeast
	l := newLoadedLog(t, 1, o, 1)
	l.mem.SetQuota(l.mem.Used() + o.ReserveBytes/2)
	l.mem.SetHook(func(op simdisk.Op) error {
		if op.Kind == simdisk.OpRename && op.NewName == reserveName {
			return errInjected
		}
		return nil
	})
	if err := l.Prepare(); !errors.Is(err, errInjected) || disk.IsFull(err) {
		t.Error(err)
	}
}

// A second call must leave the files alone that the first is still filling with zeros.
func TestPrepareDuringPrepare(t *testing.T) {
	l := newLoadedLog(t, 1, tiny(1), 1)
	l.mem.SetHook(func(op simdisk.Op) error {
		if op.Kind == simdisk.OpWrite {
			l.mem.SetHook(nil)
			before := l.mem.Ops()
			if err := l.Prepare(); err != nil || l.mem.Ops() != before {
				t.Errorf("the second call makes %d operations: %v", l.mem.Ops()-before, err)
			}
		}
		return nil
	})
	l.check(l.Prepare())
}

func TestPrepareKeepsSpaceFree(t *testing.T) {
	o := tiny(1)
	o.KeepFreeBytes = 1 << 20
	for missing, hasSpare := range map[int64]bool{0: true, 1: false} {
		l := newLoadedLog(t, 1, o, 1)
		l.mem.SetQuota(l.mem.Used() + o.SegmentBytes + o.KeepFreeBytes - missing)
		if err := l.Prepare(); err != nil || l.hasFile(spareName) != hasSpare {
			t.Errorf("with %d bytes too few, there is a spare: %t, %v", missing, !hasSpare, err)
		}
	}
}

// A start finds the prepared files of the process before, so Prepare writes none of them again.
// It also leaves a torn segment alone, until a segment of this process says where the log ended.
func TestPrepareAfterAStart(t *testing.T) {
	l := newFaultyLog(t)
	l.check(errors.Join(l.Prepare(), l.addTornSegment(), l.restart()))
	if want := l.options.SegmentBytes + l.options.ReserveBytes; l.Room() != want {
		t.Errorf("room for %d bytes, want %d", l.Room(), want)
	}
	l.mem.SetHook(func(op simdisk.Op) error {
		if op.Kind.Changes() {
			t.Errorf("Prepare changes the disk: %v", op)
		}
		return nil
	})
	l.check(errors.Join(l.Prepare(), l.release()))
}

// GiveWay takes little at a time, and takes the files that a full disk needs most last.
func TestGiveWayInSteps(t *testing.T) {
	mem := simdisk.NewMem(1)
	for _, name := range []string{spareName, reserveName, restartName} {
		mem.Put(name, make([]byte, 2*reserveLeast))
	}
	for step, name := range []string{
		spareName, spareName, reserveName, reserveName, restartName, restartName,
	} {
		gave, err := GiveWay(mem.Dir())
		if left := len(mem.Content(name)); !gave || err != nil || left != (1-step%2)*reserveLeast {
			t.Errorf("step %d: %s has %d bytes: %t, %v", step, name, left, gave, err)
		}
	}
	if gave, err := GiveWay(mem.Dir()); gave || err != nil {
		t.Errorf("without prepared files: %t, %v", gave, err)
	}
}
