package library

import (
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
)

var luaEscapes = escapes{0: `\000`, '\n': "\\\n", '\r': `\r`, '"': `\"`, '\\': `\\`}

func stringFormat(s *lua.State) {
	format, out := s.CheckString(1), newBuffer(s)
	for arg := 2; ; {
		literal, rest, found := strings.Cut(format, "%")
		out.write(literal)
		switch {
		case !found:
			s.Push(out.value())
			return
		case byteAt(rest, 0) == '%':
			out.writeByte('%')
			format = rest[1:]
		case arg > s.NumArgs():
			s.ArgError(arg, "no value")
		default:
			var d directive
			d, format = readDirective(s, rest)
			d.write(&out, arg)
			arg++
		}
	}
}

// directive is a conversion of C's printf, such as %-8.3f.
type directive struct {
	flags            string
	width, precision int // the precision is -1 if none is given
	verb             byte
}

// readDirective reads the directive after a %.
func readDirective(s *lua.State, format string) (d directive, rest string) {
	const flags = "-+ #0"
	s.Step(directiveSteps)
	i := 0
	for ; strings.IndexByte(flags, byteAt(format, i)) >= 0; i++ {
		if i == len(flags) {
			s.Errorf("invalid format (repeated flags)")
		}
	}
	number := func() (n int) {
		for start := i; isDigit(byteAt(format, i)); i++ {
			if i == start+2 {
				s.Errorf("invalid format (width or precision too long)")
			}
			n = 10*n + int(format[i]-'0')
		}
		return n
	}
	d = directive{flags: format[:i], precision: -1}
	if d.width = number(); byteAt(format, i) == '.' {
		i++
		d.precision = number()
	}
	d.verb = byteAt(format, i)
	return d, format[min(i+1, len(format)):]
}

func (d directive) has(flag byte) bool { return strings.IndexByte(d.flags, flag) >= 0 }

// write formats the call's argument number arg, and adds the result to out.
func (d directive) write(out *buffer, arg int) {
	switch s := out.s; d.verb {
	case 'd', 'i':
		n := s.CheckInt64(arg)
		out.write(d.integer(d.sign(n < 0), uint64(max(n, -n)), 10))
	case 'u':
		out.write(d.integer("", portable.Uint64(s.CheckNumber(arg)), 10))
	case 'o':
		out.write(d.integer("", portable.Uint64(s.CheckNumber(arg)), 8))
	case 'x', 'X':
		out.write(d.integer("", portable.Uint64(s.CheckNumber(arg)), 16))
	case 'e', 'E', 'f', 'g', 'G':
		out.write(d.float(s, s.CheckNumber(arg)))
	case 'c':
		c := byte(portable.Int32(s.CheckNumber(arg)))
		out.write(untilZero(d.pad("", string([]byte{c}), false)))
	case 'q':
		out.writeQuoted(s.CheckString(arg), &luaEscapes)
	case 's':
		text := s.CheckString(arg)
		if d.precision >= 0 {
			text = text[:min(len(text), d.precision)]
		}
		// Redis cuts a string at its first zero byte only if it is shorter than 100 bytes.
		if len(text) < 100 {
			text = d.pad("", untilZero(text), false)
		}
		out.write(text)
	default:
		s.Errorf("invalid option '%%%s' to 'format'", untilZero(string([]byte{d.verb})))
	}
}

func (d directive) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case d.has('+'):
		return "+"
	case d.has(' '):
		return " "
	}
	return ""
}

// pad joins prefix and body, and pads them to the directive's width. Zeros, if they are allowed, go
// between the prefix and the body.
func (d directive) pad(prefix, body string, allowZeros bool) string {
	if d.verb < 'a' {
		body = strings.ToUpper(body)
	}
	switch n := max(d.width-len(prefix)-len(body), 0); {
	case d.has('-'):
		return prefix + body + strings.Repeat(" ", n)
	case d.has('0') && allowZeros:
		return prefix + strings.Repeat("0", n) + body
	default:
		return strings.Repeat(" ", n) + prefix + body
	}
}

func (d directive) integer(prefix string, n uint64, base int) string {
	digits := ""
	if n != 0 || d.precision != 0 {
		digits = strconv.FormatUint(n, base)
	}
	prefixed := d.has('#')
	zeros := strings.Repeat("0", max(d.precision-len(digits), 0))
	switch {
	case prefixed && base == 8 && zeros == "" && digits != "0":
		prefix = "0"
	case prefixed && base == 16 && n != 0:
		prefix = string([]byte{'0', d.verb})
	}
	return d.pad(prefix+zeros, digits, d.precision < 0)
}

func (d directive) float(s *lua.State, x float64) string {
	if math.IsNaN(x) {
		return d.pad("", lua.FormatNumber(x), false)
	}
	sign, x := d.sign(math.Signbit(x)), math.Abs(x)
	if math.IsInf(x, 0) {
		return d.pad(sign, "inf", false)
	}
	verb, precision := d.verb|0x20, d.precision
	if precision < 0 {
		precision = 6
	}
	if !d.has('#') {
		return d.pad(sign, formatFloat(s, x, verb, precision), true)
	}
	// The flag # keeps the decimal point, and the trailing zeros of %g.
	mantissa, exponent, found := strings.Cut(formatFloat(s, x, verb, precision), "e")
	if !strings.Contains(mantissa, ".") {
		mantissa += "."
	}
	if verb == 'g' {
		significant := strings.TrimLeft(mantissa, "0.")
		digits := max(len(significant)-strings.Count(significant, "."), 1)
		mantissa += strings.Repeat("0", max(precision-digits, 0))
	}
	if found {
		mantissa += "e" + exponent
	}
	return d.pad(sign, mantissa, true)
}

// formatFloat formats a finite number, and counts the steps. A result with many digits costs more,
// because it needs arithmetic on big numbers, whose length grows with the exponent.
func formatFloat(s *lua.State, x float64, verb byte, precision int) string {
	s.Step(floatSteps)
	_, exponent := math.Frexp(x)
	digits := precision
	if verb == 'f' {
		digits += max(exponent, -exponent) / 3
	}
	if digits > shortFloatDigits {
		s.Step(longFloatSteps + exponentSteps*max(exponent, -exponent))
	}
	return strconv.FormatFloat(x, verb, precision, 64)
}
