package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// The mark is a small file that says which group the log must have at least. So a node notices a
// log file that is gone, emptied or cut. It is written when a log is opened, when a segment
// begins, before anything in that is acknowledged, and at a clean stop (MarkEnd). Other writes do
// not need it.
//
// It has two halves of one sector each, which are written in turn: a crash can destroy only one.
//
// The half with the higher sequence number is current. A half begins with these fields:
//
//	offset  bytes  field
//	0       4      magic     DSM1
//	4       4      checksum  of bytes 8 to 63
//	8       8      begun     1: there is a log; 0: not yet
//	16      8      sequence  of the marks, from 1
//	24      8      boot      of the identity, when this was written
//	32      8      group     the last one known to be durable; 0: none
//	40      8 + 8  segment   generation and salt of the segment that holds that group
//	56      8      zero
const (
	MarkName  = "mark" // of the file
	markTemp  = "mark.tmp"
	markBytes = 64
)

var markMagic = []byte("DSM1")

// Mark says what is known to be durable in a log.
type Mark struct {
	sequence uint64 // counts the marks from 1; the half with the higher one is valid
	Begun    bool   // there is a log
	Boot     uint64 // the number of the node's start that wrote this
	Group    uint64 // the last group that is known to be durable; 0: none is
	gen      uint64 // of the segment that it is in
	salt     uint64
}

// file is the name of the segment that the mark's group is in.
func (m Mark) file() string {
	if m.gen == 0 {
		return segmentPrefix + "*"
	}
	return segmentName(m.gen, m.salt)
}

func (m Mark) encode() []byte {
	b := make([]byte, sectorBytes)
	copy(b, markMagic)
	if m.Begun {
		b[8] = 1
	}
	for i, v := range []uint64{m.sequence, m.Boot, m.Group, m.gen, m.salt} {
		binary.LittleEndian.PutUint64(b[16+8*i:], v)
	}
	binary.LittleEndian.PutUint32(b[4:], crc32.Checksum(b[8:markBytes], castagnoli))
	return b
}

func decodeMark(b []byte) (m Mark, ok bool) {
	if len(b) < markBytes || string(b[:4]) != string(markMagic) ||
		binary.LittleEndian.Uint32(b[4:]) != crc32.Checksum(b[8:markBytes], castagnoli) {
		return Mark{}, false
	}
	if b[8] > 1 || reserved(b[9:16]) != nil || reserved(b[56:markBytes]) != nil {
		return Mark{}, false
	}
	m.Begun = b[8] == 1
	for i, v := range []*uint64{&m.sequence, &m.Boot, &m.Group, &m.gen, &m.salt} {
		*v = u64(b[16+8*i:])
	}
	return m, m.sequence > 0
}

// ReadMark reads the mark in dir. The error is fs.ErrNotExist if there is none, and a *DamageError
// if neither of its halves checks.
func ReadMark(dir disk.Dir) (Mark, error) {
	file, err := dir.OpenRead(MarkName)
	if err != nil {
		return Mark{}, fmt.Errorf("open the file that records how far the log is synced: %w", err)
	}
	defer file.Close()
	b := make([]byte, 2*sectorBytes)
	n, err := file.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return Mark{}, fmt.Errorf("read %s: byte %d: %w", MarkName, n, err)
	}
	if n < len(b) {
		// It was complete when it was made. The half that is left may be the older one.
		return Mark{}, &DamageError{File: MarkName, Offset: int64(n), Detail: "unexpected end of file"}
	}
	first, _ := decodeMark(b[:sectorBytes])
	second, _ := decodeMark(b[sectorBytes:])
	if second.sequence > first.sequence {
		first = second
	}
	if first.sequence == 0 {
		return Mark{}, &DamageError{File: MarkName, Detail: "checksum mismatch"}
	}
	return first, nil
}

// CreateMark writes the first mark of a directory, which says only whether there is a log. After a
// crash it is complete, or not there.
func CreateMark(dir disk.Dir, begun bool) error {
	return createMark(dir, Mark{sequence: 1, Begun: begun})
}

func createMark(dir disk.Dir, m Mark) error {
	err := dir.Remove(markTemp)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("create the file that records how far the log is synced: %w", err)
	}
	file, err := dir.Create(markTemp)
	if err != nil {
		return fmt.Errorf("create the file that records how far the log is synced: %w", disk.Full(err))
	}
	b := make([]byte, 2*sectorBytes)
	copy(b[m.sequence%2*sectorBytes:], m.encode())
	if _, err = file.WriteAt(b, 0); err == nil {
		err = file.Datasync()
	}
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = dir.Rename(markTemp, MarkName)
	}
	if err == nil {
		err = dir.Sync()
	}
	if err != nil {
		return fmt.Errorf("create the file that records how far the log is synced: %w", disk.Full(err))
	}
	return nil
}

// setMark writes a mark for the group with this number in the segment s, which is durable.
func (l *Log) setMark(s *segment, number uint64) error {
	m := Mark{sequence: l.mark.sequence + 1, Begun: true, Boot: l.options.Boot, Group: number,
		gen: s.gen, salt: s.salt}
	file, err := l.dir.Open(MarkName)
	if errors.Is(err, fs.ErrNotExist) {
		if err = createMark(l.dir, m); err == nil {
			l.mark = m
		}
		return err
	}
	if err != nil {
		return fmt.Errorf("open the file that records how far the log is synced: %w", err)
	}
	defer file.Close()
	if _, err = file.WriteAt(m.encode(), int64(m.sequence%2*sectorBytes)); err == nil {
		err = file.Datasync()
	}
	if err != nil {
		// Never a *disk.FullError: it is not known what the mark says now, so the log must stop.
		return fmt.Errorf("write the file that records how far the log is synced: %w", err)
	}
	l.mark = m
	return nil
}

// MarkEnd records that every group so far is durable, so that the next start treats an invalid last
// group as damage, and not as a torn tail. Call it before Close. It needs no space on the disk.
//
// It writes nothing after a final error, or if another process has deleted or replaced the mark:
// the directory may then be empty on purpose, or belong to another node. An error is final, and the
// next start finds either the previous mark or the new one.
func (l *Log) MarkEnd() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil || l.mark.Group == l.number {
		return nil
	}
	stored, err := ReadMark(l.dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && stored != l.mark {
		return nil
	}
	if err == nil {
		err = l.setMark(l.current(), l.number)
	}
	l.err = err
	return err
}
