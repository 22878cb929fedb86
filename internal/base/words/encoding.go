package words

import (
	"bytes"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

// encodings lists how ASCII text starts in UTF-32 and UTF-16, longest prefix first. A "?" matches
// any ASCII character but NUL.
var encodings = []struct{ name, prefix string }{
	{"UTF-32LE", "\xff\xfe\x00\x00"}, {"UTF-32BE", "\x00\x00\xfe\xff"}, {"UTF-16LE", "\xff\xfe"},
	{"UTF-16BE", "\xfe\xff"}, {"UTF-32LE", "?\x00\x00\x00"}, {"UTF-32BE", "\x00\x00\x00?"},
	{"UTF-16LE", "?\x00"}, {"UTF-16BE", "\x00?"},
}

// EncodingOf detects UTF-16 and UTF-32 in text that starts with a byte order mark or an ASCII
// character. It returns the name of the encoding, or "" if the text may be UTF-8.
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

// ToUTF8 converts UTF-16 to UTF-8, and removes a byte-order mark. It rejects UTF-32.
func ToUTF8(raw []byte) ([]byte, error) {
	switch encoding := EncodingOf(raw); encoding {
	case "":
	case "UTF-16LE", "UTF-16BE":
		units := make([]uint16, len(raw)/2)
		for i := range units {
			low, high := raw[2*i], raw[2*i+1]
			if encoding == "UTF-16BE" {
				low, high = high, low
			}
			units[i] = uint16(low) | uint16(high)<<8
		}
		raw = []byte(string(utf16.Decode(units)))
	default:
		return nil, fmt.Errorf("unsupported encoding %s: save it as UTF-8", encoding)
	}
	return bytes.TrimPrefix(raw, []byte("\ufeff")), nil
}
