package client

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Errors to test for with errors.Is.
var (
	// ErrUnknown: the write may have taken effect, or may do so later. Repeat it with Error.RequestID
	// as its key, or in its session with Error.Seq: then it cannot take effect twice. With a key this
	// holds for the time in Error.RepeatWithin. Or call Client.Settle.
	ErrUnknown = errors.New("the outcome is unknown")
	// ErrNotApplied: nothing was done, and nothing will be. Repeating it is safe, but gets the same
	// answer if the error is ErrRefused, too.
	ErrNotApplied = errors.New("not applied")
	// ErrNoSuchStack: there is no stack of that name.
	ErrNoSuchStack = errors.New("no such stack")
	// ErrNoSuchKey: there is no key of that name, or it has expired.
	ErrNoSuchKey = errors.New("no such key")
	// ErrUndecided: nobody has proposed a value yet.
	ErrUndecided = errors.New("nothing was decided")
	// ErrRevisionMismatch: the key is not as PutOptions or DeleteOptions expect it. Nothing was done.
	ErrRevisionMismatch = errors.New("the key is not as expected")
	// ErrLeaseLost: the lease of a reserved item has ended. The item went back to its stack, and
	// somebody else may have it by now. Nothing was done.
	ErrLeaseLost = errors.New("the lease has ended")
	// ErrCompacted: no node knows all events that Watch was asked for. Watch again with
	// WatchOptions.List.
	ErrCompacted = errors.New("the events are not known any more")
	// ErrSessionExpired: the session is gone, and the write will not be executed any more. The error
	// is also ErrUnknown if it may have been executed before, and otherwise ErrNotApplied.
	ErrSessionExpired = errors.New("the session is gone")
	// ErrNotReady: an operation waited for something, as a worker does for a job, and there was
	// nothing in time. Nothing was done.
	ErrNotReady = errors.New("there was nothing for it in time")
	// ErrRefused: an operation of an application refuses, for a reason of its own, which is in the
	// error. Nothing was changed, and a repeat gets the same answer.
	ErrRefused = errors.New("the application refused")
	// ErrNoLeader: no majority of the nodes answers, or they are electing a leader. Nothing was done.
	ErrNoLeader = errors.New("no leader answers")
	// ErrNeedsUpgrade: a node runs an older release of the application, which lacks the operation or a
	// field of its input. Nothing was done.
	ErrNeedsUpgrade = errors.New("not all nodes have this operation yet")
	// ErrPanicked: the operation has a mistake, which is in the log of the nodes. Nothing was changed.
	ErrPanicked = errors.New("the operation panicked")
)

// The values of Error.Outcome.
const (
	OutcomeApplied    = "applied"
	OutcomeNotApplied = "not_applied"
	OutcomeUnknown    = "unknown"
)

// Error codes of the client. All others come from the nodes, and are in docs/errors.md.
const (
	// CodeUnreachable: no endpoint took a connection.
	CodeUnreachable = "unreachable"
	// CodeNoAnswer: a request was sent, and no answer came.
	CodeNoAnswer = "no_answer"
	// CodeCancelled: the caller's context was cancelled.
	CodeCancelled = "cancelled"
	// CodeNotDrystone: a program other than drystone answered.
	CodeNotDrystone = "not_drystone"
	// CodeOtherCluster: a node of another cluster listens at the endpoint.
	CodeOtherCluster = "other_cluster"

	codeBadRequest     = "bad_request"
	codeBadKey         = "bad_idempotency_key"
	codeBadResult      = "bad_result"
	codeBootstrapping  = "bootstrapping"
	codeCompacted      = "compacted"
	codeNeedsUpgrade   = "needs_upgrade"
	codeNoLeader       = "no_leader"
	codeNotFound       = "not_found"
	codeNotReady       = "not_ready"
	codeOutcomeUnknown = "outcome_unknown"
	codeQuarantined    = "quarantined"
	codeOverload       = "overload"
	codeDraining       = "draining"
	codeFenced         = "fenced"
	codeKeyReused      = "key_reused"
	codeNoSuchStack    = "no_such_stack"
	codeReplyForgotten = "reply_forgotten"
	codeSessionExpired = "session_expired"
	codeTableFull      = "table_full"
	codeWindowFull     = "window_full"
	codeWrongType      = "wrong_type"
)

