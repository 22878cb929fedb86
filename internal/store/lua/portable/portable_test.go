package portable

import (
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

type binary = func(a, b float64) float64

func unary(f func(float64) float64) binary { return func(a, _ float64) float64 { return f(a) } }

// functions pairs each function with Go's, and with the checksum of its results.
var functions = []struct {
	name           string
	ours, standard binary
	checksum       uint32
}{
	{"Pow", Pow, math.Pow, 0xd4ab67e2},
	{"Fmod", Fmod, math.Mod, 0x4f22e9aa},
	{"Atan2", Atan2, math.Atan2, 0xdce6c5ea},
	{"Exp", unary(Exp), unary(math.Exp), 0x9c89b659},
	{"Log", unary(Log), unary(math.Log), 0xc4b2f844},
	{"Log10", unary(Log10), unary(math.Log10), 0xb8a9dfb1},
	{"Sin", unary(Sin), unary(math.Sin), 0x132bbc01},
	{"Cos", unary(Cos), unary(math.Cos), 0x9be7ecd1},
	{"Tan", unary(Tan), unary(math.Tan), 0x6fe37bc0},
	{"Asin", unary(Asin), unary(math.Asin), 0x6dca3eaa},
	{"Acos", unary(Acos), unary(math.Acos), 0xa16c2d86},
	{"Atan", unary(Atan), unary(math.Atan), 0xac4a4aca},
	{"Sinh", unary(Sinh), unary(math.Sinh), 0x6ce58902},
	{"Cosh", unary(Cosh), unary(math.Cosh), 0x887510df},
	{"Tanh", unary(Tanh), unary(math.Tanh), 0xc132c3bf},
}

func draw(r *rand.PCG) float64 {
	switch n := r.Uint64(); n % 4 {
	case 0:
		return math.Float64frombits(r.Uint64())
	case 1:
		return float64(int64(n) >> 56)
	default:
		return math.Ldexp(float64(int64(n)>>10), int(r.Uint64()%16)-60)
	}
}

// TestGolden pins the results, which are a format: a checksum must never change.
func TestGolden(t *testing.T) {
	for _, f := range functions {
		r, sum := rand.NewPCG(1, 2), crc32.NewIEEE()
		for range 10_000 {
			fmt.Fprintln(sum, Bits(f.ours(draw(r), draw(r))))
		}
		if sum.Sum32() != f.checksum {
			t.Errorf("%s has checksum %#08x", f.name, sum.Sum32())
		}
	}
}

func TestCloseToStandardLibrary(t *testing.T) {
	values := []float64{0, 1e-10, 0.1, 0.5, 0.9, 1, 2, 2.5, 3, 65, 700, 1e4, 1e22, 1e100,
		math.Inf(1), math.NaN()}
	for _, v := range values {
		values = append(values, -v)
	}
	for _, f := range functions {
		for _, a := range values {
			for _, b := range values {
				got, want := f.ours(a, b), f.standard(a, b)
				if Bits(got) != Bits(want) && !(math.Abs(got/want-1) < 1e-12) {
					t.Errorf("%s(%v, %v) = %v, want %v", f.name, a, b, got, want)
				}
			}
		}
	}
}

func TestPowersAreCorrectlyRounded(t *testing.T) {
	for n := -307.0; n <= 308; n++ {
		want, _ := strconv.ParseFloat(fmt.Sprint("1e", n), 64)
		if Pow(10, n) != want || Log10(want) != n {
			t.Errorf("10^%v = %v, and its logarithm is %v", n, Pow(10, n), Log10(want))
		}
	}
	for n := -1074; n <= 1024; n++ {
		x := math.Abs(float64(n))
		if Pow(2, float64(n)) != math.Ldexp(1, n) || Pow(x, 0.5) != math.Sqrt(x) {
			t.Errorf("2^%d = %v, %v^0.5 = %v", n, Pow(2, float64(n)), x, Pow(x, 0.5))
		}
	}
}

func TestConversions(t *testing.T) {
	for x, want := range map[float64]string{
		-1.5:       "-1 -1 ffffffffffffffff bfc00000",
		0x1p31:     "-80000000 80000000 80000000 4f000000",
		0x1.8p63:   "-80000000 -8000000000000000 c000000000000000 5f400000",
		1e300:      "-80000000 -8000000000000000 0 7f800000",
		math.NaN(): "-80000000 -8000000000000000 8000000000000000 ffc00000",
	} {
		if got := fmt.Sprintf("%x %x %x %x", Int32(x), Int64(x), Uint64(x), Bits32(x)); got != want {
			t.Errorf("%v: got %s, want %s", x, got, want)
		}
	}
}

func TestModIsNotFused(t *testing.T) {
	if got := Mod(1, 0.1); got != 0 {
		t.Errorf("1 %% 0.1 = %v", got)
	}
}
