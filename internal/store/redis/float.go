package redis

import (
	"bytes"
	"math/big"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
)

// Redis adds floats as the long double of x86, and prints 17 decimals. Exact arithmetic gives the
// same results here, on every processor.
const (
	floatBits     = 64    // of the mantissa
	maxExponent   = 16384 // binary
	floatDecimals = 17
	maxFloatBytes = 5120
	maxTenPower   = 5000
	// A number below 2 to this power prints as 0. Package big would compute all of its digits first.
	minPrintedExponent = -64

	// What an addition adds to the cost of a command: a fixed part, and one for each digit, zeros
	// included.
	floatCost, digitCost = 1024, 64
)

// AddFloats returns the sum of two decimal numbers and the cost of computing it. The code is
// NotANumber if one is no number, and Overflow if the sum is not finite.
func AddFloats(a, b []byte) (sum []byte, cost int, code execution.Code) {
	x, xDigits := ParseFloat(a)
	y, yDigits := ParseFloat(b)
	cost = floatCost + digitCost*(xDigits+yDigits)
	switch {
	case x == nil || y == nil:
		return nil, cost, execution.NotANumber
	case x.IsInf() || y.IsInf() || x.Add(x, y).MantExp(nil) > maxExponent:
		return nil, cost, execution.Overflow
	case x.MantExp(nil) < minPrintedExponent:
		return []byte("0"), cost, execution.OK
	}
	sum = bytes.TrimSuffix(bytes.TrimRight(x.Append(nil, 'f', floatDecimals), "0"), []byte("."))
	if string(sum) == "-0" {
		sum = sum[1:]
	}
	return sum, cost, execution.OK
}

// ParseFloat returns a number, or nil, and how many digits it has when it is written out.
func ParseFloat(text []byte) (f *big.Float, digits int) {
	if len(text) >= maxFloatBytes {
		return nil, 0
	}
	f = new(big.Float).SetPrec(floatBits)
	sign, unsigned := cutSign(string(text))
	if strings.EqualFold(unsigned, "inf") || strings.EqualFold(unsigned, "infinity") {
		return f.SetInf(false), 0
	}
	number, power, ok := cutExponent(unsigned)
	whole, fraction, _ := strings.Cut(number, ".")
	if !ok || max(power, -power) > maxTenPower || !isDigits(whole+fraction) {
		return nil, len(text)
	}
	mantissa, _ := new(big.Int).SetString(sign+whole+fraction, 10)
	power -= len(fraction)
	zeros := max(power, -power)
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(zeros)), nil)
	if power >= 0 {
		f.SetInt(mantissa.Mul(mantissa, scale))
	} else {
		f.Quo(new(big.Float).SetInt(mantissa), new(big.Float).SetInt(scale))
	}
	if exponent := f.MantExp(nil); max(exponent, -exponent) > maxExponent {
		f = nil
	}
	return f, len(text) + zeros
}

func cutSign(text string) (sign, rest string) {
	if strings.HasPrefix(text, "+") || strings.HasPrefix(text, "-") {
		return text[:1], text[1:]
	}
	return "", text
}

// cutExponent splits a number before its exponent, if it has one. That may have five digits.
func cutExponent(text string) (number string, power int, ok bool) {
	at := strings.IndexAny(text, "eE")
	if at < 0 {
		return text, 0, true
	}
	_, digits := cutSign(text[at+1:])
	power, err := strconv.Atoi(text[at+1:])
	return text[:at], power, err == nil && len(digits) <= 5
}

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
