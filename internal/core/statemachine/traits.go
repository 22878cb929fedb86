package statemachine

import (
	"io"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Traits are the optional features of a Machine. A nil function or a false flag turns a feature
// off. They are fields, and not optional interfaces, so that the compiler checks their signatures.
type Traits struct {
	// Hash returns an incremental hash of the whole state.
	Hash func() uint64
	// Compared makes the nodes compare their replicas, by EntryDone.Hash. It needs Hash.
	Compared bool
	// Diverged is for a machine that compares its replicas itself. It reports whether no majority has
	// the same state.
	Diverged func() bool
	// Warnings returns the warnings about the state.
	Warnings func() []warning.Warning
	// StackTop returns the stack of the last push or pop that this machine has executed.
	StackTop func() api.StackTop
	// Queues returns the totals of the store's stacks, in constant time.
	Queues func() api.QueueStats
	// View freezes the data in constant time, for an export. Any goroutine may read the result.
	View func(at Point) any

	// Understands is for a machine whose later versions add commands. A node that does not understand
	// a command stops applying before the entry that holds it, and needs an upgrade; otherwise its
	// replies would differ from those of nodes that do. It must depend on the command alone, because
	// other goroutines call it too.
	Understands func(cmd []byte) bool
	// Lacks explains why a command is not understood.
	Lacks func(cmd []byte) error
	// Foresee is for commands that count before they are applied. It gets each command in this node's
	// log that begins with ForeseePrefix before the earlier entries are applied, if they are there at
	// startup or arrive together. The command may never be committed.
	Foresee       func(cmd []byte)
	ForeseePrefix string

	// Succeed is called at the first entry of a restored cluster, when Context.Op has been raised.
	Succeed func(ctx *Context)
	// Recognizes reports whether a command is this machine's, and not another application's. It is
	// called only for restored data that does not name its application.
	Recognizes func(cmd []byte) bool

	// MustWait reports whether a command or query would block now, as a pop waits for an item. It must
	// not change the state. Nothing waits in the log: a request with Request.Try is refused if it is
	// not ready, and waits at its node (api.Wait). It is woken by a Context.Offer under one of its
	// names or, if it has no names, after any entry.
	MustWait func(cmd []byte) bool

	// Due returns the log time in ms at which something falls due next, as a lease does, or 0 if
	// nothing ever does. It is called after each entry. Every entry begins with what is due by then,
	// and when no request comes, the leader appends an entry for it. All of this begins with cluster
	// version 3. It needs Expire.
	Due func() uint64
	// Expire does all that is due by Context.LogTime: afterwards Due is later than that, or 0. From
	// cluster version 4 on, a Metered machine may leave some of it to the next entries.
	Expire func(ctx *Context)
	// Dated means that things may also fall due by Context.Now, which leaps ahead of log time after
	// all nodes were down. So while anything will be due, Expire also runs when the wall clock is
	// corrected, and a leader appends an entry to correct it.
	Dated bool
	// Raised is called first in an entry that raises the cluster version from an earlier one.
	Raised func(ctx *Context, from uint64)

	// Metered is for a machine whose small commands can be expensive, or have very long replies. Its
	// Apply sets Context.Cost, and changes nothing if that exceeds Context.Allowance. Its long replies
	// are stored without copies. It needs Withheld.
	Metered bool
	// Withheld returns the reply that a caller gets in place of one that is longer than
	// MaxDeliveredBytes. That reply reports that the command was executed. It is nil for a reply
	// that the settings have bounded, as its first byte shows, and which is delivered.
	Withheld func(first byte) []byte

	// Bytes returns the size of the data, in constant time and equally on every replica. The setting
	// MaxDataBytes is then enforced in the log: from cluster version api.JudgedSince on by Apply,
	// which sets Context.OverQuota. It needs ExemptByKind.
	Bytes func(clusterVersion uint64) uint64
	// ExemptByKind reports whether a command is accepted at the quota before that version.
	ExemptByKind func(cmd []byte) bool
	// Measure is for a machine without Bytes. Its node measures the data from time to time, and
	// MaxDataBytes is enforced only before the log. Measure freezes the data as Snapshot does. It
	// returns a function that counts the bytes on another goroutine, until canceled returns an error.
	// If the data cannot be encoded, that function returns an *EncoderError with the count so far.
	Measure func() func(canceled func() error) (uint64, error)
	// SavedBytes returns the size of the data when it was last saved, restored or measured. It
	// takes the place of Measure while there is no quota.
	SavedBytes func() uint64
	// Frees reports whether a command adds no data. Only such commands are accepted while a disk or a
	// heap is full. It must depend on the command alone, because other goroutines call it.
	Frees func(cmd []byte) bool
	// SetHeapTight lets the machine do without some memory while its node's heap is tight. That must
	// not change what an entry does.
	SetHeapTight func(tight bool)
	// SnapshotOnce is like Machine.Snapshot, but its result is written at most once, and so can free
	// its memory as it goes.
	SnapshotOnce func() io.WriterTo
	// Discard drops the data. Restore is called next.
	Discard func()
	// Prefetch loads into the CPU's cache what the next requests of a batch will need. It returns how
	// many of them it has covered, at least one. It must not change what an entry does.
	Prefetch func(requests []api.Request) (covered int)

	// Lists means that the machine takes the commands of an api.CommandList. It must understand them
	// all, and must not refuse one for its cost or at the quota.
	Lists bool

	// Bilingual means that commands may have DialectBit in their first byte, which selects the rules
	// of a second protocol. Deduplication ignores that bit, so a write that was made over one protocol
	// can be retried over the other.
	Bilingual bool
	// WithoutGuard returns a command without its guard, or nil if it has none. A guard is a condition
	// that the caller reads anew for each attempt, such as the ops of Redis's WATCH. From cluster
	// version api.GuardsSince on, deduplication ignores it, so that a retry gets the first reply.
	WithoutGuard func(cmd []byte) []byte

	// Builtin means that the machine runs no code of a service, which could block for any time. The
	// goroutine of a peer's connection may then apply entries.
	Builtin bool
	// Run is for a machine whose Apply must be called on a goroutine of its own. It calls work on that
	// goroutine, and returns or panics when work does. The State passes it all commands of an entry at
	// once.
	Run func(work func())
	// External is set if the data is durable in files of the machine's own.
	External External
}

// DialectBit is explained at Traits.Bilingual.
const DialectBit = 0x80

// check panics if a trait lacks another that it needs.
func (t *Traits) check() {
	assert(!t.Compared || t.Hash != nil, "Compared needs Hash")
	assert((t.Due == nil) == (t.Expire == nil), "Due and Expire need each other")
	assert(!t.Dated || t.Due != nil, "Dated needs Due")
	assert(t.Metered == (t.Withheld != nil), "Metered and Withheld need each other")
	assert((t.Bytes == nil) == (t.ExemptByKind == nil), "Bytes and ExemptByKind need each other")
}
