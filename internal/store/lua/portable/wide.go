package portable

import "math"

// wide is a double-double: the sum hi + lo, where hi is that sum rounded to a float64.
type wide struct{ hi, lo float64 }

var one = wide{hi: 1}

// exactSum returns a + b without rounding.
func exactSum(a, b float64) wide {
	sum := a + b
	part := sum - a
	return wide{sum, (a - (sum - part)) + (b - part)}
}

// normalize is a faster exactSum that requires |a| >= |b|.
func normalize(a, b float64) wide {
	sum := a + b
	return wide{sum, b - (sum - a)}
}

func (a wide) neg() wide { return wide{-a.hi, -a.lo} }

func (a wide) add(b wide) wide {
	sum := exactSum(a.hi, b.hi)
	return normalize(sum.hi, sum.lo+(a.lo+b.lo))
}

func (a wide) sub(b wide) wide { return a.add(b.neg()) }

func (a wide) mul(b wide) wide {
	product := float64(a.hi * b.hi)
	rest := math.FMA(a.hi, b.hi, -product)
	return normalize(product, math.FMA(a.lo, b.hi, math.FMA(a.hi, b.lo, rest)))
}

func (a wide) times(b float64) wide { return a.mul(wide{hi: b}) }

func (a wide) div(b wide) wide {
	quotient := float64(a.hi / b.hi)
	return normalize(quotient, float64(a.sub(b.times(quotient)).hi/b.hi))
}

func (a wide) sqrt() wide {
	if a.hi == 0 {
		return a
	}
	root := math.Sqrt(a.hi)
	return normalize(root, (math.FMA(-root, root, a.hi)+a.lo)/(root+root))
}

// scale returns a * 2^n.
func (a wide) scale(n int) wide { return wide{math.Ldexp(a.hi, n), math.Ldexp(a.lo, n)} }

// series holds the coefficients of a power series, from the constant term on.
type series []wide

// at evaluates the series at x. The terms in the upper half of the series are so small that it sums
// them with plain float64 precision.
func (s series) at(x wide) wide {
	var sum wide
	i := len(s) - 1
	for ; i > len(s)/2; i-- {
		sum.hi = math.FMA(sum.hi, x.hi, s[i].hi)
	}
	for ; i >= 0; i-- {
		sum = sum.mul(x).add(s[i])
	}
	return sum
}

// inverseFactorials returns 1/first!, 1/(first+stride)! and so on.
func inverseFactorials(first, stride, terms int) (s series) {
	for n, term := 0, one; len(s) < terms; n++ {
		if n == first+stride*len(s) {
			s = append(s, term)
		}
		term = term.div(wide{hi: float64(n + 1)})
	}
	return s
}

// inverseOdds returns 1, 1/3, 1/5 and so on.
func inverseOdds(terms int) (s series) {
	for n := range terms {
		s = append(s, one.div(wide{hi: float64(2*n + 1)}))
	}
	return s
}

var (
	expSeries   = inverseFactorials(0, 1, 20) // evaluated at x, it gives exp(x)
	coshSeries  = inverseFactorials(0, 2, 13) // at x² it gives cosh(x), and at -x² cos(x)
	sinhSeries  = inverseFactorials(1, 2, 13) // at x² it gives sinh(x)/x, and at -x² sin(x)/x
	atanhSeries = inverseOdds(19)             // at x² it gives atanh(x)/x, and at -x² atan(x)/x
)

// tiny is the magnitude below which sin(x), tan(x) and similar functions round to x.
const tiny = 0x1p-28
