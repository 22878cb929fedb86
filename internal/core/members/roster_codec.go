package members

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// version begins every encoded roster.
const version = 1

// Bounds of what is read.
const (
	incarnationBytes = 16
	maxPeerBytes     = 300
	entryMinBytes    = 8 + 4 + 1 + 2
)

// ErrMalformed is wrapped by every error of DecodeRoster.
var ErrMalformed = errors.New("cannot decode the member list")

// Encode appends a roster: a version byte, a 4-byte count, then for each entry its number (8), its
// generation (4), 1 and 16 bytes of incarnation or 0, a 2-byte length and its address; little
// endian. It panics on an incarnation that is not 32 hexadecimal digits, and on an address that is
// too long: both are checked where they enter.
func (r Roster) Encode(dst []byte) []byte {
	dst = append(dst, version)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(r)))
	for _, e := range r {
		assert(e.valid(), "an entry that cannot be read back")
		dst = binary.LittleEndian.AppendUint64(dst, e.Node)
		dst = binary.LittleEndian.AppendUint32(dst, uint32(e.Generation))
		if e.Incarnation == "" {
			dst = append(dst, 0)
		} else {
			b, _ := hex.DecodeString(e.Incarnation)
			dst = append(append(dst, 1), b...)
		}
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(e.Peer)))
		dst = append(dst, e.Peer...)
	}
	return dst
}

// Valid says whether an incarnation and an address may stand in a roster.
func Valid(incarnation, peer string) bool {
	return Entry{Node: 1, Incarnation: incarnation, Peer: peer}.valid()
}

func (e Entry) valid() bool {
	b, err := hex.DecodeString(e.Incarnation)
	whole := e.Incarnation == "" ||
		err == nil && len(b) == incarnationBytes && hex.EncodeToString(b) == e.Incarnation
	return whole && e.Node > 0 && e.Generation <= MaxGeneration && len(e.Peer) <= maxPeerBytes &&
		utf8.ValidString(e.Peer)
}

// DecodeRoster reads what Encode wrote; b is that and no more. Nothing aliases b. No bytes are an
// empty roster.
func DecodeRoster(b []byte) (Roster, error) {
	if len(b) == 0 {
		return nil, nil
	}
	if b[0] != version {
		return nil, fmt.Errorf("%w: version %d, expected %d", ErrMalformed, b[0], version)
	}
	d := codec.NewDecoder(b[1:])
	count := int(d.Uint32())
	if count > d.Len()/entryMinBytes {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, codec.ErrTruncated)
	}
	r := make(Roster, 0, count)
	for range count {
		e := Entry{Node: d.Uint64(), Generation: uint64(d.Uint32())}
		if d.Bool() {
			e.Incarnation = hex.EncodeToString(d.Take(incarnationBytes))
		}
		e.Peer = string(d.Take(uint64(d.Uint16())))
		if d.Err() != nil {
			break
		}
		if !e.valid() || len(r) > 0 && compare(r[len(r)-1], e) >= 0 {
			return nil, fmt.Errorf("%w: entry %d is invalid or out of order", ErrMalformed, len(r))
		}
		r = append(r, e)
	}
	if err := d.End(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return r, nil
}

func assert(ok bool, msg string) {
	if !ok {
		panic("roster: " + msg)
	}
}
