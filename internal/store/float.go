package store

import (
	"bytes"
	"math/big"
	"regexp"
	"strconv"
)

// Redis adds floats as the long double of x86, and prints 17 decimals. Exact arithmetic gives the
// same results here, on every processor.
const (
	floatBits     = 64    // of the mantissa
	maxExponent   = 16384 // binary
	floatDecimals = 17
	maxFloatBytes = 5120
	maxTenPower   = 5000

	// What an addition adds to Store.cost: a fixed part, and one for each digit, zeros included.
	floatCost, digitCost = 1024, 64
)

var (
	decimal  = regexp.MustCompile(`^([+-]?)(\d*)\.?(\d*)(?:[eE]([+-]?\d{1,5}))?$`)
	infinity = regexp.MustCompile(`^[+-]?(?i:inf|infinity)$`)
)

// AddFloats returns the sum of two decimal numbers and the cost of computing it. The code is
// NotANumber if one is no number, and Overflow if the sum is not finite.
func AddFloats(a, b []byte) (sum []byte, cost int, code Code) {
	x, xDigits := parseFloat(a)
	y, yDigits := parseFloat(b)
	cost = floatCost + digitCost*(xDigits+yDigits)
	switch {
	case x == nil || y == nil:
		return nil, cost, NotANumber
	case x.IsInf() || y.IsInf() || x.Add(x, y).MantExp(nil) > maxExponent:
		return nil, cost, Overflow
	}
	sum = bytes.TrimSuffix(bytes.TrimRight(x.Append(nil, 'f', floatDecimals), "0"), []byte("."))
	if string(sum) == "-0" {
		sum = sum[1:]
	}
	return sum, cost, OK
}

// parseFloat returns a number, or nil, and how many digits it has when it is written out.
func parseFloat(text []byte) (f *big.Float, digits int) {
	if len(text) >= maxFloatBytes {
		return nil, 0
	}
	f = new(big.Float).SetPrec(floatBits)
	if infinity.Match(text) {
		return f.SetInf(false), 0
	}
	parts := decimal.FindSubmatch(text)
	if parts == nil {
		return nil, len(text)
	}
	sign, whole, fraction := string(parts[1]), string(parts[2]), string(parts[3])
	power, _ := strconv.Atoi(string(parts[4])) // 0 if there is none
	mantissa, ok := new(big.Int).SetString(sign+whole+fraction, 10)
	if !ok || max(power, -power) > maxTenPower {
		return nil, len(text)
	}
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
