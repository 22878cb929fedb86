// Package charset turns the bytes of a user's file or stream into text.
//
// The input is UTF-8, unless a byte-order mark declares it as UTF-16, which Windows tools write. A
// leading mark is removed. Damaged text is never repaired: invalid UTF-8 passes unchanged, and
// invalid UTF-16 becomes invalid UTF-8. So a caller refuses both with utf8.Valid, and can name the
// line.
package charset

import (
	"bytes"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ToUTF8 returns raw as UTF-8. Its error is an UnsupportedError.
func ToUTF8(raw []byte) ([]byte, error) {
	text, _, err := transform.Bytes(newDecoder(), raw)
	return text, err
}

// NewReader is like ToUTF8 for a stream. The reader also returns the errors of r.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, newDecoder()) }

// UnsupportedError names the encoding of an input that is in UTF-32, or in UTF-16 without a
// byte-order mark.
type UnsupportedError string

// Error returns the cause and the fix.
func (e UnsupportedError) Error() string {
	return "unsupported encoding " + string(e) + ": save it as UTF-8"
}

// encodings lists how ASCII text starts in UTF-32 and UTF-16, longest prefix first. A "?" matches
// any ASCII character but NUL.
var encodings = []struct{ name, prefix string }{
	{"UTF-32LE", "\xff\xfe\x00\x00"}, {"UTF-32BE", "\x00\x00\xfe\xff"}, {"UTF-16LE", "\xff\xfe"},
	{"UTF-16BE", "\xfe\xff"}, {"UTF-32LE", "?\x00\x00\x00"}, {"UTF-32BE", "\x00\x00\x00?"},
	{"UTF-16LE", "?\x00"}, {"UTF-16BE", "\x00?"},
}

// maxPrefixBytes is the length of the longest prefix in encodings.
const maxPrefixBytes = 4

// EncodingOf names the encoding of text in UTF-16 or UTF-32 that starts with a byte-order mark or
// an ASCII character. It returns "" if the text may be UTF-8. Without a mark the name is a guess,
// which may explain a refusal, but must not select a decoder.
func EncodingOf(text []byte) string {
	for _, e := range encodings {
		if len(text) < len(e.prefix) {
			continue
		}
		ok := true
		for i := range len(e.prefix) {
			c := e.prefix[i]
			ok = ok && (text[i] == c || c == '?' && text[i] != 0 && text[i] < utf8.RuneSelf)
		}
		if ok {
			return e.name
		}
	}
	return ""
}

// decoder adds the package's two guarantees to unicode.BOMOverride: it refuses an unsupported
// encoding, and it does not hide damaged UTF-16 behind U+FFFD.
type decoder struct {
	transform.Transformer
	hasBegun    bool
	replacement []byte // U+FFFD in the input's encoding if that is UTF-16, and otherwise nil
}

func newDecoder() *decoder { return &decoder{Transformer: unicode.BOMOverride(transform.Nop)} }

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	units := src
	if !d.hasBegun {
		if len(src) < maxPrefixBytes && !atEOF {
			return 0, 0, transform.ErrShortSrc
		}
		if units, err = d.begin(src); err != nil {
			return 0, 0, err
		}
	}
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	if d.replacement != nil {
		d.exposeDamage(dst[:nDst], units)
	}
	return nDst, nSrc, err
}

// begin checks the encoding at the start of the input. It returns src without a mark of UTF-16.
func (d *decoder) begin(src []byte) ([]byte, error) {
	d.hasBegun = true
	switch encoding := EncodingOf(src); {
	case encoding == "":
		return src, nil
	case encoding == "UTF-16LE" && src[0] == 0xff:
		d.replacement = []byte{0xfd, 0xff}
	case encoding == "UTF-16BE" && src[0] == 0xfe:
		d.replacement = []byte{0xff, 0xfd}
	case encoding == "UTF-16LE", encoding == "UTF-16BE":
		return nil, UnsupportedError(encoding + " without a byte-order mark")
	default:
		return nil, UnsupportedError(encoding)
	}
	return src[2:], nil
}

// exposeDamage overwrites with invalid bytes each U+FFFD in text that is not in units, the UTF-16
// from which text was decoded. Only the first damage is certain to be exposed, which is enough to
// make the text invalid: the decoder may have replaced two units by one U+FFFD.
func (d *decoder) exposeDamage(text, units []byte) {
	for i, r := range string(text) {
		if r == utf8.RuneError && !bytes.HasPrefix(units, d.replacement) {
			copy(text[i:], "\xff\xff\xff")
		}
		units = units[min(2*utf16.RuneLen(r), len(units)):]
	}
}
