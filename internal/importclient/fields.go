package importclient

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The methods of this file convert the values of a line. On invalid input they return a harmless
// result, and importParser.err keeps the first error.

const maxNumber = 1 << 53

// maxFields bounds the fields of an object. It is well above what any type has.
const maxFields = 32

type jsonField struct {
	name  []byte // in lower case
	value rawJSON
}

type jsonFields []jsonField

// get returns the value of a field, or nil if the field is absent or null.
func (f jsonFields) get(name string) rawJSON {
	for i := range f {
		if string(f[i].name) == name && !f[i].value.is('n') {
			return f[i].value
		}
	}
	return nil
}

func (p *importParser) failf(format string, args ...any) {
	if p.err == nil {
		p.err = lineError(p.part.line, format, args...)
	}
}

// mismatch reports that a value is missing, or is not what it must be.
func (p *importParser) mismatch(name string, v rawJSON, want string) {
	if v == nil {
		p.failf("%s is missing; it must be %s", name, want)
	} else {
		p.failf("%s must be %s, not %.60s", name, want, []byte(v))
	}
}

// object appends the fields of an object to f.
func (p *importParser) object(f jsonFields, name string, v rawJSON) jsonFields {
	if !v.is('{') {
		p.mismatch(name, v, "a JSON object")
		return f
	}
	for quoted, value := range v.members {
		if len(f) == maxFields {
			break
		}
		name := quoted.word()
		if slices.ContainsFunc(name, func(b byte) bool { return 'A' <= b && b <= 'Z' }) {
			name = bytes.ToLower(name)
		}
		if slices.ContainsFunc(f, func(other jsonField) bool { return bytes.Equal(other.name, name) }) {
			p.failf("the field %.60q is given twice", name)
		}
		f = append(f, jsonField{name, value})
	}
	return f
}

// only checks that f has only the fields in known. An unknown field fails the parse, because
// ignoring a misspelled field would silently lose data.
func (p *importParser) only(f jsonFields, of string, known ...string) {
	for i := range f {
		if !slices.Contains(known, string(f[i].name)) && (!f[i].value.is('n') || len(f) == maxFields) {
			p.failf("unknown field %.60q; a %s has %s", f[i].name, of, strings.Join(known, ", "))
		}
	}
}

// array returns v if it is an array, and otherwise nil.
func (p *importParser) array(name string, v rawJSON) rawJSON {
	if !v.is('[') {
		p.mismatch(name, v, "an array")
		return nil
	}
	return v
}

// pairs calls do for the pairs of an array, or for the names and values of an object.
func (p *importParser) pairs(name string, v rawJSON, do func(first, second rawJSON)) {
	if v.is('{') {
		for first, second := range v.members {
			do(first, second)
		}
		return
	}
	for pair := range p.array(name, v).all {
		var s *jsonSequence
		if pair.is('[') {
			s = pair.content()
		}
		first, second, third := s.next(), s.next(), s.next()
		s.close()
		if second == nil || third != nil {
			p.mismatch("each of "+name, pair, `a pair such as ["a","1"]`)
			return
		}
		do(first, second)
	}
}

// plainText returns the bytes of a string that is never in base64.
func (p *importParser) plainText(name string, v rawJSON) []byte {
	if !v.is('"') {
		p.mismatch(name, v, "a string in double quotes")
		return nil
	}
	text, ok := v.unquote()
	if !ok {
		p.failf(`%s has half of a surrogate pair; use "encoding":"base64" for binary data`, name)
	}
	return text
}

// text returns the bytes of a string, in the line's encoding.
func (p *importParser) text(name string, v rawJSON) []byte {
	text := p.plainText(name, v)
	if !p.inBase64 {
		return text
	}
	text, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		p.mismatch(name, v, `padded standard base64, like all strings of a line with "encoding"`)
	}
	return text
}

// value is like text, but fails if the string exceeds the cluster's max_value_bytes.
func (p *importParser) value(name string, v rawJSON) []byte {
	return p.textWithin(p.limits.maxValueBytes, name, v)
}

// hashValue is like value, but allows the extra sixteenth that a value in a hash may have.
func (p *importParser) hashValue(name string, v rawJSON) []byte {
	return p.textWithin(p.limits.maxValueBytes+p.limits.maxValueBytes/16, name, v)
}

func (p *importParser) textWithin(limit uint64, name string, v rawJSON) []byte {
	text := p.text(name, v)
	if uint64(len(text)) > limit {
		p.failf("%s is too large: it has %d bytes, and the setting max_value_bytes allows %d", name,
			len(text), limit)
	}
	return text
}

// number returns an integer within bounds, or 0 if it is absent. It accepts 1e3 and 1000.0.
func (p *importParser) number(name string, v rawJSON, minimum, maximum uint64) uint64 {
	if v == nil || p.err != nil {
		return 0
	}
	n, err := strconv.ParseFloat(string(v), 64)
	if err != nil || n != math.Trunc(n) || n < float64(minimum) || n > float64(maximum) {
		p.mismatch(name, v, fmt.Sprintf("an integer from %d to %d", minimum, maximum))
		return 0
	}
	return uint64(n)
}

// absoluteTime parses an RFC 3339 time, and returns it in Unix ms. It returns 0 if v is absent, or
// if Options.RelativeTimes is set and the line also has a relative time, relativeMs.
func (p *importParser) absoluteTime(name string, v rawJSON, relativeMs uint64) uint64 {
	if v == nil {
		return 0
	}
	t, err := time.Parse(time.RFC3339, strings.Replace(strings.ToUpper(string(v.word())), " ", "T", 1))
	if err != nil {
		p.mismatch(name, v, `an RFC 3339 time with a zone, such as "2030-01-31T09:00:00Z"`)
	}
	if p.limits.relativeTimes && relativeMs > 0 {
		return 0
	}
	return uint64(max(t.UnixMilli(), 1))
}

// choice parses a value that must be absent or one of two keywords, which the parameters no and yes
// give. It reports whether v is the keyword yes.
func (p *importParser) choice(name string, v rawJSON, no, yes string) bool {
	if len(v.word()) > 0 && !v.isWord(no) && !v.isWord(yes) {
		p.mismatch(name, v, no+" or "+yes)
	}
	return v.isWord(yes)
}

// score parses a score, and returns it in the store's encoding: eight bytes that sort in numeric
// order.
func (p *importParser) score(v rawJSON) []byte {
	score, err := strconv.ParseFloat(string(v.word()), 64)
	if err != nil || math.IsNaN(score) {
		p.mismatch("a score", v, `a number, such as "1.5" or "-inf"`)
	}
	if score < 0 {
		return binary.BigEndian.AppendUint64(nil, ^math.Float64bits(score))
	}
	return binary.BigEndian.AppendUint64(nil, math.Float64bits(score)|1<<63)
}

// streamID returns the 16 bytes of an ID, or nil for 0-0.
func (p *importParser) streamID(name string, v rawJSON) []byte {
	first, second, _ := strings.Cut(string(v.word()), "-")
	ms, badMs := strconv.ParseUint(first, 10, 64)
	seq, badSeq := strconv.ParseUint(second, 10, 64)
	if badMs != nil || badSeq != nil {
		p.mismatch(name, v, `an ID such as "1800000000000-0"`)
	}
	if ms|seq == 0 {
		return nil
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, ms), seq)
}

func formatStreamID(id []byte) []byte {
	return fmt.Appendf(nil, "%d-%d", binary.BigEndian.Uint64(id), binary.BigEndian.Uint64(id[8:]))
}
