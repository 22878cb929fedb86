package wal

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

const (
	// SegmentBytesDefault is a segment's size unless Options say otherwise.
	SegmentBytesDefault = 64 << 20
	// firstBytes is the size of a log's first segment: small, so that a first start is fast.
	firstBytes = 1 << 20
	// MaxEntryBytes bounds Entry.Data, for the writer as for the reader.
	MaxEntryBytes = 1 << 30
)

// Options are the settings of an open log.
type Options struct {
	SegmentBytes  int64    // size of a segment; 0: SegmentBytesDefault. An Append may exceed it alone
	ReserveBytes  int64    // kept for a full disk (spare.go); 0: nothing
	KeepFreeBytes int64    // no spare is made that would leave less of the disk free
	Cluster       [16]byte // written into every segment, and checked; zero: not known yet
	Node          uint64   // likewise
	Salt          uint64   // random at each start, so that no client can forge a group
	Boot          uint64   // the number of this start of the node, for the mark
	Begun         bool     // there must be a log, whatever the mark says
}

// Recovered is what a log held when it was opened. All of it is durable.
type Recovered struct {
	Hard      raft.HardState
	Snapshot  *raft.SnapshotMeta // of the last marker; nil: there was none
	PrevIndex raft.Index         // the entry before Entries; the log's end if there are none
	PrevTerm  raft.Term          // of that entry; 0: not known
	Entries   []raft.Entry       // without a gap
	Commit    raft.Index         // the newest Append.Commit
	New       bool               // there was no log
	Torn      *Damage            // what was cut, if anything
}

// Damage is a place in a file where a write was torn.
type Damage struct {
	File   string
	Offset int64
	Cut    int64 // bytes of the group that was lost, so far as its header tells
}

func (d *Damage) String() string {
	return fmt.Sprintf("%s: truncated a torn write at byte %d (%d bytes)", d.File, d.Offset, d.Cut)
}

// DamageError says that something is wrong that was durable before.
type DamageError = disk.DamageError

// ForeignError says that a log is another node's or another cluster's.
type ForeignError struct {
	File   string
	Detail string
}

func (e *ForeignError) Error() string { return e.File + " " + e.Detail }

// ErrTooLarge refuses an entry of more than MaxEntryBytes. Nothing was written.
var ErrTooLarge = fmt.Errorf("entry exceeds %d bytes", MaxEntryBytes)

var errClosed = errors.New("the log is closed")

// Log is an open log. Append is for one goroutine at a time; everything else may be called
// concurrently.
type Log struct {
	dir     disk.Dir
	options Options

	mu       mutex
	err      error // sticky: after a failed sync nobody knows what the disk holds
	file     disk.File
	segments []segment // oldest first; the last is the newest written to
	unused   []string  // files of segments that hold nothing durable
	own      int       // segments begun by this process
	nextGen  uint64
	number   uint64 // of the last group
	crc      uint32 // its header's checksum
	tail     state
	terms    terms
	mark     Mark
	found    finding // where the log ended when it was read
	buf      []byte

	isDirDeleted bool // as far as is known; see deleted.go

	spare     int64 // bytes of the segment that stands ready under spareName; 0: none does
	reserve   int64 // likewise under reserveName
	restart   int64 // likewise under restartName
	nextSpare int64 // likewise under spareTemp: a released segment (recycle.go)
	preparing bool
	bytes     atomic.Uint64
	room      atomic.Int64
	rolled    atomic.Bool // since Prepare was called last
}

// state is what each segment begins with, so that older segments can be removed.
type state struct {
	hard     raft.HardState
	marker   *raft.SnapshotMeta
	last     raft.Index
	lastTerm raft.Term
	commit   raft.Index
}

// segment is one file of the log.
type segment struct {
	name  string
	gen   uint64
	salt  uint64
	size  int64      // of the file
	limit int64      // groups end here at the latest
	end   int64      // of the last group
	grows bool       // the disk may have no room for what is still to be written
	ahead int64      // a file that grows holds zeros up to there
	used  bool       // the bytes after end may be of another segment, or of a failed write
	base  raft.Index // the log has every entry after it if it begins with this segment
	max   raft.Index // the last entry in it that still counts; 0: none

	suspect   bool  // it was sealed because of damage, so its file is not recycled
	discarded int64 // bytes of the writes that it lacks; see deleted.go
}

// Bytes is the length of everything written in the segments that are kept.
func (l *Log) Bytes() uint64 { return l.bytes.Load() }

// Last is the index and term of the log's last entry.
func (l *Log) Last() (raft.Index, raft.Term) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail.last, l.tail.lastTerm
}

// Base is the index of the entry before the first that a restart would find.
func (l *Log) Base() raft.Index {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.base()
}

func (l *Log) base() raft.Index {
	if len(l.segments) == 0 {
		return l.tail.last
	}
	return l.segments[0].base
}

// Term is the term of the entry at index, if the log knows it.
func (l *Log) Term(index raft.Index) (raft.Term, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.terms.at(index)
}

// Close closes the log's file. All that was appended is durable already.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(l.err, errClosed) {
		return nil
	}
	l.err = errClosed
	if l.file == nil {
		return nil
	}
	return l.file.Close()
}

func (l *Log) countBytes() {
	var n int64
	for i := range l.segments {
		n += l.segments[i].end
	}
	l.bytes.Store(uint64(n))
	l.countRoom()
}

func assert(ok bool, msg string) {
	if !ok {
		panic(msg)
	}
}
