package client_test

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"time"
)

// operation is a read or a write of the program, which may take several calls. It has a stack of
// its own. All records are guarded by the trial's mu.
type operation struct {
	operationPlan
	stack      string
	calls      []*callRecord
	executions []execution
	settled    string // the outcome that Settle has reported in time, or ""
	isFenced   bool   // a fence may have used up its identity
}

// execution is a request that the store has executed, and has not answered from its stored replies.
type execution struct {
	*sentCopy
	at        time.Duration
	hasEffect bool // false for a pop that has found no item
}

// callRecord is one call of the client. Its requests find it in their context.
type callRecord struct {
	*operation   // nil for a call that only supports an operation, such as Settle
	began, ended time.Duration
	// isRetry is set if the call follows an earlier one while the cluster deduplicates them.
	isRetry bool
	err     error
	copies  []*sentCopy
	open    int // requests that wait for their response
}

// sentCopy is one request of a call.
type sentCopy struct {
	call      *callRecord
	sentAt    time.Duration
	isStatus  bool // it only asks for the node's status
	isRefused bool // the client has learned that it was not applied
	wasHeld   bool // its link has delayed it beyond its timeout, which counts from its arrival
}

type (
	callRecordKey struct{}
	sentCopyKey   struct{}
)

// callOf returns the call of a request. A request of the client's timers gets a record of its own.
func callOf(r *http.Request) *callRecord {
	if call, ok := r.Context().Value(callRecordKey{}).(*callRecord); ok {
		return call
	}
	return &callRecord{}
}

func (c *callRecord) begin(sent *sentCopy) {
	c.open++
	c.copies = append(c.copies, sent)
}

// requests returns the copies of the call's own request.
func (c *callRecord) requests() []*sentCopy {
	return slices.DeleteFunc(slices.Clone(c.copies), func(s *sentCopy) bool { return s.isStatus })
}

// recordExecution notes a successful request at the moment at which the store has answered it.
func (l *link) recordExecution(r *http.Request, _, reply []byte, isReplay bool) {
	sent := r.Context().Value(sentCopyKey{}).(*sentCopy)
	op := sent.call.operation
	isWrite := r.Method == http.MethodPost && strings.HasPrefix(r.URL.Path, "/v1/stacks/")
	if op == nil || !isWrite || isReplay {
		return
	}
	l.record("%s is executed", op.stack)
	sent.wasHeld = (l.outage.Fault == stalls || l.outage.Fault == crawls) &&
		l.elapsed()-sent.sentAt > l.latency
	hasEffect := !bytes.Contains(reply, []byte(`"empty":true`))
	op.executions = append(op.executions, execution{sent, l.elapsed(), hasEffect})
}

// executed counts the executions that the calls with a property have caused.
func (op *operation) executed(has func(*callRecord) bool) (n int) {
	for _, e := range op.executions {
		if has(e.call) {
			n++
		}
	}
	return n
}
