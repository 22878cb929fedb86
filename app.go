package drystone

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"time"

	"github.com/drystone-store/drystone/internal/service/application"
)

// App is an application: a state of type S and the operations on it. Every node of a cluster keeps
// a copy of the state and executes the same writes in the same order, so all copies are equal.
//
// Declare everything before calling [App.Main] or [App.Start]. An invalid declaration is a
// programming error, and panics at once.
//
// Main and Start panic if an operation has the name of a command or route that every service has:
// completion, dev, events, explain, faults, help, inspect, leader, member, members, request, serve,
// sessions, settings, status or version. If an operation takes the name of another built-in
// command, such as restore, that command becomes drystone.restore.
type App[S any] struct {
	handle
	workers []func(context.Context, *Node) error
}

// handle holds the application's declarations in a form without the type parameter S. Embedding it
// lets application.Of extract them from an *App, so that package drystonetest can reach them
// without an exported method.
type handle = application.Handle

// New returns an application without operations. name is the name of its program: "counter" gives
// the commands `counter dev` and `counter add 5`. It consists of lowercase letters and digits,
// begins with a letter, and may have - or _ between words; otherwise New panics.
//
// S is any plain Go type: numbers, strings, and slices, maps, pointers and structs of them,
// including unexported fields. The state starts as the zero value of S. If a part of S cannot be
// saved, such as a function or a channel, Main and Start panic and name the field, unless
// [App.Snapshot] was called. Keep large collections in a [Map]: a snapshot copies all other parts
// of the state, and writes wait meanwhile.
//
// The state and the inputs are encoded field by field. For more speed, give a type the methods
// AppendBinary and UnmarshalBinary. The log and the snapshots then use them, so UnmarshalBinary
// must read what earlier releases wrote. Such values must be immutable: replace them instead of
// modifying them. Ship the reader of a new format one release before AppendBinary writes it.
//
// A restored state equals the saved one, including the difference between nil and empty, time
// zones, and pointers and Go maps that are shared or form a cycle. These values are exceptions:
//
//   - A pointer to a field, an element or a package variable gets its own copy, and so do slices
//     that share an array.
//   - A slice that contains itself, with no pointer in the cycle, cannot be saved.
//   - A type with AppendBinary keeps what its methods preserve. An input that its own
//     UnmarshalBinary rejects is refused with the code "bad_command".
//   - A unique.Handle does not equal a new handle of the same value. Store the value.
//   - A strings.Builder panics at its next write. Store a string or a []byte.
//   - A time in a zone that time.LoadLocation does not know loses its daylight saving rules.
func New[S any](name string) *App[S] {
	mustBeValidName("application", name)
	a := &App[S]{}
	*application.Of(&a.handle) = *application.New[S](name)
	return a
}

// Help sets the description at the top of the program's --help, and returns a.
func (a *App[S]) Help(text string) *App[S] {
	application.Of(a).Help = text
	return a
}

// Timer sets the function that handles the passing of time, such as the expiry of leases.
//
// do must handle everything that is due at or before [Context.LogTime], and return the time until
// the next deadline, or 0 if there is none. Keep deadlines in the state, so that they survive a
// restart. do runs after each write, and when the returned time has passed, before any later write.
// Like a write, it must be deterministic. If it panics, its changes are rolled back, and it runs
// again after the next write or a minute.
//
// do must be fast, so keep the deadlines in a [Map] that is sorted by time. A loop over a Map does
// not see keys that are added meanwhile; after adding deadlines, look up the earliest one again.
//
// For something that must happen on a date, keep the date in the state, and compare it with
// [Context.Now]. If the date passes during an outage, do runs as soon as the cluster is back,
// before any write.
//
// If a release adds the application's first timer, the timer starts once all members run that
// release. Every later release must keep a timer. The timer keeps running at the quota.
func (a *App[S]) Timer(do func(*S, *Context) time.Duration) {
	var timer func(any, application.Context) time.Duration
	if do != nil {
		timer = func(s any, c application.Context) time.Duration { return do(s.(*S), newContext(c)) }
	}
	application.Of(a).Timer = timer
}

