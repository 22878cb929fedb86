package library

import (
	"fmt"
	"math/bits"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
)

func bitLibrary() lua.Fields {
	return lua.Fields{
		"tobit":   unaryBits(func(x uint32) uint32 { return x }),
		"bnot":    unaryBits(func(x uint32) uint32 { return ^x }),
		"bswap":   unaryBits(bits.ReverseBytes32),
		"band":    foldBits(func(a, b uint32) uint32 { return a & b }),
		"bor":     foldBits(func(a, b uint32) uint32 { return a | b }),
		"bxor":    foldBits(func(a, b uint32) uint32 { return a ^ b }),
		"lshift":  shiftBits(func(x uint32, n int) uint32 { return x << n }),
		"rshift":  shiftBits(func(x uint32, n int) uint32 { return x >> n }),
		"arshift": shiftBits(func(x uint32, n int) uint32 { return uint32(int32(x) >> n) }),
		"rol":     shiftBits(bits.RotateLeft32),
		"ror":     shiftBits(func(x uint32, n int) uint32 { return bits.RotateLeft32(x, -n) }),
		"tohex":   lua.Func(bitTohex),
	}
}

// checkBits returns argument i modulo 2^32. Adding 1.5 × 2^52 rounds the number to an integer, and
// leaves that integer in the low bits of the float64.
func checkBits(s *lua.State, i int) uint32 {
	s.Step(1)
	return uint32(portable.Bits(s.CheckNumber(i) + 0x1.8p52))
}

func pushBits(s *lua.State, x uint32) { s.Push(lua.Int(int(int32(x)))) }

func unaryBits(f func(uint32) uint32) lua.Value {
	return lua.Func(func(s *lua.State) { pushBits(s, f(checkBits(s, 1))) })
}

func shiftBits(f func(x uint32, n int) uint32) lua.Value {
	return lua.Func(func(s *lua.State) { pushBits(s, f(checkBits(s, 1), int(checkBits(s, 2)%32))) })
}

func foldBits(f func(a, b uint32) uint32) lua.Value {
	return lua.Func(func(s *lua.State) {
		x := checkBits(s, 1)
		for i := s.NumArgs(); i > 1; i-- {
			x = f(x, checkBits(s, i))
		}
		pushBits(s, x)
	})
}

func bitTohex(s *lua.State) {
	x, digits, format := checkBits(s, 1), int64(8), "%08x"
	if s.NumArgs() > 1 {
		digits = int64(int32(checkBits(s, 2)))
	}
	if digits < 0 {
		digits, format = -digits, "%08X"
	}
	s.Step(directiveSteps)
	s.Push(s.NewString(fmt.Sprintf(format, x)[max(8-digits, 0):]))
}
