package application

import (
	"io"
	"sync"
)

// relay is a pipe with a buffer, from the function of Entry.Freeze to a destination. Only the
// reading goroutine calls the destination, so the function's writes can fail while that blocks.
//
// It uses no channel, because a cleanup may release it from outside a testing/synctest bubble.
type relay struct {
	mu      sync.Mutex
	changed sync.Cond
	buffer  []byte // at most chunkBytes
	failure error  // of all further writes
	ended   bool   // the function has returned, or is no longer waited for
	result  error  // of the function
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

// end records the function's result. Only the first call counts.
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

// WriteTo copies the function's bytes until it has returned, and returns its result. An error of
// the destination fails the function's writes, and is returned at once.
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

// take waits for bytes, and exchanges the buffer for an empty one. At the end it returns no bytes,
// and the function's result.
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
