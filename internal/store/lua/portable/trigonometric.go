package portable

import (
	"math"
	"math/bits"
)

var halfPi = wide{math.Pi / 2, math.Pi/2 - 0x1.921fb54442d18p+0}

// twoOverPi is 2/π in fixed point. The first word is the integer part.
var twoOverPi = [...]uint64{
	0x0000000000000000, 0xa2f9836e4e441529, 0xfc2757d1f534ddc0, 0xdb6295993c439041,
	0xfe5163abdebbc561, 0xb7246e3a424dd2e0, 0x06492eea09d1921c, 0xfe1deb1cb129a73e,
	0xe88235f52ebb4484, 0xe99c7026b45f7e41, 0x3991d639835339f4, 0x9c845f8bbdf9283b,
	0x1ff897ffde05980f, 0xef2f118b5a0a6d1f, 0x6d367ecf27cb09b7, 0x4f463f669e5fea2d,
	0x7527bac7ebe5f17b, 0x3d0739f78a5292ea, 0x6bfb5fb11f8d5d08, 0x56033046fc7b6bab,
}

// reduce splits x into angle + quadrant * π/2, modulo 2π, where |angle| is at most π/4. It uses the
// method of Payne and Hanek, which multiplies x by only those 192 bits of 2/π that matter for x's
// exponent.
func reduce(x float64) (angle wide, quadrant int) {
	if math.Abs(x) <= math.Pi/4 {
		return wide{hi: x}, 0
	}
	mantissa, exponent := split(x)
	word, shift := (exponent+62)/64, (exponent+62)%64
	var product [3]uint64 // 2 bits of quadrant, then the fraction
	var carry uint64
	for i := 2; i >= 0; i-- {
		hi, lo := bits.Mul64(mantissa, twoOverPi[word+i]<<shift|twoOverPi[word+i+1]>>(64-shift))
		product[i], carry = bits.Add64(lo, carry, 0)
		carry += hi
	}
	quadrant = int(product[0]>>61+1) / 2
	angle.hi = float64(-quadrant)
	for i, unit := 0, 0x1p-30; i < 5; i, unit = i+1, unit*0x1p-32 {
		digit := uint32(product[i/2] >> (32 - i%2*32))
		angle = angle.add(wide{hi: float64(float64(digit) * unit)})
	}
	if x < 0 {
		angle, quadrant = angle.neg(), -quadrant
	}
	return angle.mul(halfPi), quadrant
}

// sine returns sin(angle + quadrant * π/2).
func sine(angle wide, quadrant int) (result wide) {
	if square := angle.mul(angle).neg(); quadrant&1 == 0 {
		result = sinhSeries.at(square).mul(angle)
	} else {
		result = coshSeries.at(square)
	}
	if quadrant&2 != 0 {
		return result.neg()
	}
	return result
}

// Sin returns the sine of x radians.
func Sin(x float64) float64 {
	switch {
	case !isFinite(x):
		return math.NaN()
	case math.Abs(x) < tiny:
		return x
	}
	return sine(reduce(x)).hi
}

// Cos returns the cosine of x radians.
func Cos(x float64) float64 {
	switch {
	case !isFinite(x):
		return math.NaN()
	case math.Abs(x) < tiny:
		return 1
	}
	angle, quadrant := reduce(x)
	return sine(angle, quadrant+1).hi
}

// Tan returns the tangent of x radians.
func Tan(x float64) float64 {
	if !isFinite(x) || math.Abs(x) < tiny {
		return Sin(x)
	}
	angle, quadrant := reduce(x)
	return sine(angle, quadrant).div(sine(angle, quadrant+1)).hi
}

// arc returns the angle from 0 to π of the point (x, y), for y >= 0.
func arc(y, x wide) wide {
	switch {
	case x.hi < 0:
		return halfPi.times(2).sub(arc(y, x.neg()))
	case y.hi > x.hi:
		return halfPi.sub(arc(x, y))
	}
	t := y.div(x)
	if t.hi < 0x1p-60 {
		return t
	}
	for range 2 { // halve the angle, so that the series converges fast
		t = t.div(t.mul(t).add(one).sqrt().add(one))
	}
	return atanhSeries.at(t.mul(t).neg()).mul(t.times(4))
}

// otherLeg returns sqrt(1 - x²), which is NaN for |x| > 1.
func otherLeg(x float64) wide { return exactSum(1, -x).mul(exactSum(1, x)).sqrt() }

// Asin returns the arcsine of x, in radians.
func Asin(x float64) float64 {
	return math.Copysign(arc(wide{hi: math.Abs(x)}, otherLeg(x)).hi, x)
}

// Acos returns the arccosine of x, in radians.
func Acos(x float64) float64 { return arc(otherLeg(x), wide{hi: x}).hi }

// Atan returns the arctangent of x, in radians.
func Atan(x float64) float64 { return Atan2(x, 1) }

// Atan2 returns the angle from -π to π of the point (x, y).
func Atan2(y, x float64) float64 {
	height := math.Abs(y)
	switch {
	case math.IsNaN(x) || math.IsNaN(y):
		return math.NaN()
	case !isFinite(x) && !isFinite(y):
		height, x = 1, math.Copysign(1, x)
	case !isFinite(x) || y == 0:
		height, x = 0, math.Copysign(1, x)
	case !isFinite(y):
		height, x = 1, 0
	case x > 0 && height/x < 0x1p-60:
		return y / x
	}
	_, n := math.Frexp(max(height, math.Abs(x)))
	return math.Copysign(arc(wide{hi: height}.scale(-n), wide{hi: x}.scale(-n)).hi, y)
}
