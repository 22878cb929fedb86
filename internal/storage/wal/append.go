package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// bufBytesKept bounds the buffer that is kept between Appends.
const bufBytesKept = 4 << 20

// Append writes all of appends as one group, with one write and one sync. When it returns nil they
// are durable, in order and all together; after a crash either all of them are there or none.
//
// After a *disk.FullError the log is as before, and the same Append can be tried again. If it is
// not, the next start may still find it, as after a crash. Any other error is final, because it is
// not known what the disk holds: all later calls return it. Nothing is durable in a directory that
// was deleted (deleted.go).
func (l *Log) Append(appends []raft.Append) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	next := l.tail
	buf, err := encode(append(l.buf[:0], noHeader[:]...), appends, &next)
	buf = slices.Grow(buf, 2*sectorBytes) // for the end of the last sector, and the one after it
	if cap(buf) <= bufBytesKept {
		l.buf = buf
	}
	if err != nil || len(buf) == headerBytes {
		return err
	}
	if err := l.writeOrDiscard(buf); err != nil {
		return l.fail("append to log", err)
	}
	for i := range appends {
		a := &appends[i]
		l.tail.hard = a.Hard
		if a.Snapshot != nil {
			l.onSnapshot(*a.Snapshot, a.KeepLog)
		}
		l.onEntries(a.Entries)
	}
	l.tail.commit = next.commit
	assert(l.tail.last == next.last && l.tail.hard == next.hard, "wal: written, and not applied")
	return nil
}

// fail makes an error final, unless it only says that the disk is full.
func (l *Log) fail(doing string, err error) error {
	err = fmt.Errorf("%s: %w", doing, err)
	if !disk.IsFull(err) {
		l.err = err
	}
	return err
}

// encode appends the records of appends to dst, and updates next. It checks what the consensus
// engine promises, so that a mistake there never reaches the disk.
func encode(dst []byte, appends []raft.Append, next *state) ([]byte, error) {
	empty, commit := len(dst), next.commit
	for i := range appends {
		a := &appends[i]
		commit = max(commit, a.Commit)
		if a.Hard != next.hard {
			// Fig2/RV.2: one vote a term, and terms only rise.
			assert(a.Hard.CurrentTerm > next.hard.CurrentTerm ||
				a.Hard.CurrentTerm == next.hard.CurrentTerm && next.hard.VotedFor == 0,
				"wal: term went back, or vote was changed")
			dst = appendHard(dst, a.Hard)
			next.hard = a.Hard
		}
		if m := a.Snapshot; m != nil {
			assert(!a.KeepLog || m.LastIncludedIndex <= next.last, "wal: the log to keep ends too early")
			dst = appendSnapshot(dst, *m, a.KeepLog)
			next.marker = m
			if !a.KeepLog {
				next.last, next.lastTerm = m.LastIncludedIndex, m.LastIncludedTerm
			}
		}
		for j, e := range a.Entries {
			assert(e.Index > 0 && e.Index <= next.last+1, "wal: entry leaves a gap")
			assert(j == 0 || e.Index == next.last+1, "wal: entries are not consecutive")
			if len(e.Data) > MaxEntryBytes {
				return dst, ErrTooLarge
			}
			dst = appendEntry(dst, e)
			next.last, next.lastTerm = e.Index, e.Term
		}
	}
	// The commit index is added if there is something else to write. It is no reason to write by
	// itself.
	if len(dst) > empty && commit > next.commit {
		dst, next.commit = appendCommit(dst, commit), commit
	}
	return dst, nil
}

// write makes one group durable. buf has its records, after room for the header. On a full disk it
// uses a file that was prepared for that.
func (l *Log) write(buf []byte) error {
	err := l.writeGroup(buf, false)
	if disk.IsFull(err) && !errors.Is(err, disk.ErrDeleted) && l.spare+l.reserve+l.restart > 0 {
		return l.writeGroup(buf, true)
	}
	return err
}

