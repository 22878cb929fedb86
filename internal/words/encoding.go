package words

import "unicode/utf8"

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
