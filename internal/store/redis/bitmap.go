package redis

import (
	"encoding/binary"
	"math/bits"
)

// This file has the commands that take a string as an array of bits, the most significant first.

const errBitOffset ReplyError = "ERR bit offset is not an integer or out of range"

func readBitOffset(c *call, argument []byte) int64 {
	offset := c.IntegerFrom(0, argument, errBitOffset)
	c.expect(offset <= maxBitOffset, errBitOffset)
	return offset
}

// bitAt returns a bit of a value, which counts as followed by zeros.
func bitAt(value []byte, offset int64) int64 {
	if offset/8 >= int64(len(value)) {
		return 0
	}
	return int64(value[offset/8] >> (7 - offset%8) & 1)
}

// getBit runs GETBIT key offset.
func getBit(c *call, a [][]byte) {
	offset := readBitOffset(c, a[1])
	c.replyInt64(bitAt(c.text(a[0]), offset))
}

// setBit runs SETBIT key offset bit.
func setBit(c *call, a [][]byte) {
	offset := readBitOffset(c, a[1])
	bit, ok := ParseInteger(a[2])
	c.expect(ok && bit&1 == bit, "ERR bit is not an integer or out of range")
	value, at := c.textToChange(a[0]), int(offset/8)
	old := bitAt(value, offset)
	if flipped := byte(old^bit) << (7 - offset%8); at >= len(value) {
		c.overwrite(a[0], at, []byte{flipped})
	} else if flipped != 0 {
		c.overwrite(a[0], at, []byte{value[at] ^ flipped})
	}
	c.replyInt64(old)
}

// readBitsPerIndex reads an optional BYTE or BIT.
func readBitsPerIndex(c *call, a [][]byte) int64 {
	if len(a) > 0 && Is(a[0], "bit") {
		return 1
	}
	c.expect(len(a) == 0 || Is(a[0], "byte"), ErrSyntax)
	return 8
}

// bitRange returns the bits of a value from one index to another. to is not among them.
func bitRange(value []byte, start, end, bitsPerIndex int64) (from, to int64) {
	size := 8 * int64(len(value)) / bitsPerIndex
	offset, count := spanOf(size, start, max(end, -size))
	return int64(offset) * bitsPerIndex, int64(offset+count) * bitsPerIndex
}

// wordAt returns the next bits of a range that is not empty, and their number. They are the highest
// of the word, whose other bits are 0.
func wordAt(value []byte, from, to int64) (word uint64, width int64) {
	if from%8 == 0 && to-from >= 64 {
		return binary.BigEndian.Uint64(value[from/8:]), 64
	}
	width = min(8-from%8, to-from)
	return uint64(value[from/8]<<(from%8)>>(8-width)) << (64 - width), width
}

// bitCount runs BITCOUNT key [start end [BYTE|BIT]].
func bitCount(c *call, a [][]byte) {
	value, count := c.text(a[0]), 0
	from, to := bitRange(value, 0, -1, 8)
	if len(a) > 1 && c.typeOf(a[0]) != 0 {
		c.expect(len(a) == 3 || len(a) == 4, ErrSyntax)
		if start, end := c.Integer(a[1]), c.Integer(a[2]); end < start && start < 0 {
			to = 0
		} else {
			from, to = bitRange(value, start, end, readBitsPerIndex(c, a[3:]))
		}
	}
	for c.payBytes(int((to - from) / 8)); from < to; {
		word, width := wordAt(value, from, to)
		count, from = count+bits.OnesCount64(word), from+width
	}
	c.replyInteger(count)
}

// bitPos runs BITPOS key bit [start [end [BYTE|BIT]]].
func bitPos(c *call, a [][]byte) {
	bit := c.Integer(a[1])
	c.expect(bit&1 == bit, "ERR The bit argument must be 1 or 0.")
	if c.typeOf(a[0]) == 0 {
		c.replyInt64(-bit)
		return
	}
	value, hasEnd := c.text(a[0]), len(a) > 3
	start := int64(0)
	end := int64(-1)
	unit := int64(8)
	c.expect(len(a) <= 5, ErrSyntax)
	if len(a) > 2 {
		start = c.Integer(a[2])
	}
	if hasEnd {
		unit, end = readBitsPerIndex(c, a[4:]), c.Integer(a[3])
	}
	from, to := bitRange(value, start, end, unit)
	at := findBit(value, bit, from, to)
	c.payBytes(int((at - from) / 8))
	if at == to && (bit == 1 || hasEnd || from == to) {
		at = -1
	}
	c.replyInt64(at)
}

// findBit returns the first position of a bit within a range, or the end of that.
func findBit(value []byte, bit, from, to int64) int64 {
	for from < to {
		word, width := wordAt(value, from, to)
		if skipped := int64(bits.LeadingZeros64(word ^ uint64(bit-1))); skipped < width {
			return from + skipped
		}
		from += width
	}
	return to
}

var bitOperators = map[string]func(result, operand uint64) uint64{
	"and": func(a, b uint64) uint64 { return a & b },
	"or":  func(a, b uint64) uint64 { return a | b },
	"xor": func(a, b uint64) uint64 { return a ^ b },
	"not": func(_, b uint64) uint64 { return ^b },
}

// bitOp runs BITOP operator destination key….
func bitOp(c *call, a [][]byte) {
	name, sources := Lowered(a[0]), a[2:]
	operator := bitOperators[name]
	c.expect(operator != nil, ErrSyntax)
	c.expect(name != "not" || len(sources) == 1,
		"ERR BITOP NOT must be called with a single source key.")
	c.paySteps(len(sources) * sourceSteps)
	first := c.text(sources[0])
	shortest, longest := len(first), len(first)
	for _, source := range sources[1:] {
		length := len(c.text(source))
		shortest, longest = min(shortest, length), max(longest, length)
	}
	c.payCopy(longest)
	result := make([]byte, longest)
	if name != "not" {
		copy(result, first)
		sources = sources[1:]
	}
	for _, source := range sources {
		operand := c.text(source)
		c.payBytes(len(operand))
		combineBits(result, operand, operator)
	}
	if name == "and" {
		clear(result[shortest:])
	}
	c.replaceByText(a[1], result)
	c.replyInteger(longest)
}

// combineBits changes as many bytes of a result as the operand has.
func combineBits(result, operand []byte, operator func(a, b uint64) uint64) {
	for order := binary.LittleEndian; len(operand) >= 8; result, operand = result[8:], operand[8:] {
		order.PutUint64(result, operator(order.Uint64(result), order.Uint64(operand)))
	}
	for i, b := range operand {
		result[i] = byte(operator(uint64(result[i]), uint64(b)))
	}
}
