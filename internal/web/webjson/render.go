package webjson

import "sync"

// JSON needs up to six bytes for each byte of a value, so a large reply is never built in full. It
// is rendered into one buffer, which is sent and reused whenever it fills up.

// PieceBytes is the size at which a buffer is sent.
const PieceBytes = 32 << 10

// stepBytes is how much of a value is encoded at a time. Base64 needs a multiple of 3.
const stepBytes = 3 << 10

// Renderer appends a body to dst, and calls out.Flush between its parts. It may be called twice,
// and must then append the same bytes.
type Renderer func(dst []byte, out *Pieces) []byte

// Literal returns a renderer of fixed bytes.
func Literal(parts ...[]byte) Renderer {
	return func(dst []byte, out *Pieces) []byte {
		for _, part := range parts {
			for len(part) > 0 && !out.failed {
				n := min(len(part), PieceBytes/2)
				dst, part = out.Flush(append(dst, part[:n]...)), part[n:]
			}
		}
		return dst
	}
}

// Pieces receives the full buffers of a Renderer. The zero value counts and discards them.
type Pieces struct {
	write  func(piece []byte) bool
	bytes  int  // in all pieces so far
	failed bool // write has returned false
}

// Flush passes dst on if it is full, and returns the buffer to continue with.
func (p *Pieces) Flush(dst []byte) []byte {
	if len(dst) < PieceBytes {
		return dst
	}
	p.bytes += len(dst)
	p.failed = p.failed || p.write != nil && !p.write(dst)
	return dst[:0]
}

// buffer holds a piece and one more step of a value.
type buffer [PieceBytes + 7*stepBytes]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// Stream passes the body to write in pieces, and reports whether write accepted all of them. write
// must not keep a piece.
func (body Renderer) Stream(write func(piece []byte) bool) bool {
	b := buffers.Get().(*buffer)
	defer buffers.Put(b)
	out := Pieces{write: write}
	rest := body(b[:0], &out)
	return !out.failed && write(rest)
}

// Measure renders the body and returns its length. If the body fits into one piece, Measure also
// passes it to whole, which must not keep it, and reports true.
func (body Renderer) Measure(whole func([]byte)) (length int, small bool) {
	b := buffers.Get().(*buffer)
	defer buffers.Put(b)
	var out Pieces
	rest := body(b[:0], &out)
	if out.bytes == 0 {
		whole(rest)
	}
	return out.bytes + len(rest), out.bytes == 0
}
