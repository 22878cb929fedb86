package backup

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/raft"
)

// A file is the magic string and a sequence of records. A record has a prefix of 16 bytes: its
// kind, the length and checksum of its payload, and a checksum of those three. That prefix checksum
// is seeded with the prefix checksum of the preceding record, so a record that is missing or out of
// place is detected.
//
// The magic is the text `drystone backup` and a newline. Every later release must be able to
// restore the samples in test/e2e/operations/testdata/backup-1. The notation is that of package
// codec.
//
//	offset  bytes   field of a record
//	0       4       kind
//	4       4       length of the payload
//	8       4       checksum of the payload
//	12      4       checksum of bytes 0 to 11, seeded with this field of the preceding record,
//	                or with 0
//	16      length  payload
//
// The kinds have these payloads:
//
//   - 1 header: JSON: version (1), kind (full or log), cluster_id, node_id, service, index, term,
//     time, created; at index 0 also first_members; in a subfolder's full backup also author, with
//     peer, host and dir.
//   - 2 state: the next bytes of the replicated state (package statemachine), 64 KiB at most. An
//     empty one keeps a download alive.
//   - 3 end: empty.
//   - 4 entry: index, term (v), time in µs since 1970 (u64), entry kind (1), a list of the requests
//     that were not executed (v, counted from 0 through all batches), and the entry's content
//     (package api).
//   - 5 failure: the error of a node that could not write the rest of its state; it ends a
//     download, which is then not a backup.
//
// A full backup consists of a header record, state records, and a final end record. The header
// names the last log entry that the state includes. A backup at index 0 has no state records, and
// stands for the application's initial state.
//
// A log file consists of a header record and the records of consecutive entries. The header names
// the first of these entries.
const (
	magic         = "drystone backup\n"
	formatVersion = 1
	prefixBytes   = 16
	chunkBytes    = 64 << 10 // the largest payload of a recordState
)

// HeaderOffset is the offset of the first record of a file.
const HeaderOffset = int64(len(magic))

// The kinds of records.
const (
	recordHeader  = 1 + iota // a Header in JSON; the first record of every file
	recordState              // the next chunk of the state
	recordEnd                // empty; the last record of a full backup
	recordEntry              // an Entry
	recordFailure            // why the node could not write the rest of the state; see Stream
)

