package statemachine

import "io"

// Machine is a deterministic state machine. The same calls in the same order must give the same
// states and outcomes on every replica and in every release. So a machine takes time and random
// numbers only from its Context, and never depends on the iteration order of a map.
type Machine interface {
	// Apply executes a command. It must not change ctx or command, which are valid only during the
	// call. It reports a client's mistake in the reply. A panic stops the node, with a message that
	// identifies the entry.
	Apply(ctx *Context, command []byte) Outcome
	// Query answers a read without changing the state. It never runs concurrently with Apply.
	Query(ctx *Context, query []byte) Outcome
	// Snapshot freezes the state, in time that does not grow with its size. Another goroutine writes
	// the result while Apply goes on.
	Snapshot() io.WriterTo
	// Restore replaces the whole state with a snapshot. It should first read r to its end, which
	// verifies the rest of the stream. After an error, the machine's state is not used again.
	Restore(r io.Reader) error
	// Traits returns the machine's optional features. They must be the same at every call, and stay
	// valid after Restore. If a machine embeds another machine and overrides one of its methods, it
	// must also override Traits. Otherwise the traits would still call the embedded machine's method.
	Traits() Traits
}
