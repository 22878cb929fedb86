package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
)

// cursor reads a body from front to back. Lengths and counts always have four bytes, so that the
// fields of a kind keep their places.
type cursor struct{ codec.Decoder }

func newCursor(b []byte) cursor { return cursor{codec.NewDecoder(b)} }

func (c *cursor) fail() { c.Fail(codec.ErrMalformed) }

// flags reads a byte of which only the known bits may be set.
func (c *cursor) flags(known uint8) uint8 {
	v := c.Byte()
	if v&^known != 0 {
		c.fail()
	}
	return v
}

// bytes reads a length and as many bytes, aliasing the input.
func (c *cursor) bytes() []byte { return c.Take(uint64(c.Uint32())) }

// tagged returns the next tagged field, or false at the end of the body. Tags must ascend from
// last, so that none comes twice, and zeros after a body are not taken for fields.
func (c *cursor) tagged(last *uint8) (tag uint8, value []byte, ok bool) {
	if c.Len() == 0 {
		return 0, nil, false
	}
	tag = c.Byte()
	value = c.bytes()
	if tag <= *last {
		c.fail()
	}
	*last = tag
	return tag, value, c.Err() == nil
}

// skipTagged ends the decoding of a body that has no tagged fields in this version.
func (c *cursor) skipTagged() {
	var last uint8
	for {
		if _, _, ok := c.tagged(&last); !ok {
			return
		}
	}
}

// space reads the tagged fields of a body that may have a tagSpace, to its end. It also returns the
// fields that are a u64, by tag.
func (c *cursor) space() (space api.Space, numbers [tagAskTerm + 1]uint64) {
	var last uint8
	for {
		tag, value, ok := c.tagged(&last)
		switch {
		case !ok:
			return space, numbers
		case tag == tagSpace && (len(value) != 1 || value[0] == 0 || value[0] > uint8(api.SpaceNone)):
			c.fail()
		case tag == tagSpace:
			space = api.Space(value[0])
		case int(tag) < len(numbers) && len(value) == 8:
			numbers[tag] = binary.LittleEndian.Uint64(value)
		}
	}
}

func appendSpace(dst []byte, s api.Space) []byte {
	if s == api.SpaceEnough {
		return dst
	}
	return appendTagged(dst, tagSpace, string([]byte{byte(s)}))
}

func (c *cursor) err(what string) error {
	if c.Err() != nil {
		return fmt.Errorf("%w: %s", ErrMalformed, what)
	}
	return nil
}

// head reads version and kind.
func (c *cursor) head() (kind uint8, err error) {
	if c.Len() < 2 {
		return 0, fmt.Errorf("%w: the body is too short for a version and a kind: %d bytes", ErrMalformed,
			c.Len())
	}
	if version := c.Byte(); version != Version {
		return 0, fmt.Errorf("%w %d, expected %d", ErrVersion, version, Version)
	}
	return c.Byte(), nil
}

func appendU32(dst []byte, v uint32) []byte { return binary.LittleEndian.AppendUint32(dst, v) }
func appendU64(dst []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(dst, v) }

// appendBytes writes what bytes reads. The limit is the length field's, far above any frame's.
func appendBytes(dst, b []byte) []byte {
	assert(uint64(len(b)) <= 1<<32-1, "field longer than its length can say")
	return append(appendU32(dst, uint32(len(b))), b...)
}

// appendTagged writes a tagged field; an empty one is left out, which reads the same.
func appendTagged(dst []byte, tag uint8, value string) []byte {
	if value == "" {
		return dst
	}
	dst = append(dst, tag)
	dst = appendU32(dst, uint32(len(value)))
	return append(dst, value...)
}

func bit(set bool, flag uint8) uint8 {
	if set {
		return flag
	}
	return 0
}
