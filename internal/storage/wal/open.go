package wal

import (
	"bytes"
	"fmt"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// Open reads the log in dir and continues it, or begins a new one. Everything in Recovered is
// durable. The errors are those of Settle, Read and Start.
func Open(dir disk.Dir, o Options) (*Log, Recovered, error) {
	if err := Settle(dir); err != nil {
		return nil, Recovered{}, err
	}
	l, found, err := Read(dir, o, nil)
	if err == nil {
		err = l.Start()
	}
	if err != nil {
		return nil, Recovered{}, err
	}
	return l, found, nil
}

// Read reads the log in dir and changes nothing. It passes the records to visit in order, as far as
// they are valid. A *DamageError says that something durable is lost, and a *ForeignError that the
// log belongs to another node or cluster. To use the log, call Settle before and Start after it.
// Until then, what it holds must not be sent to other nodes.
func Read(dir disk.Dir, o Options, visit func(Record)) (*Log, Recovered, error) {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = SegmentBytesDefault
	}
	s, err := look(dir, o.Begun)
	if err != nil {
		return nil, Recovered{}, err
	}
	l := &Log{dir: dir, options: o, mu: newMutex(), nextGen: s.mark.gen + 1, mark: s.mark}
	l.terms.reset(0, 0)
	r := replay{l: l, visit: visit}
	if l.found, err = s.walk(r.onGroup); err != nil {
		return nil, Recovered{}, err
	}
	l.number, l.crc = l.found.number, l.found.crc
	l.adopt(s)
	found := r.recovered
	found.Hard, found.Snapshot, found.Torn = l.tail.hard, l.tail.marker, l.found.torn
	found.Commit, found.New = l.tail.commit, len(s.chain) == 0
	l.countBytes()
	return l, found, nil
}

// Start continues the log that was read and writes its mark, or begins a new one. To continue a log
// needs no room on the disk.
func (l *Log) Start() error {
	if err := l.findReady(); err != nil {
		return err
	}
	if len(l.segments) == 0 {
		return l.begin()
	}
	l.countBytes()
	return l.setMark(&l.segments[l.found.segment], l.found.number)
}

// adopt notes the files of the log. Others are removed once something newer is durable.
func (l *Log) adopt(s *survey) {
	inChain := 0
	for i := range s.files {
		f := &s.files[i]
		l.nextGen = max(l.nextGen, f.gen+1)
		if inChain < len(s.chain) && s.chain[inChain] == i {
			l.segments[inChain].end = f.end
			inChain++
			continue
		}
		l.unused = append(l.unused, f.name)
	}
	assert(inChain == len(l.segments), "wal: a segment was not replayed")
}

// replay applies the groups of a log to an empty one.
type replay struct {
	l         *Log
	recovered Recovered
	file      *segmentFile // of the group before
	visit     func(Record) // nil: nobody wants to see them
}

func (r *replay) onGroup(f *segmentFile, g group) error {
	l := r.l
	if f != r.file {
		r.file = f
		l.segments = append(l.segments, segment{name: f.name, gen: f.gen, salt: f.salt, size: f.size})
	}
	payload := bytes.Clone(g.payload) // entries refer to it, and the buffer is used again
	for off := 0; off < len(payload); {
		rec, n, err := decodeRecord(payload[off:])
		unknown := err != nil
		if err == nil {
			err = r.onRecord(rec, g.offset == 0 && off == 0)
		}
		if foreign, ok := err.(*ForeignError); ok {
			foreign.File = f.name
			return err
		}
		if err != nil {
			return &DamageError{File: f.name, Offset: g.offset + headerBytes + int64(off),
				Detail: err.Error(), Unknown: unknown}
		}
		if r.visit != nil {
			r.visit(seen(f.name, g.offset+headerBytes+int64(off), n, rec))
		}
		off += n
	}
	return nil
}

func (r *replay) onRecord(rec record, first bool) error {
	if first != (rec.kind == recordStart) {
		return fmt.Errorf("a segment must have exactly one start record, at its beginning")
	}
	switch rec.kind {
	case recordStart:
		return r.onStart(rec.start)
	case recordHard:
		if rec.hard.CurrentTerm < r.l.tail.hard.CurrentTerm {
			return fmt.Errorf("the term decreases: term %d follows term %d",
				rec.hard.CurrentTerm, r.l.tail.hard.CurrentTerm)
		}
		r.l.tail.hard = rec.hard
	case recordCommit:
		r.l.tail.commit = max(r.l.tail.commit, rec.upto)
	case recordSnapshot:
		return r.onSnapshot(rec.meta, rec.keep)
	case recordEntry:
		return r.onEntry(rec.entry)
	}
	return nil
}

func (r *replay) onStart(s start) error {
	l := r.l
	if err := l.options.check(s); err != nil {
		return err
	}
	current := &l.segments[len(l.segments)-1]
	current.base = s.last
	if len(l.segments) == 1 {
		l.tail.last, l.tail.lastTerm = s.last, s.lastTerm
		l.terms.reset(s.last, s.lastTerm)
		r.recovered.PrevIndex, r.recovered.PrevTerm = s.last, s.lastTerm
		return nil
	}
	if s.last != l.tail.last || s.lastTerm != l.tail.lastTerm {
		return fmt.Errorf("the segment continues from entry %d of term %d, but the previous segment "+
			"ends with entry %d of term %d",
			s.last, s.lastTerm, l.tail.last, l.tail.lastTerm)
	}
	return nil
}

func (r *replay) onSnapshot(m raft.SnapshotMeta, keep bool) error {
	l := r.l
	if keep && m.LastIncludedIndex > l.tail.last {
		return fmt.Errorf("a snapshot record says that the log contains entry %d, but the log ends "+
			"with entry %d",
			m.LastIncludedIndex, l.tail.last)
	}
	l.onSnapshot(m, keep)
	if !keep {
		r.recovered.Entries = nil
		r.recovered.PrevIndex, r.recovered.PrevTerm = m.LastIncludedIndex, m.LastIncludedTerm
	}
	return nil
}

func (r *replay) onEntry(e raft.Entry) error {
	l, found := r.l, &r.recovered
	if e.Index == 0 || e.Index > l.tail.last+1 {
		return fmt.Errorf("entry %d is out of sequence after entry %d", e.Index, l.tail.last)
	}
	l.onEntries([]raft.Entry{e})
	if e.Index <= found.PrevIndex {
		// Older segments, which held what stands before it, are released.
		found.PrevIndex, found.PrevTerm = e.Index-1, 0
		found.Entries = nil
	}
	found.Entries = append(found.Entries[:e.Index-found.PrevIndex-1], e)
	return nil
}

// check refuses another node's or another cluster's log.
func (o Options) check(s start) error {
	var none [16]byte
	switch {
	case s.node != o.Node && s.node != 0 && o.Node != 0:
		return &ForeignError{Detail: fmt.Sprintf("is the log of node %d, not of node %d", s.node, o.Node)}
	case s.cluster != o.Cluster && s.cluster != none && o.Cluster != none:
		return &ForeignError{Detail: fmt.Sprintf("is the log of cluster %x, not of cluster %x",
			s.cluster, o.Cluster)}
	}
	return nil
}
