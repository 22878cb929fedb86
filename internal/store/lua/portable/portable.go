// Package portable provides floating-point functions whose results have the same bits on every
// architecture and in every release of Go. Scripts run in the log, so these results are a format.
//
// Package math does not qualify: it has assembly for some processors, and the compiler may fuse a
// multiplication with an addition. Here every product that feeds a sum is rounded by an explicit
// conversion, or fused by an explicit math.FMA, and package math is used only where IEEE 754
// defines the result exactly.
//
// The functions compute with about 90 bits and round once, so their results are correctly rounded
// but for very rare cases and subnormal numbers. Special arguments have the results of C99.
//
// The sign and payload of a NaN do depend on the processor. Use [Bits] and [Bits32] to encode a
// number, and never test the sign of one that may be NaN.
package portable

import (
	"math"
	"math/bits"
)

// Int64 truncates x as C does on amd64: NaN and numbers out of range give math.MinInt64.
func Int64(x float64) int64 {
	if x >= -0x1p63 && x < 0x1p63 {
		return int64(x)
	}
	return math.MinInt64
}

// Int32 truncates x as C does on amd64: NaN and numbers out of range give math.MinInt32.
func Int32(x float64) int32 {
	if x >= -0x1p31 && x < 0x1p31 {
		return int32(x)
	}
	return math.MinInt32
}

// Uint64 truncates x as C does on amd64: negative numbers wrap, and those from 2^64 on give 0.
func Uint64(x float64) uint64 {
	if x >= 0x1p63 {
		return uint64(Int64(x-0x1p63)) ^ 1<<63
	}
	return uint64(Int64(x))
}

// Bits is like math.Float64bits, but gives every NaN the same encoding: the bits of 0/0 on amd64.
func Bits(x float64) uint64 {
	if math.IsNaN(x) {
		return 0xfff8 << 48
	}
	return math.Float64bits(x)
}

// Bits32 is like Bits for the nearest float32. Numbers out of its range become infinite.
func Bits32(x float64) uint32 {
	switch {
	case math.IsNaN(x):
		return 0xffc0 << 16
	case math.Abs(x) >= 0x1p128-0x1p103:
		x = math.Copysign(math.Inf(1), x)
	}
	return math.Float32bits(float32(x))
}

// Mod returns a % b as Lua 5.1 defines it.
func Mod(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }

// Fmod returns the exact remainder of a/b, with the sign of a. It takes at most 35 divisions,
// where math.Mod loops up to 2,000 times.
func Fmod(a, b float64) float64 {
	switch {
	case !isFinite(a) || b == 0 || math.IsNaN(b):
		return math.NaN()
	case math.Abs(a) < math.Abs(b):
		return a
	}
	rest, from := split(a)
	divisor, to := split(b)
	for rest %= divisor; from > to; from -= 63 {
		shift := min(from-to, 63)
		_, rest = bits.Div64(rest>>(64-shift), rest<<shift, divisor)
	}
	return math.Copysign(math.Ldexp(float64(rest), to), a)
}

// split returns a 53-bit mantissa and an exponent such that |x| = mantissa * 2^exponent.
func split(x float64) (mantissa uint64, exponent int) {
	fraction, exponent := math.Frexp(math.Abs(x))
	return uint64(fraction * 0x1p53), exponent - 53
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }
