package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
)

// A large state is not written again for a small change.
func TestSnapshotsAreWorthTheirSize(t *testing.T) {
	s := Snapshots{Due: LogSize{Entries: 10, Bytes: 1000}}
	for _, step := range []struct {
		applied LogSize
		begins  bool
	}{
		{LogSize{Entries: 9, Bytes: 999}, false},
		{LogSize{Entries: 10, Bytes: 50}, true}, // 500 bytes are saved
		{LogSize{Entries: 30, Bytes: 400}, false},
		{LogSize{Entries: 31, Bytes: 551}, true},
		{LogSize{Entries: 32, Bytes: 1550}, false},
		{LogSize{Entries: 33, Bytes: 1552}, true},
	} {
		if got := s.Begin(1, step.applied, DiskSpace{}); got != step.begins {
			t.Errorf("a snapshot after %+v: %v", step.applied, got)
		} else if got {
			s.End(2, 500, false, DiskSpace{})
		}
	}
	s.Restored(LogSize{Entries: 40, Bytes: 9000}, 2000)
	if s.Begin(3, LogSize{Entries: 60, Bytes: 11_000}, DiskSpace{}) {
		t.Error("a snapshot that was received does not count")
	}
	s.Damaged()
	if !s.Begin(3, LogSize{Entries: 60, Bytes: 11_000}, DiskSpace{}) {
		t.Error("a damaged one is not replaced")
	}
}

// Who asks for a snapshot after each entry gets it, however large the state is: it rids the log of
// what only an older release knows.
func TestSnapshotAfterEachEntry(t *testing.T) {
	s := Snapshots{Due: LogSize{Entries: 1, Bytes: 1000}, LastBytes: 1 << 40}
	if s.Begin(1, LogSize{}, DiskSpace{}) || !s.Begin(1, LogSize{Entries: 1, Bytes: 50}, DiskSpace{}) {
		t.Error("there is no snapshot after one entry, or one after none")
	}
	s.End(2, 1<<40, false, DiskSpace{})
	if s.Begin(3, LogSize{Entries: 1, Bytes: 50}, DiskSpace{}) ||
		!s.Begin(3, LogSize{Entries: 2, Bytes: 60}, DiskSpace{}) {
		t.Error("there is no snapshot after the next entry, or one before it")
	}
}

// On a full disk snapshots are tried again, one at a time, with pauses that leave time for the log.
func TestSnapshotsOnAFullDisk(t *testing.T) {
	s := Snapshots{Due: LogSize{Entries: 10, Bytes: 1000}}
	full := DiskSpace{full: ForSpare, left: api.SpaceLow, free: 100}
	if s.Begin(100, LogSize{}, full) {
		t.Error("nothing has changed, and it is saved")
	}
	some := LogSize{Entries: 1, Bytes: 10}
	if !s.Begin(100, some, full) || s.Begin(100, LogSize{Entries: 90, Bytes: 9000}, full) {
		t.Error("a little room is no reason, or two are saved at once")
	}
	s.End(200, 0, true, full)
	if s.Begin(2199, some, full) || !s.Begin(2200, some, full) {
		t.Error("it is not tried again in time")
	}
	s.End(9200, 0, true, full)
	if s.Begin(9201, some, full) {
		t.Error("it is tried again at once")
	}
	full.free = 1000
	if !s.Begin(9201, some, full) {
		t.Error("there is room again, and it is not tried")
	}
	s.End(62_200, 0, true, full) // the disk hung meanwhile
	if !s.Begin(72_200, some, full) {
		t.Error("after a write that hung, nothing is tried for minutes")
	}
	s.End(72_201, 500, false, DiskSpace{})
	if s.Begin(99_999, some, DiskSpace{}) {
		t.Error("it is saved again when all is well")
	}
}

func TestSnapshotsKeepTheLogWithinMemory(t *testing.T) {
	for name, c := range map[string]struct {
		heap      health.Heap
		lastBytes int64
		due       int64 // bytes of log in the heap
	}{
		"a sixteenth":              {health.Heap{Limit: 6400}, 0, 400},
		"low on memory":            {health.Heap{Live: 3200, Limit: 6400}, 0, 100},
		"a quarter of a large one": {health.Heap{Live: 3200, Limit: 6400}, 2000, 500},
	} {
		s := Snapshots{Due: LogSize{Entries: 1000, Bytes: 1 << 30}, LastBytes: c.lastBytes, Heap: c.heap}
		if s.Begin(0, LogSize{Entries: 1, HeapBytes: c.due - 1}, DiskSpace{}) ||
			!s.Begin(0, LogSize{Entries: 1, HeapBytes: c.due}, DiskSpace{}) {
			t.Errorf("%s: the snapshot is not due at exactly %d bytes", name, c.due)
		}
	}
	s := Snapshots{Due: LogSize{Entries: 1000, Bytes: 1 << 30}, HeapFull: true}
	if s.Begin(4999, LogSize{Entries: 1}, DiskSpace{}) || s.Begin(5000, LogSize{}, DiskSpace{}) ||
		!s.Begin(5000, LogSize{Entries: 1}, DiskSpace{}) {
		t.Error("with a full heap, any entry must be worth a snapshot after 5 s")
	}
}

