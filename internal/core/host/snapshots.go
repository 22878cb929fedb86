package host

import (
	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
)

// Snapshots decides when a node saves a snapshot of its state (§7). It saves one at a time.
type Snapshots struct {
	Due       LogSize     // one is due after so many entries, or so many bytes
	LastBytes int64       // the size of the newest
	Heap      health.Heap // the log since the newest is in it
	HeapFull  bool        // see health.Heap.Full

	saved   LogSize // what was applied before the newest
	again   bool    // the newest is damaged, or the last one found no room
	saving  bool
	wasFull bool   // the heap, since before the last one began
	began   uint64 // when the last one was begun, in ms
	ended   uint64 // and when it ended
	pause   uint64 // until then the disk is not tried again, in ms,
	free    int64  // unless it has much more free than these bytes

	retryAt uint64 // after the program's encoder has failed, none begins before then, in ms

	// For ShouldYield.
	applied   LogSize // the last that Begin was given
	busyUntil uint64  // busyMs after that changed
	urgent    bool    // the last one must free disk space or replace a damaged one
	written   int64   // by the one that is being saved
}

// Begin says whether the state is to be saved now. If so, the snapshot has begun.
func (s *Snapshots) Begin(now uint64, applied LogSize, disk DiskSpace) bool {
	if applied != s.applied {
		s.applied, s.busyUntil = applied, now+busyMs
	}
	s.urgent = s.saving && s.urgent || s.again || disk.left >= api.SpaceLow
	s.wasFull = s.wasFull && s.HeapFull
	entries, bytes := applied.Entries-s.saved.Entries, applied.Bytes-s.saved.Bytes
	worth := bytes > s.LastBytes || s.Due.Entries == 1 // a large state is not saved for little
	due := (entries >= s.Due.Entries || bytes >= s.Due.Bytes) && worth
	due = due || entries > 0 && s.freesMemory(now, applied.HeapBytes-s.saved.HeapBytes)
	due = due || applied.Steps-s.saved.Steps >= maxReplaySteps+stepsPerSavedByte*s.LastBytes
	// On a full disk, a snapshot frees the log before it, and what callers have deleted.
	due = due || s.again || entries > 0 && disk.left >= api.SpaceLow
	if !due || s.saving || now < s.pause && disk.free <= 2*s.free {
		return false
	}
	if now < s.retryAt {
		return false
	}
	s.saved, s.again, s.saving, s.began = applied, false, true, now
	s.wasFull, s.written = s.HeapFull, 0
	return true
}

const (
	// A restart runs the scripts since the last snapshot again, however short their entries are. So
	// one is due after a few seconds of them, plus several times as long as it takes to save.
	maxReplaySteps, stepsPerSavedByte = 400_000_000, 4
	// busyMs is how long a node counts as busy after it has applied an entry.
	busyMs = 20
	// minPacedBytes is the size from which snapshots yield. A smaller one is over soon.
	minPacedBytes = 32 << 20
	// maxLagBytes is how far the log may grow beyond a sixth of what a paced snapshot has written.
	maxLagBytes = 1 << 20
)

// ShouldYield reports whether the snapshot that is being saved should leave the CPU and the disk to
// writes for a moment, after it has written so many bytes. The log cannot be compacted until it is
// done, so it does not yield if the log grows too fast, or if memory or disk space is short.
func (s *Snapshots) ShouldYield(now uint64, written int64) bool {
	s.written = written
	logBytes := s.applied.HeapBytes - s.saved.HeapBytes
	return now < s.busyUntil && s.LastBytes >= minPacedBytes &&
		logBytes < written/6+maxLagBytes && !s.urgent && !s.Heap.Tight()
}

// ShouldDelayWrites reports whether new writes should wait for the snapshot that is being saved.
// Until it is done, a write takes memory twice more: in the log, and for the data that it replaces.
// So while memory is short, the log may grow only an eighth as fast as the snapshot.
func (s *Snapshots) ShouldDelayWrites() bool { return s.outrunBy(s.written/8 + maxLagBytes) }

