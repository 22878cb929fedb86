package library

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/store/lua"
)

// token is the kind of a JSON token, spelled as in error messages. For an invalid token, it is a
// description of the defect.
type token string

const (
	objectBegin  token = "T_OBJ_BEGIN"
	objectEnd    token = "T_OBJ_END"
	arrayBegin   token = "T_ARR_BEGIN"
	arrayEnd     token = "T_ARR_END"
	colon        token = "T_COLON"
	comma        token = "T_COMMA"
	inputEnd     token = "T_END"
	stringToken  token = "T_STRING"
	numberToken  token = "T_NUMBER"
	booleanToken token = "T_BOOLEAN"
	nullToken    token = "T_NULL"
)

var punctuation = [256]token{'{': objectBegin, '}': objectEnd, '[': arrayBegin, ']': arrayEnd,
	':': colon, ',': comma, 0: inputEnd}

var (
	jsonSpace = byteRange('\t', '\n').union(classes['\r']).union(classes[' '])
	unescaped = classes['"'].union(classes['\\']).union(classes[0]).complement()
	nanTag    = classes['w'].union(classes['_'])
)

type jsonDecoder struct {
	*jsonOptions
	s    *lua.State
	text string

	token      token
	start, end int       // the offsets of the token
	scalar     lua.Value // the token's value, or nil if it is not a scalar
}

func jsonDecode(s *lua.State, o *jsonOptions) {
	checkOneArgument(s)
	d := jsonDecoder{jsonOptions: o, s: s, text: s.CheckString(1)}
	examine(s, len(d.text))
	if len(d.text) >= 2 && (d.text[0] == 0 || d.text[1] == 0) {
		s.Errorf("JSON parser does not support UTF-16 or UTF-32")
	}
	d.next()
	v := d.value(1)
	if d.token != inputEnd {
		d.fail("the end")
	}
	s.Push(v)
}

func (d *jsonDecoder) fail(expected string) {
	d.s.Errorf("Expected %s but found %s at character %d", expected, d.token, d.start+1)
}

// consume moves past a token that must have the given kind, and returns its value.
func (d *jsonDecoder) consume(kind token, expected string) lua.Value {
	if d.token != kind {
		d.fail(expected)
	}
	v := d.scalar
	d.next()
	return v
}

func (d *jsonDecoder) value(depth int) lua.Value {
	v := d.scalar
	switch {
	case !v.IsNil():
	case d.token == arrayBegin:
		t := d.open(depth)
		for first := true; d.token != arrayEnd; first = false {
			if !first {
				d.consume(comma, "comma or array end")
			}
			d.s.Append(t, d.value(depth+1))
		}
		v = t.Value()
	case d.token == objectBegin:
		t := d.open(depth)
		for first := true; d.token != objectEnd; first = false {
			if !first {
				d.consume(comma, "comma or object end")
			}
			key := d.consume(stringToken, "object key string")
			d.consume(colon, "colon")
			d.s.Set(t, key, d.value(depth+1))
		}
		v = t.Value()
	default:
		d.fail("value")
	}
	d.next()
	return v
}

// open moves into an array or an object, and returns its table.
func (d *jsonDecoder) open(depth int) *lua.Table {
	d.s.Step(nestingSteps)
	if depth > min(d.decodeDepth, maxNesting) {
		d.s.Errorf("Found too many nested data structures (%d) at character %d", depth, d.end)
	}
	d.next()
	return d.s.NewTable(0, 0)
}

// next reads a token.
func (d *jsonDecoder) next() {
	d.s.Step(itemSteps)
	d.start = d.end + jsonSpace.span(d.text[d.end:])
	rest := d.text[d.start:]
	switch c := byteAt(rest, 0); {
	case punctuation[c] != "":
		d.emit(punctuation[c], 1, lua.Nil)
	case c == '"':
		d.readString()
	case strings.HasPrefix(rest, "true"):
		d.emit(booleanToken, len("true"), lua.True)
	case strings.HasPrefix(rest, "false"):
		d.emit(booleanToken, len("false"), lua.False)
	case strings.HasPrefix(rest, "null"):
		d.emit(nullToken, len("null"), lua.Null)
	case c == '-' || isDigit(c),
		d.decodeInvalid == on && (c == '+' || startsWith(rest, "inf") || startsWith(rest, "nan")):
		d.readNumber(rest)
	default:
		d.reject("invalid token", d.start)
	}
}

func (d *jsonDecoder) emit(kind token, length int, v lua.Value) {
	d.token, d.end, d.scalar = kind, d.start+length, v
}

