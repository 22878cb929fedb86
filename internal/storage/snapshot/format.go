package snapshot

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/raft"
)

// A file has a head, chunks and a foot. Integers are little-endian. The checksum of a chunk
// includes its number, so that two chunks cannot change places. It also begins with the checksum of
// the head, so that a chunk of another snapshot is noticed; so does that of the foot.
//
// Nothing follows the foot. A number in parentheses after a field is its size in bytes, checksums
// are CRC-32C, and package members has the encoding of the directory.
//
//   - head (16 bytes): DSS1, version (4) = 1, length of the description (4), checksum of these 12
//     bytes and the description (4).
//   - description (32 + 8n + directory bytes): last included index and term (8 + 8), number of
//     voters, next voters and learners (4 + 4 + 4), length of the directory (4), their ids (8
//     each), the directory.
//   - chunk, any number (8 + length bytes): length (4, 1 to 2^20), checksum of the chunk's number
//     (8 bytes, from 0) and its content (4), content.
//   - foot (32 bytes): zero (4), DSSF, length of all content (8), number of chunks (8), zero (4),
//     checksum (4) of the 28 bytes before.
const (
	formatVersion = 1
	headBytes     = 16 // magic, version, length of meta, checksum of these and meta; then meta
	metaBytes     = 32 // and 8 for each member, and the directory
	chunkHead     = 8  // length, checksum; then the content
	footBytes     = 32 // a chunk head of length zero, magic, content length, chunk count, checksum
	maxChunkBytes = 1 << 20
	maxMetaBytes  = metaBytes + 8*(1<<16) + raft.MaxDirectoryBytes
)

var (
	headMagic  = []byte("DSS1")
	footMagic  = []byte("DSSF")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func decodeMeta(b []byte) (raft.SnapshotMeta, error) {
	d := codec.NewDecoder(b)
	m := ReadMeta(&d)
	if err := d.End(); err != nil {
		return raft.SnapshotMeta{}, fmt.Errorf("snapshot metadata: %w", err)
	}
	return m, nil
}

func appendHead(dst []byte, m raft.SnapshotMeta) []byte {
	meta := AppendMeta(nil, m)
	assert(len(meta) <= maxMetaBytes, "snapshot: more members than a reader takes")
	from := len(dst)
	dst = append(dst, headMagic...)
	dst = binary.LittleEndian.AppendUint32(dst, formatVersion)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(meta)))
	crc := crc32.Update(crc32.Checksum(dst[from:], castagnoli), castagnoli, meta)
	dst = binary.LittleEndian.AppendUint32(dst, crc)
	return append(dst, meta...)
}

// headCRC returns the checksum in a head. The checksums of chunks and foot begin with it.
func headCRC(head []byte) uint32 { return binary.LittleEndian.Uint32(head[12:]) }

// chunkCRC is the checksum of chunk number n.
func chunkCRC(head uint32, n uint64, content []byte) uint32 {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], n)
	return crc32.Update(crc32.Update(head, castagnoli, b[:]), castagnoli, content)
}

// foot is what a file ends with.
type foot struct {
	length uint64 // of the content
	chunks uint64
}

func appendFoot(dst []byte, head uint32, f foot) []byte {
	from := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	dst = append(dst, footMagic...)
	dst = binary.LittleEndian.AppendUint64(dst, f.length)
	dst = binary.LittleEndian.AppendUint64(dst, f.chunks)
	dst = append(dst, 0, 0, 0, 0)
	return binary.LittleEndian.AppendUint32(dst, crc32.Update(head, castagnoli, dst[from:]))
}

func decodeFoot(b []byte, head uint32) (foot, bool) {
	if len(b) != footBytes || string(b[4:8]) != string(footMagic) ||
		binary.LittleEndian.Uint32(b[28:]) != crc32.Update(head, castagnoli, b[:28]) {
		return foot{}, false
	}
	return foot{binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint64(b[16:])}, true
}