// writeGroup does not change the records in buf. With full it begins a segment in a file that
// exists already, because the disk has no room for a new one.
func (l *Log) writeGroup(buf []byte, full bool) error {
	current, file := l.current(), l.file
	rolled := full || current == nil || current.end+int64(len(buf)) > current.limit
	if rolled {
		first := l.restate()
		var err error
		need := int64(len(buf) + startBytes + len(first))
		if full {
			current, file, err = l.rollOntoReady(need)
		} else {
			current, file, err = l.roll(need)
		}
		if err != nil {
			return err
		}
		buf = slices.Concat(buf[:headerBytes], appendStart(nil, l.startOf(current)), first,
			buf[headerBytes:])
	}
	length := len(buf) - headerBytes
	h := header{
		generation: current.gen,
		number:     l.number + 1,
		durable:    l.number,
		length:     uint64(length),
		payloadCRC: crc32.Checksum(buf[headerBytes:], castagnoli),
		previous:   l.crc,
	}
	crc := h.put(buf, current.salt)
	end := min(sectorEnd(current.end+int64(len(buf)), sectorBytes), current.limit)
	buf = append(buf, noSector[:end-current.end-int64(len(buf))]...)
	if current.used && current.size > end {
		buf = append(buf, noSector[:min(sectorBytes, current.size-end)]...)
	}
	if err := current.write(file, buf, end); err != nil {
		current.used = true
		if rolled {
			l.abandon(current.name, file)
		}
		return err
	}
	if err := file.Datasync(); err != nil {
		if rolled {
			l.abandon(current.name, file)
		}
		return err
	}
	if rolled {
		if err := l.setMark(current, h.number); err != nil {
			l.abandon(current.name, file)
			return err
		}
	}
	current.end, current.size = end, max(current.size, end)
	l.number, l.crc = h.number, crc
	if rolled {
		l.take(current, file)
	}
	l.countBytes()
	return nil
}

// write writes a group that ends at end. After a file has grown, a sync also writes the journal of
// the file system, which is slow. So a file without prepared room grows by many groups at a time.
func (s *segment) write(file disk.File, group []byte, end int64) error {
	if s.grows && end > s.ahead && len(group) <= bufBytesKept {
		ahead := min(end+aheadBytes, s.limit)
		longer := append(slices.Clip(group), make([]byte, ahead-end)...)
		_, err := file.WriteAt(longer, s.end)
		if err == nil {
			s.ahead = ahead
		}
		if !disk.IsFull(disk.Full(err)) {
			return err
		}
	}
	_, err := file.WriteAt(group, s.end)
	return disk.Full(err)
}

// current is the segment that this process writes to; nil if there is none yet.
func (l *Log) current() *segment {
	if l.file == nil {
		return nil
	}
	return &l.segments[len(l.segments)-1]
}

// startOf is the record that the segment s begins with.
func (l *Log) startOf(s *segment) start {
	r := start{cluster: l.options.Cluster, node: l.options.Node, size: uint64(s.size),
		last: l.tail.last, lastTerm: l.tail.lastTerm}
	if n := len(l.segments); n > 0 {
		r.previous = l.segments[n-1].gen
	}
	return r
}

// restate returns the records that follow it: all that a reader needs from older segments, except
// for the entries.
func (l *Log) restate() []byte {
	b := appendCommit(appendHard(nil, l.tail.hard), l.tail.commit)
	if l.tail.marker != nil {
		b = appendSnapshot(b, *l.tail.marker, true)
	}
	return b
}

// onSnapshot notes a snapshot record that is on disk.
func (l *Log) onSnapshot(m raft.SnapshotMeta, keep bool) {
	l.tail.marker = cloneMeta(m)
	if keep {
		return
	}
	l.tail.last, l.tail.lastTerm = m.LastIncludedIndex, m.LastIncludedTerm
	l.terms.reset(m.LastIncludedIndex, m.LastIncludedTerm)
	for i := range l.segments {
		l.segments[i].base, l.segments[i].max = m.LastIncludedIndex, 0
	}
}

// onEntries notes entries that are on disk, in the newest segment.
func (l *Log) onEntries(entries []raft.Entry) {
	if len(entries) == 0 {
		return
	}
	if first := entries[0].Index; first <= l.tail.last {
		// Fig2/AE.3: what conflicts is dropped, and all that follows it.
		for i := range l.segments {
			s := &l.segments[i]
			s.base, s.max = min(s.base, first-1), min(s.max, first-1)
		}
	}
	for _, e := range entries {
		l.terms.push(e.Index, e.Term)
		l.tail.last, l.tail.lastTerm = e.Index, e.Term
	}
	l.segments[len(l.segments)-1].max = l.tail.last
}
