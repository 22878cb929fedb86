package api

// Identity lets the state machine tell a retry from a new request. A request with the zero Identity
// has no idempotency key; only its node session keeps it from running twice.
type Identity struct {
	Scope string // whose key it is (the token's name); "" without tokens
	Key   string // Idempotency-Key; "" for none

	Session uint64 // client session (op of its opening); 0 for none. Not with Key.
	Seq     uint64 // position in the session, from 1; at most SessionWindow beyond Ack
	Ack     uint64 // replies up to here are known to the client, and need not be kept
}

// RequestKind says who interprets Request.Command. All but MachineCommand and CommandList are for
// the State. Only those two and SettingsCommand may come in a session.
type RequestKind uint8

const (
	// MachineCommand is for the machine.
	MachineCommand RequestKind = iota
	// SettingsCommand is an encoded SettingsChange.
	SettingsCommand
	// OpenSession opens a client session for Identity.Scope; its command is empty. The reply is an
	// encoded SessionInfo. Refused with CodeTooManySessions. With a key it is safe to repeat.
	OpenSession
	// KeepSession renews a session, which every request in it does too; its command is EncodeSession
	// of it. The reply is an encoded SessionInfo. Refused with CodeSessionExpired.
	KeepSession
	// CloseSession ends a session and frees its replies; command and refusal as for KeepSession. The
	// reply is empty.
	CloseSession
	// FenceRequest settles a request: its command is an encoded RequestID, its reply an encoded Fate,
	// which is never FateAbsent and has no reply in it (a RequestQuery returns that). It is refused
	// with CodeTableFull; with CodeTooManyFences for a request named by its node; with CodeWindowFull
	// for a number beyond a session's window, and CodeSessionExpired if there is no such session yet;
	// with CodeForbidden if its fate is FateForeign; and with CodeBadCommand if it names itself.
	FenceRequest
	// FreeRequest drops the stored reply of a request with a key, which can then be used again, or the
	// kept reply of a request of a node. Its command is an encoded RequestID, its reply the encoded
	// Fate before, as of a FenceRequest. Unless that is FateApplied or FateRefused, nothing is
	// dropped. It is refused with CodeBadCommand for a request in a session, where Ack does it, and if
	// it names itself, and with CodeForbidden if its fate is FateForeign.
	FreeRequest
	// CommandList holds one or more commands for the machine (list.go). They are executed in order,
	// each as an op of its own, with nothing between them. The result has the last op. It is refused
	// with CodeBadCommand if the list is empty or malformed, if the machine takes no lists, and before
	// cluster version ListsSince.
	CommandList

	lastKind = CommandList
)

// IsForMachine reports whether the machine executes requests of this kind.
func (k RequestKind) IsForMachine() bool { return k == MachineCommand || k == CommandList }

// Request is one operation on its way to the log.
type Request struct {
	Identity Identity
	Serial   uint64 // counts the requests of one boot of one node; names a request without a key
	Kind     RequestKind
	BudgetMs uint64 // time it had left when its batch was encoded; 0: no deadline
	// Try refuses a MachineCommand with CodeMustWait if the machine says that it must
	// wait. It is no part of the command: a repeat without it is the same request.
	Try bool
	// MaxReply refuses a MachineCommand with CodeLargeReply if its reply would be much longer than
	// this many bytes; 0: there is no limit. Like Try, it is no part of the command. It needs cluster
	// version MaxReplySince, and a machine with statemachine.Metering.
	MaxReply uint64
	Command  []byte // at most 1 GiB; the machine's own encoding
}

// IsTrial reports whether the request is a first attempt, which may take only a few steps. If it
// needs more, it is refused with CodeLongScript, and its node resends it after EndTrial. The log
// has no field for this: every request with a reply limit is a trial.
func (r *Request) IsTrial() bool { return r.MaxReply > 0 }

// BeginTrial makes the request a trial, without a practical limit on the length of its reply.
func (r *Request) BeginTrial() { r.MaxReply = AnyReply }

// EndTrial gives the request the full limit on steps, and removes the limit on its reply.
func (r *Request) EndTrial() { r.MaxReply = 0 }

// AnyReply is a reply limit in bytes that no reply reaches.
const AnyReply = 1 << 30

// SmallReply is the length in bytes up to which a reply needs no part of a node's byte budget.
const SmallReply = 32 << 10

