package statemachine

import (
	"io"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Traits are the optional features of a Machine. A nil function or a false flag turns a feature
// off. They are fields, and not optional interfaces, so that the compiler checks their signatures.
type Traits struct {
	Hashing       Hashing
	Expiry        Expiry
	Metering      Metering
	Quota         Quota
	Deduplication Deduplication
	Prescan       Prescan

	// MustWait reports whether a command or query would block now, as a pop on an empty stack does.
	// It must not change the state. Nothing waits in the log: a request with Request.Try is refused
	// if it is not ready, and waits at its node (api.Wait). It is woken by an Offer under one of its
	// names or, if it has no names, after any entry.
	MustWait func(command []byte) bool
	// TrimOffers lowers the counts in the offers of an entry to the items that are left at the end of
	// that entry. Without it, an item that the same entry has delivered wakes a request on each node,
	// and each of these requests writes an attempt to the log in vain.
	TrimOffers func(offers []Offer)
	// Lists means that the machine accepts an api.CommandList, which is one request with several
	// commands. Such a machine must understand every command, and must never return a Refusal.
	Lists bool

	// Upgrades and restored clusters.

	// Understands reports whether this version of the machine can execute a command. A machine needs
	// it if later versions add commands. A node that does not understand a command stops applying
	// before the entry that holds it, and needs an upgrade; otherwise its replies would differ from
	// those of newer nodes. The result must depend on the command alone, because other goroutines
	// call Understands too.
	Understands func(command []byte) bool
	// Lacks returns an error that explains why the machine does not understand a command.
	Lacks func(command []byte) error
	// Raised is called at the start of an entry that raises the cluster version.
	Raised func(ctx *Context, oldVersion uint64)
	// UsesScriptLimits means that the machine obeys api.Settings.MaxScriptSteps. A new cluster
	// version may then raise the default of that setting.
	UsesScriptLimits bool
	// Succeed adapts the machine's state when a restored cluster takes over from the cluster that
	// wrote the backup. It is called at the first entry after the restore, once Context.Op has been
	// raised. It returns the offers (wake-ups of blocked requests) that its changes cause.
	Succeed func(ctx *Context) []Offer
	// Recognizes reports whether a command is this machine's, and not another application's. It is
	// called only for restored data that does not name its application.
	Recognizes func(command []byte) bool

	// Reports for operators.

	// Warnings returns the warnings about the state.
	Warnings func() []warning.Warning
	// StackTop returns the stack of the last push or pop that this machine has executed.
	StackTop func() api.StackTop
	// Queues returns the totals of the store's stacks, in constant time.
	Queues func() api.QueueStats
	// View freezes the data in constant time, for an export. Any goroutine may read the result.
	View func(at Point) any

	// The traits below concern a node's memory, disk and goroutines. None of them may change what an
	// entry does.

	// Frees reports whether a command adds no data. Only such commands are accepted while a disk or a
	// heap is full. It must depend on the command alone, because other goroutines call it.
	Frees func(command []byte) bool
	// SetHeapTight asks the machine to use less memory while its node is close to the memory limit.
	SetHeapTight func(tight bool)
	// SnapshotOnce is like Machine.Snapshot, but its result is written at most once, and so can free
	// its memory as it goes.
	SnapshotOnce func() io.WriterTo
	// Verify returns an error if the machine's replay of the log has given a wrong state. The node
	// calls it before each snapshot and full backup, and then saves neither.
	Verify func() error
	// IsUnverified reports whether Verify fails, or has yet to check the replay. A leader then does not
	// raise the cluster version, which would prevent a rollback. Any goroutine may call it.
	IsUnverified func() bool
	// Discard drops the data. Restore is called next.
	Discard func()
	// Builtin means that the machine runs no user code, and so never blocks indefinitely. The
	// goroutine of a peer's connection may then apply entries.
	Builtin bool
	// Run is for a machine whose Apply must be called on a goroutine of its own. It calls work on that
	// goroutine, and returns or panics when work does. One call covers all commands of an entry.
	Run func(work func())
	// External is set if the machine keeps its data durable in its own files.
	External External
}

// Hashing lets the nodes detect replicas whose states differ.
type Hashing struct {
	// Hash returns an incremental hash of the whole state.
	Hash func() uint64
	// Compared makes the nodes compare their replicas, by EntryDone.Hash. It needs Hash.
	Compared bool
	// Diverged is for a machine that compares its replicas itself. It reports whether no majority has
	// the same state.
	Diverged func() bool
}

// Expiry is for a machine with deadlines, such as the end of a lease. Every entry first handles the
// deadlines that have passed. If no request arrives, the leader appends an entry just for that
// purpose.
type Expiry struct {
	// Due returns the log time of the earliest deadline in ms, or 0 if there is no deadline. It is
	// called after each entry.
	Due func() uint64
	// Expire handles all deadlines up to Context.LogTime, and returns Outcome.ExtraOps and Offers. A
	// machine with Metering may leave some deadlines to later entries, from cluster version 4 on.
	Expire func(ctx *Context) Outcome
	// UsesWallClock means that deadlines may also be wall-clock times (Context.Now). The log's wall
	// clock falls behind while all nodes are down, because log time stops then. So if any deadline
	// exists, the leader appends an entry to correct the wall clock, and Expire runs at each
	// correction.
	UsesWallClock bool
}

// Metering is for a machine whose short commands can be expensive, or have very long replies. The
// machine reports Outcome.Cost and Outcome.Steps, and refuses a command that exceeds the limits in
// its Context. The State stores its long replies as ropes.
type Metering struct {
	// WithheldReply returns the substitute for a reply that is longer than MaxDeliveredBytes. The
	// substitute reports that the command was executed. WithheldReply receives the reply's first
	// byte. It returns nil if the settings already limit the size of that kind of reply, and the
	// reply is then delivered in full.
	WithheldReply func(firstByte byte) []byte
	// MayRunLong reports whether a command can take many steps; see Options.BeforeLong.
	MayRunLong func(command []byte) bool
}

func (m *Metering) isEnabled() bool { return m.WithheldReply != nil }

// Quota provides the size of the data for the setting MaxDataBytes. A machine either keeps count of
// its size (Bytes and ExemptByKind), or lets its node measure it (Measure and SavedBytes).
type Quota struct {
	// Bytes returns the size of the data, in constant time and with the same result on every replica.
	// The machine then enforces the quota in Apply, with the refusal OverQuota.
	Bytes func(clusterVersion uint64) uint64
	// ExemptByKind reports whether a command is accepted at the quota in cluster version 4, in which
	// the State enforces the quota.
	ExemptByKind func(command []byte) bool

	// Measure freezes the data as Snapshot does. It returns a function that counts the bytes on
	// another goroutine, until canceled returns an error. If the data cannot be encoded, that function
	// returns an *EncoderError with the count so far. The node measures from time to time, and
	// enforces the quota before a request enters the log.
	Measure func() func(canceled func() error) (uint64, error)
	// SavedBytes returns the size of the data when it was last saved, restored or measured. It
	// takes the place of Measure while there is no quota.
	SavedBytes func() uint64
}

// Deduplication names the parts of a command that may differ between a request and its retry.
type Deduplication struct {
	// IgnoredBits masks the bits of a command's first byte that a retry may change. A machine can mark
	// the client's protocol there, so that a write can be retried over another protocol.
	IgnoredBits byte
	// WithoutGuard returns a command without its guard, or nil if it has none. A guard is a condition
	// that the client reads anew for each attempt, such as the revisions in an optimistic transaction.
	WithoutGuard func(command []byte) []byte
}

// Prescan lets a machine see selected commands early, before the preceding entries are applied.
type Prescan struct {
	// Prefix selects the commands by their first bytes.
	Prefix string
	// Visit receives each command with the Prefix early, if the command is in the log at startup or
	// arrives together with earlier entries. Such a command might never be committed.
	Visit func(command []byte)
}

// check panics if a trait is set without another trait that it needs.
func (t *Traits) check() {
	assert(!t.Hashing.Compared || t.Hashing.Hash != nil, "Compared needs Hash")
	assert((t.Expiry.Due == nil) == (t.Expiry.Expire == nil), "Due and Expire need each other")
	assert(!t.Expiry.UsesWallClock || t.Expiry.Due != nil, "UsesWallClock needs Due")
	assert(t.Metering.MayRunLong == nil || t.Metering.isEnabled(), "MayRunLong needs WithheldReply")
	assert((t.Quota.Bytes == nil) == (t.Quota.ExemptByKind == nil),
		"Bytes and ExemptByKind need each other")
}
