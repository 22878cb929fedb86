package export

import (
	"encoding/base64"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxEscapedBytes bounds the size of a line's strings after JSON escaping. A line that could exceed
// it uses base64 instead, in which the largest value takes 32 MiB. So a line stays below 40 MiB.
const maxEscapedBytes = 36 << 20

// needsBase64 reports whether one of the strings is not valid UTF-8, or whether all together could
// exceed maxEscapedBytes once they are escaped.
func needsBase64(all ...string) bool {
	const longestEscape = len(`\u0000`)
	size := 0
	for _, s := range all {
		if size += len(s); !utf8.ValidString(s) {
			return true
		}
	}
	if size*longestEscape <= maxEscapedBytes {
		return false
	}
	for _, s := range all {
		for _, r := range s {
			if needsEscape(r) {
				size += longestEscape - 1
			}
		}
	}
	return size > maxEscapedBytes
}

// needsEscape reports whether JSON forbids a character, or a terminal or an editor might act on it.
func needsEscape(r rune) bool {
	if r < utf8.RuneSelf {
		return r < ' ' || r == '"' || r == '\\' || r == 0x7f
	}
	return unicode.IsControl(r) || r == '\u2028' || r == '\u2029' ||
		unicode.Is(unicode.Bidi_Control, r)
}

// writeString writes s as a JSON string, in base64 if the current line uses it.
func (w *lineWriter) writeString(s string) {
	w.out.WriteByte('"')
	if w.inBase64 {
		w.writeBase64(s)
	} else {
		w.writeEscaped(s)
	}
	w.out.WriteByte('"')
}

func (w *lineWriter) writeBase64(s string) {
	var piece [3 * 128]byte // base64 adds no padding to a piece whose length is a multiple of 3
	for s != "" {
		n := copy(piece[:], s)
		w.out.Write(base64.StdEncoding.AppendEncode(w.out.AvailableBuffer(), piece[:n]))
		s = s[n:]
	}
}

func (w *lineWriter) writeEscaped(s string) {
	const hex = "0123456789abcdef"
	written := 0
	for i, r := range s {
		if !needsEscape(r) {
			continue
		}
		w.out.WriteString(s[written:i])
		written = i + utf8.RuneLen(r)
		escape := append(w.out.AvailableBuffer(), '\\')
		if short := strings.IndexRune("\"\\\n\r\t", r); short >= 0 {
			w.out.Write(append(escape, `"\nrt`[short]))
		} else {
			w.out.Write(append(escape, 'u', hex[r>>12], hex[r>>8&15], hex[r>>4&15], hex[r&15]))
		}
	}
	w.out.WriteString(s[written:])
}
