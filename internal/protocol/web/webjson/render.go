package webjson

import "sync"

// JSON escaping can make a value six times as large, so a large response is never built in full. It
// is rendered into one buffer, which is sent and reused whenever it fills up. Each full buffer is
// called a piece.

// PieceBytes is the size at which the buffered part of a response body is sent to the client.
const PieceBytes = 32 << 10

// stepBytes is how many bytes of a value are encoded between two calls of Flush. It is a multiple
// of 3, so that base64 adds no padding in the middle of a value.
const stepBytes = 3 << 10

// Renderer appends a response body to dst. It calls out.Flush regularly, so that the buffer stays
// small. It may be called twice, and must produce the same bytes each time.
type Renderer func(dst []byte, out *Pieces) []byte

// Literal returns a Renderer that produces the concatenation of parts.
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

// Pieces receives a Renderer's output, one full buffer at a time. The zero value only counts the
// bytes, and discards them.
type Pieces struct {
	write  func(piece []byte) bool
	bytes  int  // total size of the buffers flushed so far
	failed bool // write has returned false
}

// Flush passes dst on as a piece if it holds at least PieceBytes, and then returns it emptied. It
// returns a shorter dst unchanged.
func (p *Pieces) Flush(dst []byte) []byte {
	if len(dst) < PieceBytes {
		return dst
	}
	p.bytes += len(dst)
	p.failed = p.failed || p.write != nil && !p.write(dst)
	return dst[:0]
}

// buffer has space for PieceBytes of output, plus the escaped form of stepBytes more input. So it
// never has to grow between two calls of Flush.
type buffer struct {
	bytes [PieceBytes + 7*stepBytes]byte
	out   Pieces // kept here so that Measure need not allocate it
}

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// Stream renders the body, and calls write for each chunk of about PieceBytes. It reports whether
// all calls returned true. write must not retain the slice, which is reused.
func (body Renderer) Stream(write func(piece []byte) bool) bool {
	b := buffers.Get().(*buffer)
	defer buffers.Put(b)
	out := Pieces{write: write}
	rest := body(b.bytes[:0], &out)
	return !out.failed && write(rest)
}

// Measure renders the body to compute its length. If the body is smaller than PieceBytes, Measure
// also calls send with the complete body and returns sent = true, so that the caller need not
// render it again. send must not retain the slice, which is reused.
func (body Renderer) Measure(send func([]byte)) (length int, sent bool) {
	b := buffers.Get().(*buffer)
	defer buffers.Put(b)
	out := &b.out
	*out = Pieces{}
	rest := body(b.bytes[:0], out)
	if out.bytes == 0 {
		send(rest)
	}
	return out.bytes + len(rest), out.bytes == 0
}
