package redis

import (
	"bytes"
	"math/big"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
)

// Redis adds floats as x86 long doubles, and prints 17 decimals. Package big, set to the same
// precision, gives the same results here on every processor.
const (
	floatBits     = 64    // the precision of the mantissa
	maxExponent   = 16384 // the largest binary exponent
	floatDecimals = 17
	maxFloatBytes = 5120
	maxTenPower   = 5000
	// A number whose binary exponent is below minPrintedExponent prints as 0. AddFloats skips
	// formatting it, because package big would first compute all of its digits.
	minPrintedExponent = -64

	// An addition costs floatCost, plus digitCost for each digit of its operands. The zeros that an
	// exponent stands for count as digits.
	floatCost, digitCost = 1024, 64
)

// AddFloats returns the sum of two decimal numbers and the cost of computing it. The code is
// NotANumber if a or b is not a valid number, and Overflow if the sum is not finite.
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

// ParseFloat parses a decimal number. f is nil if text is not a valid number. digits estimates the
// number's length when it is written out without an exponent.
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

// cutExponent splits text into a number and its decimal exponent, which is 0 if there is none. ok
// is false if the exponent is invalid or has more than five digits.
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