// Upgrade declares a new version of the application. When all members run a release that declares
// the version, change migrates the state, once. From then on [Context.Version] is at least version,
// so operations can rely on the migration. If change is nil, only the version rises. A new cluster
// runs all upgrades before its first operation.
//
// Versions are consecutive. The first upgrade is to version 2, or to the version after [App.Since].
// Upgrade panics if version is not the next in that sequence.
//
// A new read of a release that declares a version works only once that version has risen. If change
// panics, the release's new features stay refused. The cluster runs change again once all members
// run a release that declares one more version.
//
// # Changes that need care
//
// Put the fix of a panic behind a version, so that the old code goes on panicking until then.
// Otherwise the first fixed node acknowledges writes that the old majority rolls back. Its replay
// may also execute a write whose caller was told that nothing changed.
//
// Old and new nodes must return the same result for a write. So tag a new field of a result
// `json:",omitzero"`, and set it only when the caller has used a new input field, or after the
// version has risen.
//
// The condition of [WriteWhen] cannot see the version. To change it, add an operation with a new
// name. Or let change set a boolean in the state, and keep the old condition until that is true.
//
// A release that changes [App.Hash] must keep the old hash until such a boolean is true, because a
// node that replays its log compares its hashes with the old release's. Before the first release
// with Hash, pause the writes, wait a minute, and let every node take a snapshot. Resume the writes
// once the first node runs that release. The first release with Hash or [App.Snapshot] also needs a
// version.
func (a *App[S]) Upgrade(version int, change func(*S, *Context)) {
	app := application.Of(a)
	if next := app.Version() + 1; version != next {
		panic(fmt.Sprintf("drystone: Upgrade: the next version must be %d, not %d", next, version))
	}
	u := application.Upgrade{Version: version}
	if change != nil {
		u.Change = func(s any, c application.Context) { change(s.(*S), newContext(c)) }
	}
	app.Upgrades = append(app.Upgrades, u)
}

// Since declares the oldest version that this release supports. The release can then drop the
// upgrades up to that version, and the code for older values of [Context.Version]. A new cluster
// starts at that version. A node with older data in its log or snapshot stops, with an error that
// explains how to proceed.
//
// Since panics if version is below 1, or if [App.Upgrade] was called before.
func (a *App[S]) Since(version int) {
	app := application.Of(a)
	if app.Since = version; version < 1 || len(app.Upgrades) > 0 {
		panic("drystone: Since needs a version of at least 1, and must be called before Upgrade")
	}
}

// Snapshot replaces the built-in encoding of the state.
//
// freeze returns a point-in-time view of the state. Writes wait while it runs, so its cost should
// not grow with the state. Another goroutine then writes the view while writes continue. restore
// reads the written data, to its end, into a new zero state. The view must write at least one byte,
// unless the state equals the zero state.
//
// If freeze panics, or the view's WriteTo fails by itself, the node keeps its log, warns, and tries
// again after a second, or after ten times as long as the failed attempt took. An error of the
// node's own io.Writer counts as a disk failure, whatever WriteTo returns. The node also needs
// these functions to roll back a write that panics, and stops if they fail then. It does not check
// that restore can read a new snapshot, so test that with drystonetest.Check.
func (a *App[S]) Snapshot(freeze func(*S) io.WriterTo, restore func(*S, io.Reader) error) {
	app := application.Of(a)
	app.Freeze, app.Restore = nil, nil
	if freeze != nil {
		app.Freeze = func(s any) io.WriterTo { return freeze(s.(*S)) }
	}
	if restore != nil {
		app.Restore = func(s any, from io.Reader) error { return restore(s.(*S), from) }
	}
}

// Hash replaces the hash by which nodes detect that their states have diverged. The function runs
// after each log entry, so it must be fast.
//
// By default, nodes compare a hash of the whole state every 30 seconds, or less often if that would
// take more than 1% of one core. With [App.Snapshot] and without Hash, they compare only the
// results of all writes. A release that changes the hash, or is the first to call Hash or Snapshot,
// must declare a new version: see [App.Upgrade] for the steps.
//
// A starting node also checks its replay against the last comparison in its log, and refuses calls
// if it differs; see [Node.AcceptReplay]. After a crash, that check misses the writes since that
// comparison. It skips a state in which a type other than time.Time has AppendBinary.
func (a *App[S]) Hash(of func(*S) uint64) {
	var hash func(any) uint64
	if of != nil {
		hash = func(s any) uint64 { return of(s.(*S)) }
	}
	application.Of(a).Hash = hash
}

// Go adds a worker, which runs in its own goroutine on every node. Workers perform side effects,
// such as sending mail: a worker claims a job with one operation, does it, and records the outcome
// with another. Its context is canceled when the node stops. If a worker returns an error before
// that, the node stops, and [Node.Wait] returns the error. But if the node's replay differs (see
// [Node.AcceptReplay]), the worker runs again once the node serves calls. To work only on the
// leader, call [Node.Lead] in the worker.
func (a *App[S]) Go(worker func(context.Context, *Node) error) {
	a.workers = append(a.workers, worker)
}

var namePattern = regexp.MustCompile(`^[a-z][a-z0-9]*([-_][a-z0-9]+)*$`)

func mustBeValidName(kind, name string) {
	if !namePattern.MatchString(name) {
		panic(fmt.Sprintf("drystone: invalid %s name %q: use lowercase letters and digits, begin with "+
			"a letter, and separate words with - or _", kind, name))
	}
}
