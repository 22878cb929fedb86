package application

import (
	"io"
	"sync"
)

// relay is a buffered pipe. The function that the program passed to Entry.Freeze writes to it, and
// WriteTo copies the bytes to a destination. Only the goroutine of WriteTo calls the destination,
// so the function's writes can be made to fail even while the destination blocks.
//
// It uses no channel, because a channel that was made in a testing/synctest bubble cannot be used
// outside it, and the cleanup that Views.freeze registers runs outside.
type relay struct {
	mu      sync.Mutex
	changed sync.Cond
	buffer  []byte // at most chunkBytes
	failure error  // if not nil, all further writes fail with it
	ended   bool   // the function of Entry.Freeze has returned, or was given up on
	result  error  // the error that the function of Entry.Freeze returned
}

func newRelay() *relay {
	r := &relay{}
	r.changed.L = &r.mu
	return r
}

func (r *relay) Write(b []byte) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.failure == nil && n < len(b) {
		if len(r.buffer) == chunkBytes {
			r.changed.Wait()
			continue
		}
		part := min(len(b)-n, chunkBytes-len(r.buffer))
		r.buffer = append(r.buffer, b[n:n+part]...)
		n += part
		r.changed.Broadcast()
	}
	return n, r.failure
}

// fail makes the blocked write and all later ones fail.
func (r *relay) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure == nil {
		r.failure = err
	}
	r.changed.Broadcast()
}

// end records the result of the function of Entry.Freeze. Only the first call counts.
func (r *relay) end(result error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended {
		r.ended = true
		r.result = result
	}
	r.changed.Broadcast()
}

// wait returns once end was called.
func (r *relay) wait() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.ended {
		r.changed.Wait()
	}
}

// WriteTo copies the bytes that the function of Entry.Freeze writes, until that function has
// returned, and returns the function's error. If the destination fails, WriteTo returns that error
// at once, and the function's writes fail too.
func (r *relay) WriteTo(to io.Writer) (written int64, err error) {
	var chunk []byte
	for {
		chunk, err = r.take(chunk[:0])
		if len(chunk) == 0 {
			return written, err
		}
		n, err := to.Write(chunk)
		written += int64(n)
		if err != nil {
			r.fail(err)
			return written, err
		}
	}
}

// take waits until the buffer has bytes, and returns the buffer. The argument, an empty slice,
// becomes the new buffer. Once the function of Entry.Freeze has failed, or has ended and left no
// bytes, take returns no bytes and the function's result.
func (r *relay) take(empty []byte) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.buffer) == 0 && !r.ended {
		r.changed.Wait()
	}
	if r.result != nil {
		return nil, r.result
	}
	r.buffer, empty = empty, r.buffer
	r.changed.Broadcast()
	return empty, nil
}
