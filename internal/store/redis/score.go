package redis

import (
	"encoding/binary"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
)

// Scores must have the same bits on every processor. So a product is converted with float64 before
// it is added, which forbids a fused multiply-add; no NaN is ever stored; and a score becomes an
// integer only if it is within range.

// Scores is a list of numbers, each as the eight bytes of its bits.
type Scores []byte

// With returns the list with one more number.
func (s Scores) With(score float64) Scores {
	return binary.BigEndian.AppendUint64(s, math.Float64bits(score))
}

// At returns the number at an index.
func (s Scores) At(i int) float64 { return math.Float64frombits(binary.BigEndian.Uint64(s[8*i:])) }

// has reports whether the list has exactly so many numbers, none of which is NaN.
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

// StoredScore is EncodeScore, with 0 for -0: the two are equal, and must sort alike.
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

// Spaces has the characters that C skips before a number.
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
			text += "p0" // Go requires it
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

// Score reads a score or a weight.
func (p *Parser) Score(argument []byte, invalid ReplyError) float64 {
	score, inRange, _ := ParseDouble(string(argument))
	if !inRange {
		p.Fail(invalid)
	}
	return score
}

// MaxNumberBytes bounds the length of a formatted number.
const MaxNumberBytes = 24
