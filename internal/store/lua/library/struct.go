package library

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
)

const maxIntegerSize = 32

func structLibrary() lua.Fields {
	return lua.Fields{
		"pack":   lua.Func(structPack),
		"size":   lua.Func(structSize),
		"unpack": lua.Func(structUnpack),
	}
}

// layout parses a format string of the struct library, one field at a time. Its sizes and default
// byte order are those of amd64.
type layout struct {
	s         *lua.State
	format    string // the part of the format string that is not parsed yet
	bigEndian bool
	alignment int
	lenient   bool // ignore unknown letters and digits, as struct.size does

	option byte // the format letter of the current field
	size   int
}

var optionSizes = [256]int{'x': 1, 'b': 1, 'B': 1, 'h': 2, 'H': 2, 'l': 8, 'L': 8, 'T': 8, 'f': 4,
	'd': 8}

func newLayout(s *lua.State) layout { return layout{s: s, format: s.CheckString(1), alignment: 1} }

func (l *layout) take() (c byte) {
	l.s.Step(itemSteps)
	c, l.format = l.format[0], l.format[1:]
	return c
}

// next moves to the next field, and reports whether there is one.
func (l *layout) next() bool {
	for byteAt(l.format, 0) != 0 {
		l.option = l.take()
		switch l.size = optionSizes[l.option]; l.option {
		case ' ':
		case '<', '>':
			l.bigEndian = l.option == '>'
		case '!':
			if l.alignment = l.number(8); bits.OnesCount(uint(l.alignment)) != 1 {
				l.s.Errorf("alignment %d is not a power of 2", l.alignment)
			}
		case 'i', 'I':
			if l.size = l.number(4); l.size > maxIntegerSize {
				l.s.Errorf("integral size %d is larger than limit of %d", l.size, maxIntegerSize)
			}
			return true
		case 'c':
			l.size = l.number(1)
			return true
		default:
			if l.size > 0 || l.option == 's' {
				return true
			}
			if !l.lenient || !classes['w'].has(l.option) {
				l.s.ArgError(1, "invalid format option '"+string([]byte{l.option})+"'")
			}
		}
	}
	return false
}

// number reads the optional number after an option.
func (l *layout) number(fallback int) (n int) {
	if !isDigit(byteAt(l.format, 0)) {
		return fallback
	}
	for isDigit(byteAt(l.format, 0)) {
		if n = 10*n + int(l.take()-'0'); n > math.MaxInt32 {
			l.s.Errorf("integral size overflow")
		}
	}
	return n
}

// padding returns the number of bytes to insert at offset so that the current field is aligned.
func (l *layout) padding(offset int) int {
	if l.size == 0 || l.option == 'c' {
		return 0
	}
	mask := min(l.size, l.alignment) - 1
	return (mask + 1 - offset&mask) & mask
}

// putInteger stores the low bytes of n in field, which must be zeroed.
func putInteger(field []byte, n uint64, bigEndian bool) {
	for i := range min(len(field), 8) {
		field[i] = byte(n >> (8 * i))
	}
	if bigEndian {
		slices.Reverse(field)
	}
}

// getInteger returns the low 64 bits of a field.
func getInteger(field string, bigEndian bool) (n uint64) {
	for i := range min(len(field), 8) {
		c := field[i]
		if bigEndian {
			c = field[len(field)-1-i]
		}
		n |= uint64(c) << (8 * i)
	}
	return n
}

// signExtend interprets n as a signed integer of size bytes.
func signExtend(n uint64, size int) int64 {
	unused := 64 - 8*min(size, 8)
	return int64(n<<unused) >> unused
}

func structSize(s *lua.State) {
	l, size := newLayout(s), 0
	for l.lenient = true; l.next(); size += l.padding(size) + l.size {
		switch {
		case l.option == 's':
			s.ArgError(1, "option 's' has no fixed size")
		case l.option == 'c' && l.size == 0:
			s.ArgError(1, "option 'c0' has no fixed size")
		}
	}
	s.Push(lua.Int(size))
}

func structPack(s *lua.State) {
	l, out := newLayout(s), newBuffer(s)
	for arg := 2; l.next(); {
		out.extend(l.padding(out.size))
		switch l.option {
		case 'x':
			out.writeByte(0)
			continue
		case 'c', 's':
			l.packString(&out, arg)
		default:
			l.packNumber(&out, arg)
		}
		arg++
	}
	s.Push(out.value())
}

func (l *layout) packString(out *buffer, arg int) {
	if arg > l.s.NumArgs() {
		l.s.ArgError(arg, "string expected, got nil")
	}
	text := l.s.CheckString(arg)
	if len(text) < l.size {
		// Redis's error message has the number of the following argument, so this one does too.
		l.s.ArgError(arg+1, "string too short")
	}
	out.write(text[:cmp.Or(l.size, len(text))])
	if l.option == 's' {
		out.writeByte(0)
	}
}

func (l *layout) packNumber(out *buffer, arg int) {
	if arg > l.s.NumArgs() {
		l.s.ArgError(arg, "number expected, got nil")
	}
	var n uint64
	switch x := l.s.CheckNumber(arg); l.option {
	case 'f':
		n = uint64(portable.Bits32(x))
	case 'd':
		n = portable.Bits(x)
	default:
		n = portable.Uint64(x)
	}
	putInteger(out.extend(l.size), n, l.bigEndian)
}

func structUnpack(s *lua.State) {
	l, data, at := newLayout(s), s.CheckString(2), int(s.OptInt64(3, 1))-1
	if at == -1 {
		s.ArgError(3, "offset must be 1 or greater")
	}
	take := func(n int) string {
		if at < 0 || n < 0 || n > len(data)-at {
			s.ArgError(2, "data string too short")
		}
		at += n
		return data[at-n : at]
	}
	if byteAt(l.format, 0) != 0 {
		take(0) // Redis checks the offset before the first option
	}
	// last is the latest result. It is not pushed yet, because a following option c0 would consume it
	// as the length of a string.
	last := lua.Nil
	yield := func(v lua.Value) {
		if !s.CanPush(2) {
			s.Errorf("stack overflow (too many results)")
		}
		if !last.IsNil() {
			s.Push(last)
		}
		last = v
	}
	for l.next() {
		take(l.padding(at))
		switch field := take(l.size); {
		case l.option == 's':
			text, _, found := strings.Cut(data[at:], "\x00")
			if s.Scan(len(text)); !found {
				s.Errorf("unfinished string in data")
			}
			at += len(text) + 1
			yield(substring(s, text))
		case l.option == 'c' && l.size == 0:
			n, ok := s.ToNumber(last)
			if !ok {
				s.Errorf("format 'c0' needs a previous size")
			}
			last = substring(s, take(int(portable.Uint64(n))))
		case l.option == 'c':
			yield(substring(s, field))
		case l.option != 'x':
			yield(lua.Number(l.unpackNumber(field)))
		}
	}
	yield(lua.Nil)
	s.Push(lua.Int(at + 1))
}

func (l *layout) unpackNumber(field string) float64 {
	switch n := getInteger(field, l.bigEndian); l.option {
	case 'f':
		return float64(math.Float32frombits(uint32(n)))
	case 'd':
		return math.Float64frombits(n)
	case 'b', 'h', 'i', 'l':
		return float64(signExtend(n, l.size))
	default:
		return float64(n)
	}
}