// Error says why a call has no result. A node reported it, or the client could not reach one.
type Error struct {
	Code    string `json:"code"`
	Title   string `json:"title"`
	Status  int    `json:"status"` // HTTP; 0 when the client gave up by itself
	Detail  string `json:"detail"` // the cause, a sentence
	Outcome string `json:"outcome"`
	// RequestID is the name of a write, for Client.Settle. If the write has a key, it is the key, in
	// quotes if it could be taken for another name, and can be used as WriteOptions.Key. Otherwise the
	// node or the session gave the name.
	RequestID string `json:"request_id"`
	RetrySafe bool   `json:"retry_safe"` // if you repeat it unchanged, it cannot take effect twice
	Next      string `json:"next"`       // what to do about it
	Endpoint  string `json:"-"`          // the address that reported it; "" if none did

	// Refused: an operation of an application has returned this error, with this code and status.
	Refused bool `json:"refused,omitempty"`

	// Step is the step of a transaction that the error is about, from 1; 0: none.
	Step int `json:"step,omitempty"`

	// Op is Meta.Op of a read that found nothing, as with ErrNoSuchKey; otherwise 0.
	Op uint64 `json:"-"`

	// Replayed: this is the answer to an earlier request with the same identity. Nothing new was done.
	Replayed bool `json:"replayed,omitempty"`

	Session string `json:"session,omitempty"` // of a write in one
	Seq     uint64 `json:"seq,omitempty"`     // its number there: see WriteOptions.Seq

	// RepeatWithin says for how long after the end of the call the cluster still recognises a repeat
	// of the write by its key. 0: the write has no key, or no node has said how long the cluster keeps
	// it.
	RepeatWithin time.Duration `json:"-"`

	cause      error         // the context's error, if that ended the call
	known      time.Time     // until when the cluster knows the key; zero: not told
	retryAfter time.Duration // the node asks for so long a pause
	resent     bool          // an earlier copy of the attempt may have arrived
	unmet      bool          // there was no connection, and the call may not open one
	hopeless   bool          // another attempt at this endpoint would fail in the same way
	useless    bool          // the node says that it cannot reach a majority
}

// Error returns the cause, the code, and what became of the request.
func (e *Error) Error() string {
	text := strings.TrimSuffix(e.Detail, ".")
	if text == "" {
		text = e.Title
	}
	switch {
	case e.Refused: // which says it
	case e.Outcome == OutcomeUnknown:
		return fmt.Sprintf("%s (%s; the outcome of %s is unknown)", text, e.Code, e.name())
	case e.Outcome == OutcomeNotApplied:
		return fmt.Sprintf("%s (%s; not applied)", text, e.Code)
	}
	return fmt.Sprintf("%s (%s)", text, e.Code)
}

// name is the name of the request in a message.
func (e *Error) name() string {
	if e.RequestID == "" {
		return "the request, which has no name,"
	}
	return "request " + e.RequestID
}

// Is matches the variables of this package that begin with Err, and any *Error with the same code.
// But an error that an application has declared, with a Title or a Status, never matches one of the
// cluster: a wrong route is no missing key, though both may have the code not_found.
func (e *Error) Is(target error) bool {
	if other, ok := target.(*Error); ok {
		declared := other.Outcome == "" && (other.Title != "" || other.Status != 0)
		ofCluster := e.Outcome != "" && !e.Refused
		return e.Code == other.Code && !(declared && ofCluster)
	}
	if e.Refused { // its code may be one that a node has, too
		return target == ErrRefused || target == ErrNotApplied
	}
	switch target {
	case ErrUnknown:
		return e.Outcome == OutcomeUnknown
	case ErrNotApplied:
		return e.Outcome == OutcomeNotApplied
	case ErrNoSuchStack:
		return e.Code == codeNoSuchStack
	case ErrNoSuchKey:
		return e.Code == "no_such_key"
	case ErrUndecided:
		return e.Code == "undecided"
	case ErrRevisionMismatch:
		return e.Code == "revision_mismatch"
	case ErrCompacted:
		return e.Code == codeCompacted
	case ErrLeaseLost:
		return e.Code == "lease_lost"
	case ErrSessionExpired:
		return e.Code == codeSessionExpired
	case ErrNotReady:
		return e.Code == codeNotReady
	case ErrNoLeader:
		return e.Code == codeNoLeader
	case ErrNeedsUpgrade:
		return e.Code == codeNeedsUpgrade
	case ErrPanicked:
		return e.Code == "panicked"
	}
	return false
}

// Unwrap gives the context's error, if the context ended the call. Methods for one operation, such
// as Push, also return context.DeadlineExceeded if Options.Timeout did.
func (e *Error) Unwrap() error { return e.cause }
