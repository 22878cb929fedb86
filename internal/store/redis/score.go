package redis

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
)

// Scores must have the same bits on every processor. Three rules ensure that. A product is
// converted with float64() before it is added, which prevents a fused multiply-add. NaN is never
// stored. A score is converted to an integer only if it is within the integer's range.

// Scores is a list of float64 numbers, each stored as its eight IEEE 754 bytes in big-endian order.
type Scores []byte

// With appends score to the list, and returns the result.
func (s Scores) With(score float64) Scores {
	return binary.BigEndian.AppendUint64(s, math.Float64bits(score))
}

// At returns the number at an index.
func (s Scores) At(i int) float64 { return math.Float64frombits(binary.BigEndian.Uint64(s[8*i:])) }

// has reports whether the list has exactly count numbers, none of which is NaN.
func (s Scores) has(count int) bool {
	if len(s) != 8*count {
		return false
	}
	for i := range count {
		if math.IsNaN(s.At(i)) {
			return false
		}
	}
	return true
}

const signBit = 1 << 63

// EncodeScore returns eight bytes that sort like the score.
func EncodeScore(score float64) string {
	bits := math.Float64bits(score) ^ signBit
	if math.Signbit(score) {
		bits = ^math.Float64bits(score)
	}
	return string(binary.BigEndian.AppendUint64(make([]byte, 0, 8), bits))
}

// DecodeScore reverses EncodeScore.
func DecodeScore[T string | []byte](encoded T) float64 {
	bits := binary.BigEndian.Uint64([]byte(encoded))
	if bits&signBit == 0 {
		return math.Float64frombits(^bits)
	}
	return math.Float64frombits(bits ^ signBit)
}

// StoredScore is like EncodeScore, but encodes -0 as 0. The two are equal, so they must sort alike.
func StoredScore(score float64) string {
	if score == 0 {
		return EncodeScore(0)
	}
	return EncodeScore(score)
}

// FormatScore formats a score as Redis 7.0 does, with C's %.17g.
func FormatScore(score float64) string {
	return string(AppendScore(make([]byte, 0, MaxNumberBytes), score))
}

// AppendScore appends a score in the format of FormatScore.
func AppendScore(dst []byte, score float64) []byte {
	switch {
	case math.IsInf(score, 1):
		return append(dst, "inf"...)
	case math.IsInf(score, -1):
		return append(dst, "-inf"...)
	case score == 0 && math.Signbit(score):
		return append(dst, "-0"...)
	case math.Abs(score) < 1e17 && score == math.Trunc(score):
		return strconv.AppendInt(dst, int64(score), 10)
	}
	return strconv.AppendFloat(dst, score, 'g', 17, 64)
}

// Spaces holds the whitespace characters that C's parsers skip before a number.
const Spaces = " \t\n\v\f\r"

// ParseDouble parses a number other than NaN, as C's strtod does. inRange is false if it has been
// rounded to an infinity or to 0.
func ParseDouble(text string) (number float64, inRange, ok bool) {
	if n, ok := lua.ParseDigits(text); ok {
		return n, true, true
	}
	exponent := "eE"
	if strings.ContainsAny(text, "xX") {
		if exponent = "pP"; !strings.ContainsAny(text, exponent) {
			text += "p0" // Go requires an exponent in a hexadecimal float
		}
	}
	number, err := strconv.ParseFloat(text, 64)
	if errors.Is(err, strconv.ErrSyntax) || math.IsNaN(number) || strings.Contains(text, "_") {
		return 0, false, false
	}
	if number != 0 {
		return number, err == nil, true
	}
	at := strings.IndexAny(text, exponent)
	if at >= 0 {
		text = text[:at]
	}
	return number, strings.Trim(text, "+-.0xX") == "", true
}

// Score parses a score or a weight. It fails with the error invalid if the argument is not a number
// or is out of range.
func (p *Parser) Score(argument []byte, invalid ReplyError) float64 {
	score, inRange, _ := ParseDouble(string(argument))
	if !inRange {
		p.Fail(invalid)
	}
	return score
}

// MaxNumberBytes bounds the length of a formatted number.
const MaxNumberBytes = 24
