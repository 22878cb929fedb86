package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// history has the results of the attempts of a call so far.
type history struct {
	began        time.Time
	deadline     time.Time // at which the client itself gives up
	cause        *Error    // the most urgent of failures
	mayBeApplied bool      // an attempt may have taken effect
	name         string    // the name that the node gave to that attempt
	reasons      []string  // why endpoints gave no answer, each once

	failures     failures
	wasReceiving bool // the end of the call has cut a successful response short

	upgradeWaitBegan time.Time // see Client.awaitsUpgrade
}

// limit returns a context that ends after this time, or when the caller's does.
func (h *history) limit(caller context.Context, after time.Duration) (
	context.Context, context.CancelFunc,
) {
	h.deadline = time.Now().Add(after)
	return context.WithDeadline(caller, h.deadline)
}

// maxReasons is how many reasons an error lists at most.
const maxReasons = 8

// note notes why an attempt failed. If the end of the call cut it short, the earlier errors say
// more, and stay.
func (h *history) note(ctx context.Context, e *Error) {
	// A node that says that a session is gone, or that a slot was used since, cannot know whether this
	// was the first attempt. The attempt itself had no effect.
	gone := e.Code == codeSessionExpired || e.Code == codeReplyForgotten
	if e.resent || e.Outcome == OutcomeUnknown && !gone {
		h.mayBeApplied = true
		h.name = e.RequestID
	}
	if h.cause != nil && hasEnded(ctx) && e.Status == 0 {
		return
	}
	if e.Code == codeNotFound && h.refused() {
		return // a node with an older program lacks what another one has
	}
	if e.Status == 0 && len(h.reasons) < maxReasons && !slices.Contains(h.reasons, e.Detail) {
		h.reasons = append(h.reasons, e.Detail)
	}
	h.failures.add(e)
	h.cause = h.failures.mostUrgent()
}

// refused says whether a node has answered with a reason.
func (h *history) refused() bool { return h.cause != nil && h.cause.Status != 0 }

// allBusy is the error of a call for which all nodes have asked to be left alone for longer than
// its time.
func allBusy(wait time.Duration) *Error {
	return &Error{
		Code: codeOverload, Title: "All nodes are overloaded", RetrySafe: true,
		Status: http.StatusTooManyRequests, Outcome: OutcomeNotApplied,
		Detail: fmt.Sprintf("All nodes asked the client to back off for another %v.",
			wait.Round(time.Millisecond)),
		Next: "Retry when the backoff has passed.",
	}
}

// verdict returns the error of the whole call. "Not applied" is about one attempt: if another one
// may have taken effect, the outcome of the call is unknown. There are two exceptions, where no
// attempt took effect: the key was used for another command, or the request was fenced.
func (h *history) verdict(k call, e *Error) *Error {
	v := *e
	if !k.write { // a read has no effect
		v.Outcome, v.RetrySafe = OutcomeNotApplied, true
		if v.Status == 0 && v.Code == CodeNoAnswer {
			v.Next = "Retry the request."
		}
		return &v
	}
	v.RequestID = cmp.Or(k.id, nameOf(k.key), v.RequestID)
	if k.session != nil {
		v.Session, v.Seq = k.session.id, k.seq
		v.RequestID = fmt.Sprintf("%s/%d", v.Session, v.Seq)
	}
	switch {
	case v.Code == codeSessionExpired:
		return h.expired(&v)
	case v.Code == codeReplyForgotten && k.slot != nil && !h.mayBeApplied:
		v.Outcome = OutcomeNotApplied // it was the first attempt
	case v.Refused: // this is what came of the write, whichever attempt it was
	case h.mayBeApplied && v.Outcome == OutcomeNotApplied &&
		v.Code != codeKeyReused && v.Code != codeFenced:
		v.Code, v.Title, v.Outcome = codeOutcomeUnknown, "Unknown outcome", OutcomeUnknown
		v.Detail = "An earlier attempt may have taken effect. The last attempt failed: " + e.Detail
		v.Next, v.masked = "", e
	}
	switch v.Outcome {
	case OutcomeUnknown:
		if h.mayBeApplied && k.key == "" && k.id == "" && k.session == nil {
			v.RequestID = h.name // and not what one that was refused was called
		}
		v.RetrySafe, v.known = k.repeatable() && !k.forgotten(), k.known
		if !k.known.IsZero() {
			v.RepeatWithin = max(0, time.Until(k.known))
		}
		switch { // a node's own words stay: it knows more
		case k.forgotten():
			v.Next = k.adviseOnUnknown(&v)
		case v.Code == CodeNotDrystone:
			v.Next += " " + k.adviseOnUnknown(&v)
		case v.Status == 0 || v.Next == "":
			v.Next = k.adviseOnUnknown(&v)
		}
	case OutcomeNotApplied:
		if v.Status == 0 && v.Code == CodeNoAnswer {
			v.Next = "Retry the request: it was not applied."
		}
	}
	return &v
}

