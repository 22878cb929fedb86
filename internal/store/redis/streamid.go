package redis

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// StreamID is the ID of a stream entry: usually a Unix time in ms, and a sequence number within
// that millisecond. No entry has the zero ID.
type StreamID struct{ Ms, Seq uint64 }

// MaxStreamID is the largest ID that a stream entry can have.
var MaxStreamID = StreamID{math.MaxUint64, math.MaxUint64}

// StreamIDBytes is the length of an encoded StreamID.
const StreamIDBytes = 16

// Record encodes or decodes the ID.
func (id *StreamID) Record(r *codec.Record) {
	r.Uvarint(&id.Ms)
	r.Uvarint(&id.Seq)
}

// Member returns the ID as a member of a keyspace.Dict. Such members sort like their IDs.
func (id StreamID) Member() string {
	var member [StreamIDBytes]byte
	binary.BigEndian.PutUint64(member[:], id.Ms)
	binary.BigEndian.PutUint64(member[8:], id.Seq)
	return string(member[:])
}

// StreamIDOf decodes the ID at the start of text, which StreamID.Member has encoded. It returns the
// zero ID for "".
func StreamIDOf[T string | []byte](text T) StreamID {
	var member [StreamIDBytes]byte
	copy(member[:], text)
	return StreamID{binary.BigEndian.Uint64(member[:]), binary.BigEndian.Uint64(member[8:])}
}

// Text returns the ID as clients see it, such as 1800000000000-0.
func (id StreamID) Text() []byte { return id.AppendText(make([]byte, 0, 24)) }

// AppendText appends the ID as clients see it, such as "1700000000000-0".
func (id StreamID) AppendText(dst []byte) []byte {
	return strconv.AppendUint(append(strconv.AppendUint(dst, id.Ms, 10), '-'), id.Seq, 10)
}

// Next returns the smallest ID that is greater than id.
func (id StreamID) Next() StreamID {
	seq, carry := bits.Add64(id.Seq, 1, 0)
	return StreamID{id.Ms + carry, seq}
}

func (id StreamID) previous() StreamID {
	seq, borrow := bits.Sub64(id.Seq, 1, 0)
	return StreamID{id.Ms - borrow, seq}
}
