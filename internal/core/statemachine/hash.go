package statemachine

import (
	"math/bits"

	"github.com/drystone-store/drystone/internal/core/api"
)

// The state hash tells replicas that differ from replicas that agree. It is a sum of the hashes
// of rows, so that a change costs the rows it touches. It finds accidents, not forgeries.

// Odd constants with about as many ones as zeroes, well apart: the fractional parts of the
// square roots of 2, 3, 5, and 7.
const (
	mixA = 0x6a09e667f3bcc909
	mixB = 0xbb67ae8584caa73b
	mixC = 0x3c6ef372fe94f82b
	mixD = 0xa54ff53a5f1d36f1
)

// fold multiplies to 128 bits and adds the halves without carry: every bit of the result depends
// on every bit of both.
func fold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

// Mix adds a word to a hash. The order of words matters. The second fold spreads what the first
// one, of a hash that stays the same, would leave in place; hash and word enter it again, for a
// factor of zero in the first loses the other.
func Mix(hash, word uint64) uint64 {
	first := fold(hash^mixA, word^mixB)
	return fold(first^bits.RotateLeft64(hash, 23)^word, mixD)
}

// HashBytes hashes b, starting from seed. Equal on every machine and in every version.
func HashBytes(seed uint64, b []byte) uint64 { return hash(seed, b) }

// HashString hashes s as HashBytes does its bytes.
func HashString(seed uint64, s string) uint64 { return hash(seed, s) }

func hash[T ~string | ~[]byte](seed uint64, s T) uint64 {
	h, rest := hashBlocks(Mix(seed, uint64(len(s))), s)
	return hashTail(h, rest)
}

// hashRope hashes a rope as HashBytes does its content.
func hashRope(seed uint64, r *api.Rope) uint64 {
	h := Mix(seed, uint64(r.Len()))
	block := make([]byte, 0, 16) // that spans two pieces
	for piece := range r.All() {
		n := min(len(piece), cap(block)-len(block))
		if block = append(block, piece[:n]...); len(block) == cap(block) {
			h, _ = hashBlocks(h, block)
			h, piece = hashBlocks(h, piece[n:])
			block = append(block[:0], piece...)
		}
	}
	return hashTail(h, block)
}

// hashBlocks adds all whole blocks of 16 bytes to a hash, and returns the rest of s.
func hashBlocks[T ~string | ~[]byte](h uint64, s T) (uint64, T) {
	for ; len(s) >= 16; s = s[16:] {
		h = fold(word(s[:8])^mixA^h, word(s[8:16])^mixB) ^ bits.RotateLeft64(h, 29)
	}
	return h, s
}

// hashTail finishes a hash with the last bytes, which are less than a block.
func hashTail[T ~string | ~[]byte](h uint64, s T) uint64 {
	if n := len(s); n >= 8 {
		return Mix(Mix(h, word(s))^mixC, word(s[n-8:])>>uint(8*(16-n)))
	}
	var tail uint64
	for i := len(s) - 1; i >= 0; i-- {
		tail = tail<<8 | uint64(s[i])
	}
	return Mix(h^mixC, tail)
}

// word reads the eight bytes of s, little endian.
func word[T ~string | ~[]byte](s T) uint64 {
	_ = s[7]
	return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 |
		uint64(s[4])<<32 | uint64(s[5])<<40 | uint64(s[6])<<48 | uint64(s[7])<<56
}