// Batch is what one node sends in one piece. The batches of one (Node, Boot) are numbered from 1
// and applied strictly in order: repeats are skipped, and a batch behind a missing one is refused.
// The content of a number changes at most once after it was sent: when its node gives the batch up,
// its requests do nothing any more. The copy that comes first in the log counts.
type Batch struct {
	Node   uint64
	Boot   uint64
	Number uint64
	Ack    uint64 // the node knows the results of its batches up to here
	// Keep are serials, ascending, of requests in the batches that Ack newly covers: their callers
	// were told that the outcome is unknown. Their results are kept for the retention.
	Keep []uint64
	// Admitted is the log time, in ms, at which the leader took the batch, less the time the
	// batch had waited before it was sent. A request is refused once log time passes
	// Admitted + BudgetMs. Set by the leader (StampBatch); it may be negative.
	Admitted int64
	Requests []Request
}

// Entry is the content of one log entry of raft kind Command.
type Entry struct {
	Stamp uint64 // log time, ms
	Raise uint64 // the cluster version from this entry on; 0: as it was
	// Calendar is what calendars showed at log time 0, in ms since 1970; 0: what was said before.
	Calendar uint64
	Batches  [][]byte // encoded, so that a leader passes on what it received

	// Lineage is not 0 in the first entry of a restored cluster, and is part of that cluster's ID.
	// The entry raises the op to at least MinOp, before its batches.
	Lineage, MinOp uint64

	// ClockMayLag means that the members' clocks disagree, and that the log's wall clock may yet turn
	// out to be behind. It needs cluster version WallClockTTLsSince.
	ClockMayLag bool
}

// Outcome is what became of a request.
type Outcome uint8

// The three outcomes there are.
const (
	// Applied: the request took its place in the log and its result is final.
	Applied Outcome = iota + 1
	// NotApplied: this attempt can never take effect.
	NotApplied
	// Unknown: it may have taken effect, or may yet.
	Unknown
)

// Code is a refusal's reason. The zero Code is no refusal. Codes are the words of the public
// error table (docs/reference/errors.md).
type Code string

// Codes decided in the log, the same on every replica.
const (
	CodeKeyReused      Code = "key_reused"      // the key stands for another command
	CodeTableFull      Code = "table_full"      // no room for another stored reply
	CodeExpired        Code = "deadline_passed" // not_after had passed; never applied
	CodeSessionExpired Code = "session_expired" // or closed, never opened, another scope's
	CodeBadCommand     Code = "bad_command"     // undecodable

	CodeTooManySessions Code = "too_many_sessions" // as many as Settings.MaxSessions are open
	CodeTooManyFences   Code = "too_many_fences"   // of requests that are known by their node's name
	CodeFenced          Code = "fenced"            // it was settled by a FenceRequest: never applied
	CodeReplyForgotten  Code = "reply_forgotten"   // Seq is not above Ack: nothing was done now
	CodeWindowFull      Code = "window_full"       // Seq is more than SessionWindow above Ack
	CodeMustWait        Code = "must_wait"         // Try, and there is nothing to be had yet
	CodeForbidden       Code = "forbidden"         // the request ID belongs to another scope
	CodeLargeReply      Code = "large_reply"       // it would pass MaxReply; no client sees it
	CodeLongScript      Code = "long_script"       // a trial ran out of steps; no client sees it
)

// Codes decided by a node.
const (
	CodeNoLeader       Code = "no_leader"
	CodeOverload       Code = "overload"
	CodeNoSpace        Code = "no_space"
	CodeNeedsUpgrade   Code = "needs_upgrade" // another node does not know what is asked for
	CodeDraining       Code = "draining"
	CodeBootstrapping  Code = "bootstrapping"
	CodeQuarantined    Code = "quarantined"
	CodeReentrant      Code = "reentrant_call" // made by the program's code that the node is running
	CodeOutcomeUnknown Code = "outcome_unknown"
	CodeValueTooLarge  Code = "value_too_large" // more than one message between nodes may carry
)

// Result is what became of one request, with what the machine replied.
type Result struct {
	Outcome  Outcome
	Code     Code   // why not; "" when Applied
	Reply    []byte // the machine's; nil unless Applied
	Index    uint64 // of the entry that holds the first execution
	Op       uint64 // of the first execution
	Replayed bool   // an earlier request under the same identity was executed
	Serial   uint64 // of the request, when known: with Node and Boot it names it

	// Rope holds a long reply in place of Reply, only within package statemachine.
	Rope *Rope
}
