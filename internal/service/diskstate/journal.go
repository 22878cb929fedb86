package diskstate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

const (
	segmentName = storage.JournalPrefix + "%016x"
	frameHead   = 8 // the bytes of a frame's length and checksum

	// A frame is padded to whole sectors, so that a torn write cannot damage the one before it.
	sectorBytes = 4096
)

// journal holds the replies to the commands since the last snapshots. A segment is never written
// again after a restart or an error, so only its last frame can be torn.
type journal struct {
	dir      disk.Dir
	segments []segment // oldest first
	next     uint64    // the number of the next segment
	file     disk.File // the last segment's file; nil if the next append begins a new segment
	size     int64     // the size of the open file, in bytes
}

type segment struct {
	name   string
	lastOp uint64
}

// openJournal opens the journal of a directory, and adds its records to into. It skips the rest of
// a segment after a damaged frame. If a skipped record is needed, records.cover detects the gap.
func openJournal(dir disk.Dir, into records) (*journal, error) {
	names, err := dir.List()
	j := &journal{dir: dir}
	for _, name := range names {
		var number uint64
		if _, err := fmt.Sscanf(name, segmentName, &number); err != nil {
			continue
		}
		content, err := readFile(dir, name)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		j.segments, j.next = append(j.segments, segment{name, addFrames(into, content)}), number+1
	}
	return j, err
}

func readFile(dir disk.Dir, name string) ([]byte, error) {
	file, err := dir.OpenRead(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	content := make([]byte, size)
	if n, err := file.ReadAt(content, 0); n < len(content) {
		return nil, err
	}
	return content, nil
}

func addFrames(into records, b []byte) (lastOp uint64) {
	for len(b) > frameHead {
		size, sum := uint64(binary.LittleEndian.Uint32(b)), binary.LittleEndian.Uint32(b[4:])
		end := frameHead + size
		if padded(end) > uint64(len(b)) || crc32.Checksum(b[frameHead:end], castagnoli) != sum {
			break
		}
		lastOp, b = max(lastOp, into.add(b[frameHead:end])), b[padded(end):]
	}
	return lastOp
}

func padded(size uint64) uint64 { return (size + sectorBytes - 1) / sectorBytes * sectorBytes }

// append writes encoded records to the journal as one frame, and syncs it. lastOp is the op of the
// last record.
func (j *journal) append(encoded []byte, lastOp uint64) (err error) {
	defer func() {
		if err != nil {
			j.endSegment()
			err = fmt.Errorf("write the journal of replies: %w", disk.Full(err))
		}
	}()
	if j.file == nil {
		if err := j.beginSegment(); err != nil {
			return err
		}
	}
	frame := make([]byte, padded(uint64(frameHead+len(encoded))))
	binary.LittleEndian.PutUint32(frame, uint32(len(encoded)))
	binary.LittleEndian.PutUint32(frame[4:], crc32.Checksum(encoded, castagnoli))
	copy(frame[frameHead:], encoded)
	if _, err := j.file.WriteAt(frame, j.size); err != nil {
		return err
	}
	j.size, j.segments[len(j.segments)-1].lastOp = j.size+int64(len(frame)), lastOp
	return j.file.Datasync()
}

func (j *journal) beginSegment() error {
	name := fmt.Sprintf(segmentName, j.next)
	j.next++
	file, err := j.dir.Create(name)
	if err != nil {
		return err
	}
	j.file, j.segments = file, append(j.segments, segment{name: name})
	return j.dir.Sync()
}

// endSegment closes the open segment, so that it can be removed as a whole.
func (j *journal) endSegment() {
	if j.file != nil {
		j.file.Close() // the error does not matter: each successful append has synced
	}
	j.file, j.size = nil, 0
}

// removeUpTo removes the closed segments whose replies all belong to commands up to op.
func (j *journal) removeUpTo(op uint64) error {
	for len(j.segments) > 0 && j.segments[0].lastOp <= op && (j.file == nil || len(j.segments) > 1) {
		if err := j.dir.Remove(j.segments[0].name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove a segment of the journal of replies: %w", err)
		}
		j.segments = slices.Delete(j.segments, 0, 1)
	}
	return nil
}
