package diskstate

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/drystone-store/drystone/internal/base/codec"
)

const positionVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// position is how far an application has applied the log.
type position struct {
	owner   string // the cluster ID and the incarnation; "" if nothing was applied
	op      uint64 // the op of the last command, or of the snapshot that was restored
	replies []byte // the encoded records that are not in the journal

	history *history // nil if release 0.14 or an earlier one has written the position
}

func (p *position) encode() []byte {
	b := codec.AppendString([]byte{positionVersion}, p.owner)
	b = append(binary.AppendUvarint(b, p.op), p.replies...)
	if p.history != nil {
		b = record{p.op + 1, p.op, p.history.encode()}.appendTo(b)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodePosition(b []byte) (p position, err error) {
	if len(b) == 0 {
		return p, nil
	}
	end := len(b) - 4
	if end < 1 || crc32.Checksum(b[:end], castagnoli) != binary.LittleEndian.Uint32(b[end:]) {
		return p, errors.New("the position is damaged, or did not come from Entry.Position; pass " +
			"exactly the bytes that the program has stored, or nil to get the state anew")
	}
	if b[0] != positionVersion {
		return p, errors.New("the position was written by a newer release of drystone")
	}
	d := codec.NewDecoder(b[1:end])
	p.owner, p.op = d.String(), d.Uvarint()
	replies, encodedHistory := cutHistory(d.Take(uint64(d.Len())), p.op)
	p.replies = append(p.replies, replies...)
	if len(encodedHistory) > 0 {
		p.history, err = decodeHistory(encodedHistory)
	}
	return p, errors.Join(err, d.End())
}

// cutHistory splits the records of the position at op into the replies and the encoded history,
// which is nil if the last record is a reply.
func cutHistory(encoded []byte, op uint64) (replies, history []byte) {
	for d := codec.NewDecoder(encoded); d.Len() > 0 && d.Err() == nil; {
		start := len(encoded) - d.Len()
		recordOp, distance, content := d.Uvarint(), d.Uvarint(), d.Bytes()
		if d.Err() == nil && d.Len() == 0 && recordOp == op+1 && distance == 1 && len(content) > 0 {
			return encoded[:start], content
		}
	}
	return encoded, nil
}

// record is the reply to a command. previous is the op of the position before that command, so that
// the records form a chain in which a gap can be seen.
type record struct {
	op, previous uint64
	reply        []byte
}

func (r record) appendTo(b []byte) []byte {
	return codec.AppendBytes(binary.AppendUvarint(binary.AppendUvarint(b, r.op), r.op-r.previous),
		r.reply)
}

// records maps the op of a command to the record of its reply.
type records map[uint64]record

// add adds encoded records, and returns the highest op among them.
func (all records) add(encoded []byte) (last uint64) {
	for d := codec.NewDecoder(encoded); d.Len() > 0; {
		op, distance, reply := d.Uvarint(), d.Uvarint(), d.Bytes()
		if d.Err() != nil || distance == 0 || distance > op {
			break
		}
		all[op], last = record{op, op - distance, reply}, max(last, op)
	}
	return last
}

// cover reports whether there is a reply for every command with after < op <= last.
func (all records) cover(after, last uint64) bool {
	for op := last; op > after; {
		r, found := all[op]
		if !found {
			return false
		}
		op = r.previous
	}
	return true
}