// ShouldDelayEntries is like ShouldDelayWrites, for the entries that a follower receives. Its bound
// is higher, because the leader needs a heartbeat or two to resend a dropped entry.
func (s *Snapshots) ShouldDelayEntries() bool {
	return s.outrunBy(s.written/8 + shares.LogDuringSnapshot.Of(s.Heap.Limit))
}

// outrunBy reports whether memory is short, and more than so many bytes of the log were applied
// since the snapshot that is being saved.
func (s *Snapshots) outrunBy(logBytes int64) bool {
	return s.saving && s.Heap.Counted && s.Heap.Tight() &&
		s.applied.HeapBytes-s.saved.HeapBytes > logBytes
}

// maxBusyTransferRate is how many bytes of a snapshot a busy leader sends in a second.
const maxBusyTransferRate = 48 << 20

// Transfer is the progress of a snapshot that is being sent.
type Transfer struct {
	Bytes    int64 // sent so far
	began    uint64
	logBytes int64 // applied when it began
}

// BeginTransfer returns a transfer that has sent nothing yet.
func (s *Snapshots) BeginTransfer(now uint64) Transfer {
	return Transfer{began: now, logBytes: s.applied.HeapBytes}
}

// ShouldThrottle reports whether a transfer should pause, to leave the CPU and the disk to writes.
// The follower needs the log that grows meanwhile, so the limits are those of ShouldYield, and a
// part of what the leader can retain.
func (s *Snapshots) ShouldThrottle(now uint64, t Transfer) bool {
	maxLogBytes := t.Bytes/6 + maxLagBytes
	if s.Heap.Limit > 0 {
		maxLogBytes = min(maxLogBytes, shares.RetainedLog.Of(s.Heap.Limit)/8)
	}
	return now < s.busyUntil && t.Bytes > minPacedBytes+int64(now-t.began)*maxBusyTransferRate/1000 &&
		s.applied.HeapBytes-t.logBytes < maxLogBytes && !s.Heap.Tight()
}

// freesMemory reports whether a snapshot is due because the log since the last one, of logBytes,
// takes too much of the node's memory. A restart needs that memory, too.
func (s *Snapshots) freesMemory(now uint64, logBytes int64) bool {
	share := shares.LogSinceSnapshot.Of(s.Heap.Limit)
	if s.Heap.Low() {
		share /= 4
	}
	// While the heap is full the log hardly grows, but its older entries may keep the heap full.
	return share > 0 && logBytes >= max(share, s.LastBytes/4) ||
		s.HeapFull && !s.wasFull && !s.saving && now >= s.ended+max(5000, 10*(s.ended-s.began))
}

// Saving reports whether a snapshot has begun and not ended.
func (s *Snapshots) Saving() bool { return s.saving }

// End says how the snapshot fared. While the disk is full, most of the time is left to the log.
func (s *Snapshots) End(now uint64, bytes int64, noRoom bool, disk DiskSpace) {
	const (
		pauses  = 20     // as long as the snapshot took,
		longest = 10_000 // or this, in ms: a write that hung says nothing about the room there is now
	)
	s.ended = now
	s.saving, s.again = false, s.again || noRoom
	if !noRoom {
		s.LastBytes = bytes
	}
	if disk.Full() {
		s.pause, s.free = now+min(max(1000, pauses*(now-s.began)), longest), disk.free
	}
}

// RetryLater makes a snapshot due after a backoff, which it returns in ms. Call it when the
// program's encoder has failed after running for tookMs. A later write may fix the state.
func (s *Snapshots) RetryLater(now, tookMs uint64) (backoffMs uint64) {
	const minBackoffMs, maxBackoffMs, backoffFactor = 1000, 60_000, 10
	backoffMs = min(max(minBackoffMs, backoffFactor*tookMs), maxBackoffMs)
	s.again = true
	s.retryAt = now + backoffMs
	return backoffMs
}

// Restored says that a received snapshot of so many bytes has replaced the state.
func (s *Snapshots) Restored(applied LogSize, bytes int64) {
	s.saved = applied
	s.LastBytes = bytes
}

// Idle reports whether no snapshot is being saved, or has to be saved again.
func (s *Snapshots) Idle() bool { return !s.saving && !s.again }

// Damaged says that the newest snapshot is damaged. The state is whole, so another one is saved.
func (s *Snapshots) Damaged() { s.again = true }
