package members

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// The field Directory of a configuration holds the roster. It is encoded as a u8 version (1 to 3),
// a u32 count, and the entries, sorted by node ID and then by generation. Integers are
// little-endian.
//
//	bytes       field
//	8           node ID
//	4           generation   counts the incarnations of that node ID, from 0, at most 4095
//	1 or 17     incarnation  1 and its 16 bytes; 0 while the ID is vacant
//	2 + length  peer         length and the last known address, UTF-8, at most 300 bytes
//	1           role         from version 2 on: 1 for a non-voter, 2 for a former non-voter that
//	                         was promoted, otherwise 0. Version 3: 5 for a non-voter that has
//	                         taken part
//	1 + length  name         from version 2 on: length and the member's name, UTF-8; empty if it
//	                         has none
//
// A node writes the lowest version that holds the entries. When a member is replaced, the
// replacement inherits the old member's role and name.
//
// A node ID has several entries if its node has been replaced, and belongs to the newest
// incarnation among them. That incarnation is a current member if the configuration lists the ID as
// a voter or learner. Otherwise it was removed.
//
// A new cluster's first roster has no addresses, so that all nodes compute an identical first
// configuration.

// The formats of a roster. An encoded roster begins with its format.
const (
	plainFormat     = 1
	extendedFormat  = 2 // entries have flags and a name
	confirmedFormat = 3 // some entry has flagConfirmed
)

// The flags of an entry, from extendedFormat on.
const (
	flagNonVoter  = 1
	flagPromoted  = 2 // never with flagNonVoter
	flagConfirmed = 4 // only with flagNonVoter
)

// MaxNameBytes is the longest name that a roster can hold.
const MaxNameBytes = 255

// Bounds of what is read.
const (
	incarnationBytes = 16
	maxPeerBytes     = 300
	entryMinBytes    = 8 + 4 + 1 + 2
)

// ErrMalformed is wrapped by every error of DecodeRoster.
var ErrMalformed = errors.New("cannot decode the member list")

// format returns the lowest format that can hold the roster.
func (r Roster) format() byte {
	if slices.ContainsFunc(r, func(e Entry) bool { return e.Confirmed }) {
		return confirmedFormat
	}
	if slices.ContainsFunc(r, func(e Entry) bool { return e.Name != "" || e.flags() != 0 }) {
		return extendedFormat
	}
	return plainFormat
}

func (e Entry) flags() (flags byte) {
	if e.NonVoter {
		flags |= flagNonVoter
	}
	if e.Promoted {
		flags |= flagPromoted
	}
	if e.Confirmed {
		flags |= flagConfirmed
	}
	return flags
}

// Encode appends a roster, in the layout above. It panics on an incarnation that is not 32
// hexadecimal digits, and on an address or name that is too long: these are checked where they
// enter.
func (r Roster) Encode(dst []byte) []byte {
	format := r.format()
	dst = append(dst, format)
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
		if format >= extendedFormat {
			dst = append(dst, e.flags(), byte(len(e.Name)))
			dst = append(dst, e.Name...)
		}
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
		utf8.ValidString(e.Peer) && len(e.Name) <= MaxNameBytes && utf8.ValidString(e.Name) &&
		!(e.NonVoter && e.Promoted) && (e.NonVoter || !e.Confirmed)
}

// DecodeRoster reads what Encode wrote; b is that and no more. Nothing aliases b. No bytes are an
// empty roster.
func DecodeRoster(b []byte) (Roster, error) {
	if len(b) == 0 {
		return nil, nil
	}
	format := b[0]
	if format < plainFormat || format > confirmedFormat {
		return nil, fmt.Errorf("%w: version %d, expected %d to %d", ErrMalformed, format, plainFormat,
			confirmedFormat)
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
		var flags byte
		if format >= extendedFormat {
			flags = d.Byte()
			e.NonVoter = flags&flagNonVoter != 0
			e.Promoted = flags&flagPromoted != 0
			e.Confirmed = flags&flagConfirmed != 0
			e.Name = string(d.Take(uint64(d.Byte())))
		}
		if d.Err() != nil {
			break
		}
		if !e.valid() || flags != e.flags() || len(r) > 0 && compare(r[len(r)-1], e) >= 0 {
			return nil, fmt.Errorf("%w: entry %d is invalid or out of order", ErrMalformed, len(r))
		}
		r = append(r, e)
	}
	if err := d.End(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if r.format() != format {
		return nil, fmt.Errorf("%w: version %d, although a lower one holds the entries",
			ErrMalformed, format)
	}
	return r, nil
}

func assert(ok bool, msg string) {
	if !ok {
		panic("roster: " + msg)
	}
}
