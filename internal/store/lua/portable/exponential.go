package portable

import "math"

var (
	ln2  = wide{math.Ln2, math.Ln2 - 0x1.62e42fefa39efp-1}
	ln10 = wide{math.Ln10, math.Ln10 - 0x1.26bb1bbb55516p+1}
)

// maxExp bounds the arguments of exp. Beyond it every result is 0 or infinite.
const maxExp = 800

// exp returns e^x as fraction * 2^exponent.
func exp(x wide) (fraction wide, exponent int) {
	if math.Abs(x.hi) < 0x1p-60 { // e^x rounds to 1; skip the series, whose subnormal terms are slow
		return one, 0
	}
	n := math.RoundToEven(x.hi / math.Ln2)
	return expSeries.at(x.sub(ln2.times(n))), int(n)
}

// log returns the natural logarithm of a positive, finite x.
func log(x float64) wide {
	fraction, exponent := math.Frexp(x)
	if fraction < math.Sqrt2/2 {
		fraction, exponent = fraction+fraction, exponent-1
	}
	z := exactSum(fraction, -1).div(exactSum(fraction, 1))
	return atanhSeries.at(z.mul(z)).mul(z.times(2)).add(ln2.times(float64(exponent)))
}

// Exp returns e^x.
func Exp(x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	fraction, exponent := exp(wide{hi: max(-maxExp, min(x, maxExp))})
	return math.Ldexp(fraction.hi, exponent)
}

// Log returns the natural logarithm of x.
func Log(x float64) float64 { return logOver(x, one) }

// Log10 returns the decimal logarithm of x.
func Log10(x float64) float64 { return logOver(x, ln10) }

func logOver(x float64, divisor wide) float64 {
	switch {
	case x < 0:
		return math.NaN()
	case x == 0:
		return math.Inf(-1)
	case !isFinite(x):
		return x
	}
	return log(x).div(divisor).hi
}

// PowIsCheap reports whether Pow needs only a few multiplications, and no logarithm: the exponent
// is an integer from -64 to 64.
func PowIsCheap(_, b float64) bool { return math.Abs(b) <= 64 && isInteger(b) }

func isInteger(x float64) bool { return x == math.Trunc(x) }

// Pow returns a^b. The result is exact whenever a float64 can hold it.
func Pow(a, b float64) float64 {
	switch {
	case b == 0 || a == 1:
		return 1
	case b == 2:
		return float64(a * a)
	case math.IsNaN(a) || math.IsNaN(b) || a < 0 && isFinite(a) && !isInteger(b):
		return math.NaN()
	case math.Signbit(a) && isInteger(b) && !isInteger(b/2):
		return -Pow(-a, b)
	case math.Signbit(a):
		return Pow(-a, b)
	case a == 0 || !isFinite(a) || !isFinite(b):
		if (a > 1) == (b > 0) {
			return math.Inf(1)
		}
		return 0
	case PowIsCheap(a, b):
		return integerPower(a, int(b))
	}
	logarithm := log(a)
	if estimate := float64(logarithm.hi * b); math.Abs(estimate) > maxExp {
		return Exp(estimate)
	}
	fraction, exponent := exp(logarithm.times(b))
	return math.Ldexp(fraction.hi, exponent)
}

// integerPower returns a^n by repeated squaring. To avoid overflow, it splits a with math.Frexp,
// raises only the fraction to the power n, and applies the binary exponent at the end.
func integerPower(a float64, n int) float64 {
	fraction, exponent := math.Frexp(a)
	if fraction == 0.5 {
		return math.Ldexp(1, (exponent-1)*n)
	}
	power, square := one, wide{hi: fraction}
	for rest := max(n, -n); rest > 0; rest >>= 1 {
		if rest&1 == 1 {
			power = power.mul(square)
		}
		square = square.mul(square)
	}
	if n < 0 {
		power = one.div(power)
	}
	return math.Ldexp(power.hi, exponent*n)
}

// hyperbolic returns sinh|x| and cosh|x|, both divided by 2^exponent.
func hyperbolic(x float64) (sinh, cosh wide, exponent int) {
	rising, n := exp(wide{hi: min(math.Abs(x), maxExp)})
	falling := one.div(rising).scale(-2 * min(n, 100))
	return rising.sub(falling), rising.add(falling), n - 1
}

// Sinh returns the hyperbolic sine of x.
func Sinh(x float64) float64 {
	if math.IsNaN(x) || math.Abs(x) < tiny {
		return x
	}
	sinh, _, exponent := hyperbolic(x)
	return math.Copysign(math.Ldexp(sinh.hi, exponent), x)
}

// Cosh returns the hyperbolic cosine of x.
func Cosh(x float64) float64 {
	if math.IsNaN(x) {
		return x
	}
	_, cosh, exponent := hyperbolic(x)
	return math.Ldexp(cosh.hi, exponent)
}

// Tanh returns the hyperbolic tangent of x.
func Tanh(x float64) float64 {
	if math.IsNaN(x) || math.Abs(x) < tiny {
		return x
	}
	sinh, cosh, _ := hyperbolic(x)
	return math.Copysign(sinh.div(cosh).hi, x)
}
