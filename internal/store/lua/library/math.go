package library

import (
	"math"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
)

const degree = math.Pi / 180

func mathLibrary() lua.Fields {
	fmod := binaryMath(portable.Fmod)
	return lua.Fields{
		"huge": lua.Number(math.Inf(1)),
		"pi":   lua.Number(math.Pi),

		"abs":   unaryMath(simpleMathSteps, math.Abs),
		"ceil":  unaryMath(simpleMathSteps, math.Ceil),
		"floor": unaryMath(simpleMathSteps, math.Floor),
		"sqrt":  unaryMath(simpleMathSteps, math.Sqrt),
		"deg":   unaryMath(simpleMathSteps, func(x float64) float64 { return x / degree }),
		"rad":   unaryMath(simpleMathSteps, func(x float64) float64 { return x * degree }),

		"acos":  unaryMath(transcendentalSteps, portable.Acos),
		"asin":  unaryMath(transcendentalSteps, portable.Asin),
		"atan":  unaryMath(transcendentalSteps, portable.Atan),
		"cos":   unaryMath(transcendentalSteps, portable.Cos),
		"cosh":  unaryMath(transcendentalSteps, portable.Cosh),
		"exp":   unaryMath(transcendentalSteps, portable.Exp),
		"log":   unaryMath(transcendentalSteps, portable.Log),
		"log10": unaryMath(transcendentalSteps, portable.Log10),
		"sin":   unaryMath(transcendentalSteps, portable.Sin),
		"sinh":  unaryMath(transcendentalSteps, portable.Sinh),
		"tan":   unaryMath(transcendentalSteps, portable.Tan),
		"tanh":  unaryMath(transcendentalSteps, portable.Tanh),
		"atan2": binaryMath(portable.Atan2),
		"pow":   binaryMath(portable.Pow),
		"fmod":  fmod,
		"mod":   fmod,

		"frexp":      lua.Func(mathFrexp),
		"ldexp":      lua.Func(mathLdexp),
		"modf":       lua.Func(mathModf),
		"max":        extremum(func(x, best float64) bool { return x > best }),
		"min":        extremum(func(x, best float64) bool { return x < best }),
		"random":     lua.Func(mathRandom),
		"randomseed": lua.Func(func(s *lua.State) { stateOf(s).random.seed(uint32(s.CheckInt(1))) }),
	}
}

func unaryMath(steps int, f func(float64) float64) lua.Value {
	return lua.Func(func(s *lua.State) {
		s.Step(steps)
		s.Push(lua.Number(f(s.CheckNumber(1))))
	})
}

func binaryMath(f func(a, b float64) float64) lua.Value {
	return lua.Func(func(s *lua.State) {
		s.Step(transcendentalSteps)
		b := s.CheckNumber(2) // if both arguments are invalid, Redis reports the second
		s.Push(lua.Number(f(s.CheckNumber(1), b)))
	})
}

func extremum(better func(x, best float64) bool) lua.Value {
	return lua.Func(func(s *lua.State) {
		s.Step(s.NumArgs())
		best := s.CheckNumber(1)
		for i := 2; i <= s.NumArgs(); i++ {
			if x := s.CheckNumber(i); better(x, best) {
				best = x
			}
		}
		s.Push(lua.Number(best))
	})
}

func mathFrexp(s *lua.State) {
	s.Step(simpleMathSteps)
	fraction, exponent := math.Frexp(s.CheckNumber(1))
	s.Push(lua.Number(fraction), lua.Int(exponent))
}

func mathLdexp(s *lua.State) {
	s.Step(simpleMathSteps)
	exponent := s.CheckInt(2)
	s.Push(lua.Number(math.Ldexp(s.CheckNumber(1), exponent)))
}

func mathModf(s *lua.State) {
	s.Step(simpleMathSteps)
	x := s.CheckNumber(1)
	whole, fraction := math.Trunc(x), 0.0
	if x != whole {
		fraction = x - whole
	}
	s.Push(lua.Number(whole), lua.Number(math.Copysign(fraction, x)))
}

// generator is POSIX's lrand48, so a script that sets a seed draws the same numbers as in Redis.
type generator uint64

// newGenerator scrambles the host's seed, so that consecutive seeds give unrelated numbers.
func newGenerator(seed uint64) generator {
	for range 3 {
		seed = (seed + 1) * 0x9e3779b97f4a7c15
		seed ^= seed >> 32
	}
	return generator(seed)
}

func (g *generator) seed(n uint32) { *g = generator(n)<<16 | 0x330e }

// next returns a number in [0, 1).
func (g *generator) next() float64 {
	*g = (*g*0x5deece66d + 11) % (1 << 48)
	return float64(*g>>17%math.MaxInt32) / math.MaxInt32
}

func mathRandom(s *lua.State) {
	s.Step(simpleMathSteps)
	x, low, n := stateOf(s).random.next(), 1, s.NumArgs()
	switch {
	case n == 0:
		s.Push(lua.Number(x))
		return
	case n == 2:
		low = s.CheckInt(1)
	case n > 2:
		s.Errorf("wrong number of arguments")
	}
	high := s.CheckInt(n)
	if high < low {
		s.ArgError(n, "interval is empty")
	}
	s.Push(lua.Number(math.Floor(x*float64(int32(high-low+1))) + float64(low)))
}
