package wire

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// HeaderBytes is what a frame adds to its body: length and checksum.
const HeaderBytes = 8

const minBodyBytes = 2 // version and kind

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendFrame appends m in a frame.
func AppendFrame(dst []byte, m Message) []byte {
	dst = slices.Grow(dst, FrameBound(m))
	start := len(dst)
	return seal(EncodeMessage(append(dst, make([]byte, HeaderBytes)...), m), start)
}

// AppendFrameHead is like AppendFrame, but does not copy a batch or a last entry of more than
// maxCopy bytes. It returns that as tail, which must be sent next.
func AppendFrameHead(dst []byte, m Message, maxCopy int) (head, tail []byte) {
	if f, ok := m.Peer.(api.Forward); ok && len(f.Batch) > maxCopy {
		tail, f.Batch = f.Batch, nil
		m.Peer = f
	} else if m.Raft != nil {
		a, _ := m.Raft.Body.(raft.AppendEntries)
		if last := len(a.Entries) - 1; last >= 0 && len(a.Entries[last].Data) > maxCopy {
			a.Entries, m.Raft = slices.Clone(a.Entries), new(*m.Raft)
			tail, a.Entries[last].Data = a.Entries[last].Data, nil
			m.Raft.Body = a
		}
	}
	if head = AppendFrame(dst, m); tail != nil {
		header, body := head[len(dst):], head[len(dst)+HeaderBytes:]
		binary.LittleEndian.PutUint32(body[len(body)-4:], uint32(len(tail)))
		binary.LittleEndian.PutUint32(header, uint32(len(body)+len(tail)))
		sum := crc32.Update(crc32.Checksum(body, castagnoli), castagnoli, tail)
		binary.LittleEndian.PutUint32(header[4:], sum)
	}
	return head, tail
}

// seal fills in the header of the frame that begins at start.
func seal(dst []byte, start int) []byte {
	body := dst[start+HeaderBytes:]
	assert(uint64(len(body)) <= 1<<32-1, "frame longer than its length can say")
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(body)))
	binary.LittleEndian.PutUint32(dst[start+4:], crc32.Checksum(body, castagnoli))
	return dst
}

// FrameBytes is the length, header included, of the frame that begins with these HeaderBytes.
func FrameBytes(header []byte) int {
	return HeaderBytes + int(binary.LittleEndian.Uint32(header))
}

// ReadFrame reads one frame and returns its body, in buf if that is large enough. A body of more
// than max bytes is ErrTooLarge, before anything is allocated for it, and one that was changed is
// ErrChecksum. io.EOF means that the stream ended between two frames. After any other error the
// stream cannot be used any more.
func ReadFrame(r *bufio.Reader, max int, buf []byte) ([]byte, error) {
	header, err := r.Peek(HeaderBytes)
	if err != nil {
		if err == io.EOF && len(header) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	length := binary.LittleEndian.Uint32(header)
	sum := binary.LittleEndian.Uint32(header[4:])
	if uint64(length) > uint64(max) {
		return nil, fmt.Errorf("%w: %d bytes, the maximum is %d", ErrTooLarge, length, max)
	}
	if length < minBodyBytes {
		return nil, fmt.Errorf("%w: the frame body is too short: %d bytes, the minimum is %d",
			ErrMalformed, length, minBodyBytes)
	}
	r.Discard(HeaderBytes) // cannot fail: it was peeked
	if uint64(cap(buf)) < uint64(length) {
		buf = make([]byte, length)
	}
	buf = buf[:length]
	if _, err := io.ReadFull(r, buf); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	if crc32.Checksum(buf, castagnoli) != sum {
		return nil, ErrChecksum
	}
	return buf, nil
}