// The values of Header.Kind.
const (
	KindFull = "full"
	KindLog  = "log"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Origin identifies the node that wrote a backup.
type Origin struct {
	Cluster string `json:"cluster_id"`
	Node    uint64 `json:"node_id"`
	Service string `json:"service"` // the service's name (gateway.Application.DataName), or ""
}

// Position is a place in the log: an entry, or the state after that entry.
type Position struct {
	Index uint64    `json:"index"`
	Term  uint64    `json:"term"`
	Time  time.Time `json:"time,omitzero"` // when the leader appended the entry; zero if that is unknown
}

// Header describes a file. Its JSON is a stored format.
type Header struct {
	Version int    `json:"version"`
	Kind    string `json:"kind"`
	Origin
	// Position is the last entry in the state of a full backup, or the first entry of a log file.
	Position
	Created time.Time `json:"created"` // by the node's clock
	// FirstMembers are the voters of a new cluster. Only a full backup at index 0 has them: any other
	// state holds its own configuration.
	FirstMembers []raft.NodeID `json:"first_members,omitempty"`
	// Author is set in the full backups of a subfolder, unless release 0.15 or older has written them.
	Author Author `json:"author,omitzero"`
}

// Entry is a committed log entry.
type Entry struct {
	raft.Entry
	// Time is when the leader appended the entry; see entryClock.
	Time time.Time
	// Skipped is statemachine.EntryDone.Skipped: the requests that were not executed.
	Skipped []uint32
}

func (e *Entry) position() Position {
	return Position{Index: uint64(e.Index), Term: uint64(e.Term), Time: e.Time}
}

// DamageError means that a backup is damaged or incomplete.
type DamageError struct {
	File   string
	Offset int64 // the start of the first record that cannot be read
	Detail string
	Cut    bool // the file ends too early, and is intact before Offset
	// Failed means that the node could not write its state. Detail then has the node's error, and Cut
	// is set too.
	Failed bool
}

func (e *DamageError) Error() string {
	problem := "damaged"
	if e.Cut {
		problem = "cut short"
	}
	return fmt.Sprintf("%s is %s at offset %d: %s", e.File, problem, e.Offset, e.Detail)
}

// ErrExport means that a file has the JSON lines of an export.
var ErrExport = errors.New("it is an export, not a backup")

// ErrNewerFormat means that a file is intact, but has a format version of a later release.
var ErrNewerFormat = errors.New("a newer release wrote this backup")

// ErrLogFile means that a log file of a subfolder was given in place of a full backup.
var ErrLogFile = errors.New("it is a log file, not a full backup")

// encoder writes the records of one file. After an error, it writes nothing more.
type encoder struct {
	to      io.Writer
	chain   uint32 // the checksum of the last prefix
	written int64
	err     error
}

func newEncoder(to io.Writer, h Header) *encoder {
	e := &encoder{to: to}
	h.Version, h.Time, h.Created = formatVersion, h.Time.UTC(), h.Created.UTC()
	var payload []byte
	payload, e.err = json.Marshal(h)
	e.write([]byte(magic))
	e.record(recordHeader, payload)
	return e
}

func (e *encoder) write(b []byte) {
	if e.err == nil && len(b) > 0 {
		var n int
		n, e.err = e.to.Write(b)
		e.written += int64(n)
	}
}

// record writes a record whose payload is the concatenation of parts.
func (e *encoder) record(kind uint32, parts ...[]byte) {
	var length, sum uint32
	for _, p := range parts {
		length, sum = length+uint32(len(p)), crc32.Update(sum, castagnoli, p)
	}
	prefix := make([]byte, 0, prefixBytes)
	for _, field := range []uint32{kind, length, sum} {
		prefix = binary.LittleEndian.AppendUint32(prefix, field)
	}
	e.chain = crc32.Update(e.chain, castagnoli, prefix)
	e.write(binary.LittleEndian.AppendUint32(prefix, e.chain))
	for _, p := range parts {
		e.write(p)
	}
}

func (e *encoder) entry(entry *Entry) {
	b := make([]byte, 0, 48)
	b = binary.AppendUvarint(b, uint64(entry.Index))
	b = binary.AppendUvarint(b, uint64(entry.Term))
	b = binary.LittleEndian.AppendUint64(b, uint64(entry.Time.UnixMicro()))
	b = binary.AppendUvarint(append(b, byte(entry.Kind)), uint64(len(entry.Skipped)))
	for _, number := range entry.Skipped {
		b = binary.AppendUvarint(b, uint64(number))
	}
	e.record(recordEntry, b, entry.Data)
}

// decodeEntry decodes the payload of a recordEntry. The entry's data aliases the payload.
func decodeEntry(payload []byte) (e Entry, err error) {
	d := codec.NewDecoder(payload)
	e.Index, e.Term = raft.Index(d.Uvarint()), raft.Term(d.Uvarint())
	e.Time = time.UnixMicro(int64(d.Uint64())).UTC()
	e.Kind = raft.EntryKind(d.Byte())
	for range d.Count(1) {
		number := d.Uvarint()
		if number > math.MaxUint32 {
			d.Fail(codec.ErrMalformed)
		}
		e.Skipped = append(e.Skipped, uint32(number))
	}
	e.Data = d.Take(uint64(d.Len()))
	return e, d.End()
}

// decoder reads the records of one file.
type decoder struct {
	Header
	from    *bufio.Reader
	file    string // for errors
	start   int64  // the offset of the current record
	end     int64  // the offset after the current record
	chain   uint32
	payload bytes.Buffer
}

// newDecoder reads the magic and the header.
func newDecoder(from io.Reader, file string) (*decoder, error) {
	d := &decoder{from: bufio.NewReaderSize(from, chunkBytes), file: file}
	got, err := d.from.Peek(len(magic))
	switch {
	case err != nil && err != io.EOF:
		return nil, err
	case string(got) == `{"format":"drystone export"`[:len(magic)]:
		return nil, ErrExport
	case string(got) != magic[:len(got)]:
		return nil, d.damaged("it does not begin like a drystone backup%s", guessContent(got))
	case err != nil:
		return nil, d.cut(int64(len(got)))
	}
	_, _ = d.from.Discard(len(magic)) // cannot fail after the Peek
	d.end = HeaderOffset
	kind, payload, err := d.next()
	if err == io.EOF {
		err = d.cut(d.end)
	}
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(payload, &d.Header)
	switch {
	case kind == recordHeader && d.Version > formatVersion:
		return nil, fmt.Errorf("%s has format version %d: %w", file, d.Version, ErrNewerFormat)
	case kind != recordHeader || err != nil || d.Version < 1 ||
		d.Kind != KindFull && (d.Kind != KindLog || d.Index == 0):
		return nil, d.damaged("the header is invalid")
	}
	return d, nil
}

// guessContent recognizes the kinds of file that users most often pass in place of a backup, by
// their first bytes. It returns a hint to append to the error message, or "".
func guessContent(start []byte) string {
	for _, guess := range [][2]string{
		{"\x1f\x8b", "is compressed with gzip: decompress it first"},
		{"\x28\xb5\x2f\xfd", "is compressed with zstd: decompress it first"},
		{"{", "looks like JSON, perhaps a node's error response"},
		{"\xff\xfe", "looks like UTF-16, which a redirection in PowerShell produces"},
	} {
		if bytes.HasPrefix(start, []byte(guess[0])) {
			return "; it " + guess[1]
		}
	}
	return ""
}

// next returns the next record, whose payload is valid until the next call. It returns io.EOF if
// the file ends between two records.
func (d *decoder) next() (kind uint32, payload []byte, err error) {
	d.start = d.end
	var prefix [prefixBytes]byte
	if n, err := io.ReadFull(d.from, prefix[:]); err == io.ErrUnexpectedEOF {
		return 0, nil, d.cut(d.start + int64(n))
	} else if err != nil {
		return 0, nil, err
	}
	fields := codec.NewDecoder(prefix[:])
	kind, length, sum, chain := fields.Uint32(), fields.Uint32(), fields.Uint32(), fields.Uint32()
	switch {
	// A power failure can leave zeros at the end of a file.
	case prefix == [prefixBytes]byte{} && d.onlyZerosLeft():
		return 0, nil, d.cut(d.start)
	case chain != crc32.Update(d.chain, castagnoli, prefix[:prefixBytes-4]):
		return 0, nil, d.damaged("the checksum of a record's prefix is wrong")
	}
	// Grow the buffer only as bytes arrive, so that a huge length in the prefix does not cause a huge
	// allocation.
	d.payload.Reset()
	if n, err := io.CopyN(&d.payload, d.from, int64(length)); err == io.EOF {
		return 0, nil, d.cut(d.start + prefixBytes + n)
	} else if err != nil {
		return 0, nil, err
	}
	if crc32.Checksum(d.payload.Bytes(), castagnoli) != sum {
		return 0, nil, d.damaged("the checksum of a record of %d bytes is wrong", prefixBytes+length)
	}
	d.chain, d.end = chain, d.start+prefixBytes+int64(length)
	return kind, d.payload.Bytes(), nil
}

func (d *decoder) checkFull() error {
	if d.Kind != KindFull {
		return fmt.Errorf("%s: %w", d.file, ErrLogFile)
	}
	return nil
}

func (d *decoder) onlyZerosLeft() bool {
	for {
		if b, err := d.from.ReadByte(); err != nil || b != 0 {
			return err == io.EOF
		}
	}
}

func (d *decoder) damaged(format string, args ...any) error {
	return &DamageError{File: d.file, Offset: d.start, Detail: fmt.Sprintf(format, args...)}
}

func (d *decoder) cut(size int64) error {
	return &DamageError{File: d.file, Offset: d.start, Cut: true,
		Detail: fmt.Sprintf("its content ends after %d bytes", size)}
}

// stateReader reads the state in a full backup. It returns io.EOF only after it has verified the
// end record, and that nothing follows it.
type stateReader struct {
	*decoder
	unread []byte
	err    error
}

func (r *stateReader) Read(b []byte) (int, error) {
	for len(r.unread) == 0 && r.err == nil {
		r.unread, r.err = r.nextChunk()
	}
	if len(r.unread) == 0 {
		return 0, r.err
	}
	n := copy(b, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (d *decoder) nextChunk() ([]byte, error) {
	kind, payload, err := d.next()
	switch {
	case err == io.EOF:
		return nil, d.cut(d.end)
	case err != nil:
		return nil, err
	case kind == recordState:
		return payload, nil
	case kind == recordFailure:
		return nil, &DamageError{File: d.file, Offset: d.start, Cut: true, Failed: true,
			Detail: fmt.Sprintf("the node could not write its state: %q", payload)}
	case kind != recordEnd || len(payload) > 0:
		return nil, d.damaged("a record of kind %d does not belong in a full backup", kind)
	}
	if _, err := d.from.Peek(1); err != nil {
		return nil, err
	}
	d.start = d.end
	return nil, d.damaged("more bytes follow the end of the backup")
}

// verifyState reads a full backup to its end.
func (d *decoder) verifyState() error {
	for {
		if _, err := d.nextChunk(); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// readEntries calls visit for each entry of a log file, until it returns false. An entry's data is
// valid only during the call.
func (d *decoder) readEntries(visit func(*Entry) bool) error {
	for index := d.Index; ; index++ {
		kind, payload, err := d.next()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		e, err := decodeEntry(payload)
		if kind != recordEntry || err != nil || uint64(e.Index) != index {
			return d.damaged("the record is not entry %d", index)
		}
		if !visit(&e) {
			return nil
		}
	}
}