// adviseOnUnknown returns what to do about a write whose outcome is unknown.
func (k *call) adviseOnUnknown(e *Error) string {
	switch {
	case k.idempotent:
		return "Retry the request: it is idempotent."
	case k.forgotten():
		return "Check whether the write took effect before you retry: its idempotency key may have " +
			"expired, so a retry could execute the write a second time."
	case k.key != "":
		within := "before the key expires"
		if e.RepeatWithin > 0 {
			within = fmt.Sprintf("within %v", e.RepeatWithin.Truncate(100*time.Millisecond))
		}
		return "Retry with the same idempotency key " + within + ": the write cannot take effect " +
			"twice. Or call Client.Settle within the same time, to resolve the outcome without a retry."
	case k.session != nil:
		return "Retry in the same session with the same Seq: the write cannot take effect twice. " +
			"Or call Client.Settle to resolve the outcome without a retry."
	case k.path == transferPath:
		return "Check which node is the leader before you retry: a retry may move leadership again."
	case strings.HasSuffix(k.path, replaceSuffix):
		return "Check the members before you retry: a retry may remove the replacement."
	case e.RequestID != "":
		return "Call Client.Settle to resolve the outcome."
	}
	return "Check whether the write took effect before you retry. With an idempotency key, a retry " +
		"is always safe."
}

// expired returns the error of a write whose session is gone. It will not be executed any more.
// Whether it was depends on the attempts before.
func (h *history) expired(v *Error) *Error {
	v.Outcome, v.RetrySafe = OutcomeNotApplied, true
	v.Next = "Open a new session and retry the write in it."
	fate := "This write was not applied, and never will be."
	if h.mayBeApplied {
		v.Outcome, v.RetrySafe = OutcomeUnknown, false
		v.Next = "Check whether the write took effect before you retry it in a new session."
		fate = "This write can no longer be executed, but an earlier attempt may have taken effect."
	}
	v.Detail = fmt.Sprintf("Session %s has expired or was closed. %s",
		v.Session, fate)
	return v
}

// giveUp returns the error of a call whose time is up, or whose caller has left.
func (h *history) giveUp(ctx context.Context, k call) *Error {
	v := h.verdict(k, h.cause)
	v.cause = cmp.Or(ctx.Err(), context.DeadlineExceeded)
	v.cutShort = h.wasReceiving
	if deadline, _ := ctx.Deadline(); k.byName && deadline.Equal(h.deadline) {
		v.cause = nil // the caller's context goes on
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		v.cause = ctx.Err()
		v.Code, v.Title = CodeCancelled, "Call cancelled"
		v.Detail = "The call was cancelled before a response arrived."
		return v
	}
	if h.failures.mayLackMajority() {
		v.Detail += " The majority may be lost: " + strings.Join(h.reasons, " ")
		v.Next = "First check that the other nodes are running and reachable. " + v.Next
	}
	switch v.Code {
	case CodeUnreachable:
		v.Detail = strings.Join(h.reasons, " ")
	case CodeNoAnswer:
		v.Detail = fmt.Sprintf("No response within %v: %s",
			time.Since(h.began).Round(time.Millisecond), strings.Join(h.reasons, " "))
	}
	return v
}
