package statemachine

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
)

// EncoderError means that a program's own encoder has failed to write its state, although no write
// to the destination failed. The state and the log are intact, so the node can go on.
//
// It does not wrap the encoder's error, which may concern the program's own files and must not be
// taken for a failure of the node's disk.
type EncoderError struct {
	Cause string
	Stack string // of a panic; "" if the encoder has returned an error
}

func (e *EncoderError) Error() string { return e.Cause }

// EncoderPanic returns the error for the value of an encoder's panic. Call it from the deferred
// function, while the stack still has the frames that panicked.
func EncoderPanic(value any) *EncoderError {
	return &EncoderError{Cause: fmt.Sprint("panic: ", value), Stack: string(debug.Stack())}
}

// ErrAbandoned is the error of a snapshot whose state was released, because the machine is being
// restored or closed.
var ErrAbandoned = errors.New("the snapshot is no longer needed")

// Encode runs a program's encoder. If a write to the destination has failed, Encode returns that
// error, regardless of what the encoder returned. It returns any other error or a panic as an
// *EncoderError.
func Encode(to io.Writer, encoder func(io.Writer) error) (written int64, err error) {
	w := &checkedWriter{to: to}
	defer func() {
		if p := recover(); p != nil {
			err = EncoderPanic(p)
		}
		if w.err != nil {
			err = w.err
		}
		written = w.written
	}()
	err = encoder(w)
	if _, wrapped := err.(*EncoderError); err != nil && !wrapped {
		err = &EncoderError{Cause: err.Error()}
	}
	return 0, err
}

// checkedWriter keeps the first error of a writer, and fails all later writes with it.
type checkedWriter struct {
	to      io.Writer
	written int64
	err     error
}

func (w *checkedWriter) Write(b []byte) (n int, err error) {
	if w.err == nil {
		n, w.err = w.to.Write(b)
		w.written += int64(n)
	}
	return n, w.err
}