func TestSnapshotsYieldOnlyWhileTheyCanAffordIt(t *testing.T) {
	const written = 100 << 20
	begin := func() *Snapshots {
		s := &Snapshots{Due: LogSize{Entries: 1}}
		if !s.Begin(0, LogSize{Entries: 1}, DiskSpace{}) {
			t.Fatal("no snapshot is due")
		}
		s.LastBytes = written
		s.Begin(1000, LogSize{Entries: 2, HeapBytes: 1 << 20}, DiskSpace{})
		return s
	}
	if s := begin(); !s.ShouldYield(1000, written) {
		t.Error("on a busy node, a large snapshot must yield")
	}
	for name, change := range map[string]func(*Snapshots){
		"the state is small": func(s *Snapshots) { s.LastBytes = 1 << 20 },
		"the node is idle":   func(s *Snapshots) { s.busyUntil = 1000 },
		"the log outgrows it": func(s *Snapshots) {
			s.Begin(1000, LogSize{Entries: 3, HeapBytes: written}, DiskSpace{})
		},
		"memory is short": func(s *Snapshots) { s.Heap = health.Heap{Live: 1 << 30, Limit: 2 << 30} },
		"disk space is short": func(s *Snapshots) {
			s.Begin(1000, LogSize{Entries: 3}, DiskSpace{left: api.SpaceLow})
		},
	} {
		s := begin()
		if change(s); s.ShouldYield(1000, written) {
			t.Errorf("the snapshot yields although %s", name)
		}
	}
}

func TestTransfersAreThrottledOnlyOnABusyLeader(t *testing.T) {
	s := &Snapshots{Due: LogSize{Entries: 1 << 40, Bytes: 1 << 40}}
	transfer := s.BeginTransfer(0)
	for i, step := range []struct {
		name           string
		now            uint64
		sent, logBytes int64
		applies, want  bool
	}{
		{"a small snapshot", 0, minPacedBytes, 0, true, false},
		{"above the rate", 1000, 200 << 20, 1 << 20, true, true},
		{"an idle leader", 2000, 400 << 20, 1 << 20, false, false},
		{"below the rate", 10_000, 400 << 20, 1 << 20, true, false},
		{"the log outgrows it", 10_000, 900 << 20, 500 << 20, true, false},
	} {
		if step.applies {
			s.Begin(step.now, LogSize{Entries: int64(i + 1), HeapBytes: step.logBytes}, DiskSpace{})
		}
		if transfer.Bytes = step.sent; s.ShouldThrottle(step.now, transfer) != step.want {
			t.Errorf("%s: throttled is not %v", step.name, step.want)
		}
	}
}

func TestSnapshotsFollowCostlyScripts(t *testing.T) {
	s := Snapshots{Due: LogSize{Entries: 1000, Bytes: 1 << 30}, LastBytes: 1 << 20}
	const due = maxReplaySteps + stepsPerSavedByte<<20
	if s.Begin(0, LogSize{Entries: 20, Steps: due - 1}, DiskSpace{}) ||
		!s.Begin(0, LogSize{Entries: 21, Steps: due}, DiskSpace{}) {
		t.Errorf("a snapshot is not due at %d steps", due)
	}
}

func TestSnapshotDelaysWrites(t *testing.T) {
	for heap, delays := range map[health.Heap]bool{
		{Live: 2 << 30, Limit: 4 << 30, Counted: true}: true,
		{Live: 1 << 30, Limit: 4 << 30, Counted: true}: false,
		{Live: 2 << 30, Limit: 4 << 30}:                false,
	} {
		s := Snapshots{Due: LogSize{Entries: 1}, Heap: heap}
		expect := func(when string, want bool) {
			if s.ShouldDelayWrites() != want {
				t.Errorf("%+v, %s: want %v", heap, when, want)
			}
		}
		s.Begin(0, LogSize{Entries: 1}, DiskSpace{})
		expect("at the start", false)
		s.Begin(0, LogSize{Entries: 2, HeapBytes: 10 << 20}, DiskSpace{})
		expect("the log is ahead", delays)
		s.ShouldYield(0, 80<<20)
		expect("the snapshot has caught up", false)
		for i, logBytes := range []int64{20 << 20, 200 << 20} {
			s.Begin(0, LogSize{Entries: int64(3 + i), HeapBytes: logBytes}, DiskSpace{})
			if want := delays && i > 0; s.ShouldDelayEntries() != want {
				t.Errorf("%+v, a follower that is %d bytes ahead: want %v", heap, logBytes, want)
			}
		}
		s.End(0, 80<<20, false, DiskSpace{})
		expect("at the end", false)
	}
}