func (d *jsonDecoder) reject(defect token, at int) {
	d.token, d.start, d.scalar = defect, at, lua.Nil
}

func (d *jsonDecoder) readString() {
	from := d.start + 1
	at := from + unescaped.span(d.text[from:])
	if byteAt(d.text, at) == '"' {
		d.emit(stringToken, at+1-d.start, substring(d.s, d.text[from:at]))
		return
	}
	for out := newBuffer(d.s); ; at = from + unescaped.span(d.text[from:]) {
		out.write(d.text[from:at])
		switch byteAt(d.text, at) {
		case '"':
			d.emit(stringToken, at+1-d.start, out.value())
			return
		case 0:
			d.reject("unexpected end of string", at)
			return
		}
		r, length, defect := readEscape(d.text[at:])
		if defect != "" {
			d.reject(defect, at)
			return
		}
		d.s.Step(length / 2)
		utf8.EncodeRune(out.extend(utf8.RuneLen(r)), r)
		from = at + length
	}
}

// readEscape reads the escape at the start of text. A surrogate pair is one escape.
func readEscape(text string) (r rune, length int, defect token) {
	letter := byteAt(text, 1)
	if i := strings.IndexByte(escapeLetters, letter); i >= 0 {
		return rune(escapedBytes[i]), 2, ""
	}
	if letter != 'u' {
		return 0, 0, "invalid escape code"
	}
	switch r = codeUnit(text); {
	case utf8.ValidRune(r):
		return r, 6, ""
	case utf16.IsSurrogate(r):
		if r = utf16.DecodeRune(r, codeUnit(text[6:])); r != utf8.RuneError {
			return r, 12, ""
		}
	}
	return 0, 0, "invalid unicode escape code"
}

// codeUnit returns the value of the \uXXXX at the start of text, or -1.
func codeUnit(text string) rune {
	if len(text) >= 6 && text[:2] == `\u` {
		if n, err := strconv.ParseUint(text[2:6], 16, 16); err == nil {
			return rune(n)
		}
	}
	return -1
}

// readNumber reads the longest prefix of text that C's strtod accepts.
func (d *jsonDecoder) readNumber(text string) {
	sign := signLength(text)
	length, standard := numeralLength(text[sign:])
	if length == 0 || !standard && d.decodeInvalid == off {
		d.reject("invalid number", d.start)
		return
	}
	x := math.NaN()
	if !startsWith(text[sign:], "nan") {
		x, _ = d.s.ToNumber(d.s.String(text[:sign+length]))
	}
	d.emit(numberToken, sign+length, lua.Number(x))
}

// numeralLength returns the length of the unsigned number at the start of text. standard is false
// for infinity, NaN, hexadecimal numbers and leading zeros, which JSON does not allow.
func numeralLength(text string) (length int, standard bool) {
	switch {
	case startsWith(text, "infinity"):
		return len("infinity"), false
	case startsWith(text, "nan("):
		if end := 4 + nanTag.span(text[4:]); byteAt(text, end) == ')' {
			return end + 1, false
		}
		fallthrough
	case startsWith(text, "inf"), startsWith(text, "nan"):
		return 3, false
	case startsWith(text, "0x"):
		if n := floatLength(text[2:], &classes['x'], "p"); n > 0 {
			return 2 + n, false
		}
		return 1, false
	}
	return floatLength(text, &classes['d'], "e"), byteAt(text, 0) != '0' || !isDigit(byteAt(text, 1))
}

// floatLength returns the length of the number at the start of text: digits, with an optional point
// and exponent. exponent is the letter that introduces the exponent.
func floatLength(text string, digits *byteSet, exponent string) int {
	n := digits.span(text)
	if byteAt(text, n) == '.' && (n > 0 || digits.has(byteAt(text, 1))) {
		n += 1 + digits.span(text[n+1:])
	}
	if n > 0 && startsWith(text[n:], exponent) {
		start := n + 1 + signLength(text[n+1:])
		if length := classes['d'].span(text[start:]); length > 0 {
			return start + length
		}
	}
	return n
}

func signLength(text string) int {
	if c := byteAt(text, 0); c == '-' || c == '+' {
		return 1
	}
	return 0
}

// startsWith reports whether text starts with prefix, ignoring the case of text. prefix must be in
// lower case.
func startsWith(text, prefix string) bool {
	for i := range len(prefix) {
		if c := byteAt(text, i); c != prefix[i] && (c < 'A' || c|0x20 != prefix[i]) {
			return false
		}
	}
	return true
}
