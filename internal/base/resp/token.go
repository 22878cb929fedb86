package resp

import "bytes"

// Token is a simple reply, or the head of an aggregate.
type Token struct {
	Kind   byte   // its first byte
	Number int64  // an integer, a length or a count; -1 for a null of RESP2
	Text   []byte // the content of a string, or else the rest of the line
}

// Cut returns the first token of what a Writer has encoded, and the bytes after it.
func Cut(encoded []byte) (t Token, rest []byte) {
	end := 1
	switch t.Kind = encoded[0]; t.Kind {
	case ':', '*', '%', '~', '$', '=':
		n, sign := int64(0), int64(1)
		if encoded[end] == '-' {
			sign, end = -1, end+1
		}
		for ; encoded[end] != '\r'; end++ {
			n = 10*n + int64(encoded[end]-'0')
		}
		t.Number = sign * n
	default:
		end = bytes.IndexByte(encoded, '\r')
	}
	t.Text, rest = encoded[1:end], encoded[end+2:]
	if (t.Kind == '$' || t.Kind == '=') && t.Number >= 0 {
		t.Text, rest = rest[:t.Number], rest[t.Number+2:]
	}
	return t, rest
}

// Convert adds replies that another Writer has encoded in RESP3.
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
