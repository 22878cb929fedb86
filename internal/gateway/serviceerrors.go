package gateway

import "github.com/drystone-store/drystone/internal/core/api"

// Error codes that the framework returns for any service. A service can also define its own codes.
const (
	codeRefused  api.Code = "refused"
	CodeNotReady api.Code = "not_ready"

	codeChangedAndRefused api.Code = "changed_and_refused"
	codeNothingToAccept   api.Code = "nothing_to_accept"
)

const finalError = "The result is final: a retry with the same idempotency key gets the same error."

// finalRefusal is the effect of an error that an operation has returned. A node does not check that
// the operation has left the state unchanged, so it must not claim that.
const finalRefusal = "The node does not undo what the operation changed before it returned the " +
	"error. " + finalError

const adviceOnRefusal = "Fix the cause that the error describes, or abandon the request."

// serviceErrors are the errors that the framework returns for the operations of a service.
var serviceErrors = Table{{
	Code: codeRefused, Statuses: []int{409}, Outcomes: notApplied,
	Title: "Refused by the service",
	Cause: "The operation returned an error without a code. The field detail has the error's " +
		"text.",
	Effect: finalRefusal,
	Next:   adviceOnRefusal,
}, {
	Code: "panicked", Statuses: []int{500}, Outcomes: notApplied,
	Title: "Operation panicked",
	Cause: "The service has a bug: the operation panicked, or its result cannot be encoded as " +
		"JSON. The log of each node has the stack trace.",
	Effect: "Nothing was changed. " + finalError,
	Next:   "Fix the operation or its result type, and deploy the new release to all nodes.",
}, {
	Code: codeChangedAndRefused, Statuses: []int{500}, Outcomes: []Outcome{Applied},
	Title: "Operation changed the state and returned an error",
	Cause: "The service has a bug: a write changed the state, and then returned an error. Only the " +
		"nodes of `dev` check for this. Other nodes return the operation's own error.",
	Effect: "The change is kept.",
	Next:   "Fix the operation, so that it checks first and then changes the state.",
}, {
	Code: codeNothingToAccept, Statuses: []int{409}, Outcomes: notApplied,
	Title: "Nothing to accept",
	Cause: "`settings accept-replay` reached a node whose replay does not differ, or another member " +
		"still has the recorded state.",
	Effect: NoEffect,
	Next:   "Run `drystone status`, and follow the advice in the warning states_differ.",
}, {
	Code: api.CodeNeedsUpgrade, Statuses: []int{503}, Outcomes: notApplied,
	Title: "Operation not supported by all nodes",
	Cause: "A member runs an older release that lacks the operation or a field of its input. All " +
		"members execute the same log, so the log may only hold commands that every member " +
		"supports. A member that runs with --hold-upgrades counts as the previous release.",
	Effect: NoEffect,
	Next:   "Run the same release on all nodes, end any hold on upgrades, then retry.",
}, {
	Code: api.CodeReentrant, Statuses: []int{409}, Outcomes: notApplied,
	Title: "Call from inside an operation",
	Cause: "The program called its own node from inside a read, a write or the loop over " +
		"Log.Committed. The node runs those one at a time, so the call would wait for itself.",
	Effect: NoEffect,
	Next:   "Use the state directly, or make the call in the background and do not wait for it there.",
}, {
	Code: CodeNotReady, Statuses: []int{409}, Outcomes: notApplied,
	Title: "Timeout while waiting",
	Cause: "The operation blocks until it is ready, for example until a queue has a job. It " +
		"did not become ready before the timeout.",
	Effect: NoEffect,
	Next: "Retry to keep waiting, or set a longer timeout: the context's deadline in Go, " +
		"`--timeout` on the command line, or `Drystone-Timeout` over HTTP.",
}}

// serviceError returns a generic Explanation for an error code that a service has defined itself.
func serviceError(code api.Code) Explanation {
	return Explanation{
		Code: code, Outcomes: notApplied, Title: "An error defined by this service",
		Cause: "An operation returned an error with this code, and chose its status. The error's " +
			"title and detail give the reason. If you meant a built-in code, check its spelling: " +
			"`drystone explain` lists them.",
		Effect: finalRefusal, Next: adviceOnRefusal,
	}
}
