package statemachine

import "io"

// Machine is the user's state machine. Equal calls in equal order leave equal states and give
// equal replies, on every replica, for ever: no clock, no randomness but Context's, no map order.
type Machine interface {
	// Apply executes a command. cmd is immutable and valid for the call. A user's mistake is a
	// reply, not an error. A panic stops the node and names the entry. ctx is valid for the call.
	// The reply is copied before the next call, so it may lie in a buffer that is used again.
	Apply(ctx *Context, cmd []byte) []byte
	// Query answers without changing anything, between Applies. Its reply is copied too.
	Query(ctx *Context, q []byte) []byte
	// Snapshot freezes a view, in time that does not grow with the state. It is written while
	// Apply goes on, from another goroutine.
	Snapshot() io.WriterTo
	// Restore replaces the whole state by what a snapshot wrote. It reads r to its end, which
	// checks the rest of the stream, and should replace nothing before; after an error, the state
	// is one that is never used.
	Restore(r io.Reader) error
	// Traits returns the machine's optional features. They must be the same at every call, and stay
	// valid after Restore. A machine that embeds another and overrides one of its traits needs a
	// Traits of its own, because the embedded one returns the embedded functions.
	Traits() Traits
}
