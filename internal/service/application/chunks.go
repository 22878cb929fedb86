package application

import "io"

// chunkBytes is the capacity of each chunk in a chunkBuffer.
const chunkBytes = 64 << 10

// chunkBuffer holds a saved state in memory. A bytes.Buffer needs up to three times the size of its
// content while it grows, and keeps all its memory until the end. A chunkBuffer needs only the size
// of its content, and releases each chunk when it has been read.
type chunkBuffer struct{ chunks [][]byte }

func (c *chunkBuffer) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		if n := len(c.chunks); n == 0 || len(c.chunks[n-1]) == cap(c.chunks[n-1]) {
			c.chunks = append(c.chunks, make([]byte, 0, chunkBytes))
		}
		last := &c.chunks[len(c.chunks)-1]
		n := min(len(rest), cap(*last)-len(*last))
		*last, rest = append(*last, rest[:n]...), rest[n:]
	}
	return len(b), nil
}

func (c *chunkBuffer) Read(b []byte) (int, error) {
	if len(c.chunks) == 0 {
		return 0, io.EOF
	}
	n := copy(b, c.chunks[0])
	c.discard(n)
	return n, nil
}

func (c *chunkBuffer) WriteTo(w io.Writer) (written int64, err error) {
	for len(c.chunks) > 0 && err == nil {
		var n int
		n, err = w.Write(c.chunks[0])
		c.discard(n)
		written += int64(n)
	}
	return written, err
}

// discard drops n bytes of the first chunk.
func (c *chunkBuffer) discard(n int) {
	if c.chunks[0] = c.chunks[0][n:]; len(c.chunks[0]) == 0 {
		c.chunks[0], c.chunks = nil, c.chunks[1:]
	}
}
