package wal

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// TestReserve: the disk is full, and the log can still write as much as it has promised, also after
// a restart. Once there is space again, it makes a new reserve.
func TestReserve(t *testing.T) {
	mem := disk.NewMem(1)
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
	mem := disk.NewMem(1)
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
	mem := disk.NewMem(1)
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
	mem := disk.NewMem(1)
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
	mem := disk.NewMem(1)
	o := Options{Node: 1, SegmentBytes: 8 << 20}
	l, _ := mustOpen(t, mem.Dir(), o)
	first := l.current().size / sectorBytes
	ends, grown := map[string]int64{}, 0
	mem.SetHook(func(op disk.Op) error {
		if end := op.Offset + int64(op.Length); op.Kind == disk.OpWrite && end > ends[op.Name] {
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
