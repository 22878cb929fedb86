package resp

import "bytes"

// Token is one element of an encoded reply: a scalar such as a string or an integer, or the header
// of an array, map or set.
type Token struct {
	Kind   byte   // the token's first byte, which gives its RESP type
	Number int64  // an integer, a length or a count; -1 for a null of RESP2
	Text   []byte // the content of a string, or else the rest of the line
}

// Cut returns the first token of encoded, which must be the output of a Writer, and the bytes after
// that token.
func Cut(encoded []byte) (t Token, rest []byte) {
	var end int
	switch t.Kind = encoded[0]; t.Kind {
	case ':', '*', '%', '~', '$', '=':
		t.Number, end = numberAt(encoded, 1)
	default:
		end = bytes.IndexByte(encoded, '\r')
	}
	t.Text, rest = encoded[1:end], encoded[end+2:]
	if (t.Kind == '$' || t.Kind == '=') && t.Number >= 0 {
		t.Text, rest = rest[:t.Number], rest[t.Number+2:]
	}
	return t, rest
}

// numberAt returns the number that a Writer has encoded at an offset, and the offset of its CRLF.
func numberAt(encoded []byte, at int) (n int64, end int) {
	sign := int64(1)
	if encoded[at] == '-' {
		sign, at = -1, at+1
	}
	for ; encoded[at] != '\r'; at++ {
		n = 10*n + int64(encoded[at]-'0')
	}
	return sign * n, at
}

// Convert adds replies that another Writer has encoded in RESP3. If w uses RESP2, it converts them.
func (w *Writer) Convert(encoded []byte) {
	if w.RESP3 {
		w.Raw(encoded)
		return
	}
	for len(encoded) > 0 {
		t, rest := Cut(encoded)
		switch t.Kind {
		case '_':
			w.Null()
		case '#':
			w.Boolean(t.Text[0] == 't')
		case ',', '(':
			w.Bulk(t.Text)
		case '=':
			w.Bulk(t.Text[len("txt:"):])
		case '%':
			w.Map(int(t.Number))
		case '~':
			w.Set(int(t.Number))
		default:
			w.Raw(encoded[:len(encoded)-len(rest)])
		}
		encoded = rest
	}
}
