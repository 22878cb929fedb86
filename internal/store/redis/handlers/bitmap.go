package handlers

import (
	"encoding/binary"
	"math/bits"

	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

func readBitOffset(c *checked.Call, argument []byte) int64 {
	offset := c.IntegerAtLeast(0, argument, redis.ErrBitOffset)
	c.Expect(offset <= redis.MaxBitOffset, redis.ErrBitOffset)
	return offset
}

// bitAt returns the bit of value at offset, or 0 if the offset lies beyond the end.
func bitAt(value []byte, offset int64) int64 {
	if offset/8 >= int64(len(value)) {
		return 0
	}
	return int64(value[offset/8] >> (7 - offset%8) & 1)
}

// getBit runs GETBIT key offset.
func getBit(c *checked.Call, a [][]byte) {
	offset := readBitOffset(c, a[1])
	c.ReplyInt64(bitAt(c.Text(a[0]), offset))
}

// setBit runs SETBIT key offset bit.
func setBit(c *checked.Call, a [][]byte) {
	offset := readBitOffset(c, a[1])
	bit, ok := redis.ParseInteger(a[2])
	c.Expect(ok && bit&1 == bit, "ERR bit is not an integer or out of range")
	value, at := c.TextToChange(a[0]), int(offset/8)
	old := bitAt(value, offset)
	if flipped := byte(old^bit) << (7 - offset%8); at >= len(value) {
		c.Overwrite(a[0], at, []byte{flipped})
	} else if flipped != 0 {
		c.Overwrite(a[0], at, []byte{value[at] ^ flipped})
	}
	c.ReplyInt64(old)
}

// readBitsPerIndex reads the optional argument BYTE or BIT, and returns how many bits one index of
// a range covers: 8 or 1.
func readBitsPerIndex(c *checked.Call, a [][]byte) int64 {
	if len(a) > 0 && redis.Is(a[0], "bit") {
		return 1
	}
	c.Expect(len(a) == 0 || redis.Is(a[0], "byte"), redis.ErrSyntax)
	return 8
}

// bitRange converts the inclusive indexes start and end, which may be negative, to the range of bit
// offsets [from, to) in value.
func bitRange(value []byte, start, end, bitsPerIndex int64) (from, to int64) {
	size := 8 * int64(len(value)) / bitsPerIndex
	offset, count := redis.SpanOf(size, start, max(end, -size))
	return int64(offset) * bitsPerIndex, int64(offset+count) * bitsPerIndex
}

// wordAt returns the first bits of the non-empty range [from, to) of value, as the highest bits of
// word. width is the number of those bits. The other bits of word are 0.
func wordAt(value []byte, from, to int64) (word uint64, width int64) {
	if from%8 == 0 && to-from >= 64 {
		return binary.BigEndian.Uint64(value[from/8:]), 64
	}
	width = min(8-from%8, to-from)
	return uint64(value[from/8]<<(from%8)>>(8-width)) << (64 - width), width
}

// bitCount runs BITCOUNT key [start end [BYTE|BIT]].
func bitCount(c *checked.Call, a [][]byte) {
	value, count := c.Text(a[0]), 0
	from, to := bitRange(value, 0, -1, 8)
	if len(a) > 1 && c.TypeOf(a[0]) != 0 {
		c.Expect(len(a) == 3 || len(a) == 4, redis.ErrSyntax)
		if start, end := c.Integer(a[1]), c.Integer(a[2]); end < start && start < 0 {
			to = 0
		} else {
			from, to = bitRange(value, start, end, readBitsPerIndex(c, a[3:]))
		}
	}
	for c.PayBytes(int((to - from) / 8)); from < to; {
		word, width := wordAt(value, from, to)
		count, from = count+bits.OnesCount64(word), from+width
	}
	c.ReplyInteger(count)
}

// bitPos runs BITPOS key bit [start [end [BYTE|BIT]]].
func bitPos(c *checked.Call, a [][]byte) {
	bit := c.Integer(a[1])
	c.Expect(bit&1 == bit, "ERR The bit argument must be 1 or 0.")
	if c.TypeOf(a[0]) == 0 {
		c.ReplyInt64(-bit)
		return
	}
	value, hasEnd := c.Text(a[0]), len(a) > 3
	start := int64(0)
	end := int64(-1)
	unit := int64(8)
	c.Expect(len(a) <= 5, redis.ErrSyntax)
	if len(a) > 2 {
		start = c.Integer(a[2])
	}
	if hasEnd {
		unit, end = readBitsPerIndex(c, a[4:]), c.Integer(a[3])
	}
	from, to := bitRange(value, start, end, unit)
	at := findBit(value, bit, from, to)
	c.PayBytes(int((at - from) / 8))
	if at == to && (bit == 1 || hasEnd || from == to) {
		at = -1
	}
	c.ReplyInt64(at)
}

// findBit returns the first offset in [from, to) at which value has the given bit. It returns to if
// there is none.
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
func bitOp(c *checked.Call, a [][]byte) {
	name, sources := redis.Lowered(a[0]), a[2:]
	operator := bitOperators[name]
	c.Expect(operator != nil, redis.ErrSyntax)
	c.Expect(name != "not" || len(sources) == 1,
		"ERR BITOP NOT must be called with a single source key.")
	c.PaySteps(len(sources) * redis.SourceSteps)
	first := c.Text(sources[0])
	shortest, longest := len(first), len(first)
	for _, source := range sources[1:] {
		length := len(c.Text(source))
		shortest, longest = min(shortest, length), max(longest, length)
	}
	c.PayCopy(longest)
	result := make([]byte, longest)
	if name != "not" {
		copy(result, first)
		sources = sources[1:]
	}
	for _, source := range sources {
		operand := c.Text(source)
		c.PayBytes(len(operand))
		combineBits(result, operand, operator)
	}
	if name == "and" {
		clear(result[shortest:])
	}
	c.ReplaceByText(a[1], result)
	c.ReplyInteger(longest)
}

// combineBits applies operator to result and operand, and stores the outcome in result. It changes
// only the first len(operand) bytes.
func combineBits(result, operand []byte, operator func(a, b uint64) uint64) {
	for order := binary.LittleEndian; len(operand) >= 8; result, operand = result[8:], operand[8:] {
		order.PutUint64(result, operator(order.Uint64(result), order.Uint64(operand)))
	}
	for i, b := range operand {
		result[i] = byte(operator(uint64(result[i]), uint64(b)))
	}
}
