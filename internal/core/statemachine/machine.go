package statemachine

import (
	"io"

	"github.com/drystone-store/drystone/internal/base/warning"
)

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
}

// Hasher is an optional part of a Machine: an incremental hash of the whole state.
type Hasher interface{ Hash() uint64 }

// Warner is an optional part of a Machine that reports the warnings about its state.
type Warner interface{ Warnings() []warning.Warning }

// Diverger is an optional part of a Machine that compares its replicas. Diverged reports whether no
// majority has the same state.
type Diverger interface{ Diverged() bool }

// Versioned is an optional part of a Machine whose later versions add commands. A node that does
// not understand a command stops applying, before the entry that holds it, and needs an upgrade;
// without Versioned its replies would differ from those of nodes that do.
// It must depend on the command alone: it is asked from other goroutines, too.
type Versioned interface{ Understands(cmd []byte) bool }

// Foreseer is an optional part of a Machine with commands that count before their turn comes. Each
// command in the log of this node that begins with Foresees is shown to Foresee before the entries
// before it are applied, as far as they are there at a start, or come together. It may never be
// committed.
type Foreseer interface {
	Foresees() (begins string)
	Foresee(cmd []byte)
}

// Waiter is an optional part of a Machine with commands or queries that may block, as a pop waits
// for an item. Nothing waits in the log: a request with Request.Try is refused if it is not ready,
// and waits at its node (api.Wait). It is woken by a Context.Offer under one of its names or, if it
// has no names, after any entry.
type Waiter interface {
	// MustWait reports whether a command or query would block now. It must not change the state.
	MustWait(cmd []byte) bool
}

// Timed is an optional part of a Machine in which things fall due, as a lease does. They do so by
// log time alone. Every entry begins with what is due by then, and when no request comes, the
// leader appends an entry for it. All of this begins with cluster version 3.
type Timed interface {
	// Due is the log time at which something is due next, in ms; 0: nothing ever is. It is asked
	// after each entry.
	Due() uint64
	// Expire does all that is due by Context.LogTime: afterwards Due is later than that, or 0. From
	// cluster version 4 on, a Metered machine may leave some of it to the next entries.
	Expire(ctx *Context)
}

// Metered is an optional part of a Machine whose small commands can be expensive, or have very long
// replies. Its Apply sets Context.Cost, and changes nothing if that exceeds Context.Allowance. Its
// long replies are stored without copies.
type Metered interface {
	// Withheld returns the reply that a caller gets in place of one that is longer than
	// MaxDeliveredBytes. It says that the command was executed.
	Withheld() []byte
}

// Dated marks a Timed machine in which things may fall due by Context.Now. That leaps ahead of log
// time after all nodes were down. So while anything will be due, Expire also runs when the calendar
// is corrected, and a leader appends an entry to correct it.
type Dated interface{ Dated() }

// Sized is an optional part of a Machine that counts the bytes of its data, in constant time and
// equally on every replica. The setting MaxDataBytes is then enforced in the log: from cluster
// version api.JudgedSince on by Apply, which sets Context.OverQuota.
type Sized interface {
	Bytes() uint64
	// ExemptByKind reports whether a command is accepted at the quota before that version.
	ExemptByKind(cmd []byte) bool
}

// Measured is an optional part of a Machine that is not Sized. Its node measures the data from time
// to time, and the setting MaxDataBytes is enforced only before the log.
type Measured interface {
	// Measure freezes the data as Snapshot does. It returns a function that counts its bytes on
	// another goroutine, and gives up once canceled returns an error.
	Measure() func(canceled func() error) uint64
}

// Freeing is an optional part of a Machine with commands that add no data. Only they are accepted
// while a disk or a heap is full. It must depend on the command alone: it is called from other
// goroutines.
type Freeing interface{ Frees(cmd []byte) bool }

// Frugal is an optional part of a Machine that can do without some memory while its node's heap is
// tight. That must not change what an entry does.
type Frugal interface{ SetHeapTight(tight bool) }

// Confined is an optional part of a Machine whose Apply must be called on a goroutine of the
// machine's own. The State passes it all commands of an entry at once.
type Confined interface {
	// Run calls work on that goroutine, and returns when work has. It panics if work does.
	Run(work func())
}

// Discarder is an optional part of a Machine that can drop its data. Restore is called next.
type Discarder interface{ Discard() }

// Compared marks a Hasher whose replicas the nodes compare, by EntryDone.Hash.
type Compared interface{ Compared() }

// Bilingual marks a Machine whose commands may have DialectBit in their first byte, which selects
// the rules of a second protocol. Deduplication ignores that bit, so a write that was made over one
// protocol can be retried over the other.
type Bilingual interface{ Bilingual() }

// Guarded is an optional part of a Machine whose commands may have a guard: a condition that the
// caller reads anew for each attempt, such as the ops of Redis's WATCH. From cluster version
// GuardsSince on, deduplication ignores the guard, so that a retry gets the first reply.
type Guarded interface {
	// WithoutGuard returns the command without its guard, or nil if it has none.
	WithoutGuard(command []byte) []byte
}

// GuardsSince is explained at Guarded.
const GuardsSince = 5

// DialectBit is explained at Bilingual.
const DialectBit = 0x80
