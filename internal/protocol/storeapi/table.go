package storeapi

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// The error codes of the store.
const (
	codeNoSuchKey        api.Code = "no_such_key"
	codeUndecided        api.Code = "undecided"
	codeRevisionMismatch api.Code = "revision_mismatch"
	codeNotANumber       api.Code = "not_a_number"
	codeOverflow         api.Code = "overflow"
	codeCompacted        api.Code = "compacted"
	codeNoSuchStack      api.Code = "no_such_stack"
	codeNoSuchJob        api.Code = "no_such_job"
	codeWrongType        api.Code = "wrong_type"
	codeLeaseLost        api.Code = "lease_lost"
	codeResultsTooLarge  api.Code = "results_too_large"
)

var notApplied = []gateway.Outcome{gateway.NotApplied}

// errorTable has the store's rows of the error table.
var errorTable = gateway.Table{{
	Code: codeNoSuchKey, Statuses: []int{404},
	Outcomes: []gateway.Outcome{gateway.Applied, gateway.NotApplied},
	Title:    "No such key",
	Cause:    "The key was never set, was deleted, or has expired.",
	Effect:   gateway.FinalResult,
	Next:     "Set it with `PUT /v1/kv/{name}`.",
}, {
	Code: codeUndecided, Statuses: []int{404},
	Outcomes: []gateway.Outcome{gateway.NotApplied, gateway.Applied},
	Title:    "Not decided yet",
	Cause:    "No value has been proposed under this name.",
	Effect:   gateway.FinalResult,
	Next:     "Propose a value with `POST /v1/decide/{name}`, or retry later.",
}, {
	Code: codeRevisionMismatch, Statuses: []int{412},
	Outcomes: []gateway.Outcome{gateway.Applied, gateway.NotApplied},
	Title:    "Revision mismatch",
	Cause: "The request has If-Match, and the key is missing or has another revision. Or it " +
		"has `If-None-Match: *`, and the key or stack exists.",
	Effect: gateway.FinalResult,
	Next: "Read the key again (its ETag is its revision), and base the write on its current " +
		"value.",
}, {
	Code: codeNotANumber, Statuses: []int{409}, Outcomes: []gateway.Outcome{gateway.Applied},
	Title: "Value is not an integer",
	Cause: "An increment needs a value that is a 64-bit integer in decimal, without spaces or " +
		"a newline.",
	Effect: gateway.FinalResult,
	Next:   "Use another key, or set this one to an integer.",
}, {
	Code: codeOverflow, Statuses: []int{409}, Outcomes: []gateway.Outcome{gateway.Applied},
	Title:  "Integer overflow",
	Cause:  "The sum would be above 9223372036854775807 or below -9223372036854775808.",
	Effect: gateway.FinalResult,
	Next:   "Set the key to another number.",
}, {
	Code: codeCompacted, Statuses: []int{410}, Outcomes: notApplied,
	Title: "Watch history compacted",
	Cause: "The watch starts too far in the past, before the cluster was restored from a backup " +
		"or recovered, or at an event ID that the cluster has not reached yet. A node keeps up to " +
		"16 MiB of recent key changes, and only those since it started or restored a snapshot.",
	Effect: gateway.NoEffect,
	Next: "Try another node. If no node has the changes, read the keys again, and restart the watch " +
		"from the Drystone-Op header of the first of those reads.",
}, {
	Code: codeNoSuchStack, Statuses: []int{404},
	Outcomes: []gateway.Outcome{gateway.Applied, gateway.NotApplied},
	Title:    "No such stack",
	Cause:    "The stack was never created, or was deleted. An empty stack still exists.",
	Effect:   gateway.FinalResult,
	Next:     "Create it with `PUT /v1/stacks/{name}`, or push to it.",
}, {
	Code: codeNoSuchJob, Statuses: []int{404},
	Outcomes: []gateway.Outcome{gateway.NotApplied, gateway.Applied},
	Title:    "No such job",
	Cause: "No job with this unique name was pushed onto the stack, or the job has left it and its " +
		"name is not kept.",
	Effect: gateway.FinalResult,
	Next:   "Check the name. To look a job up after it has finished, push it with keep_ms.",
}, {
	Code: codeWrongType, Statuses: []int{409},
	Outcomes: []gateway.Outcome{gateway.Applied, gateway.NotApplied},
	Title:    "Wrong type",
	Cause: "Stacks, keys and decisions share one namespace, and the name is already used by an " +
		"object of another type.",
	Effect: gateway.FinalResult,
	Next: "Use another name, or delete the object that has this one: /v1/objects/NAME shows and " +
		"deletes any type. A decision cannot be deleted.",
}, {
	Code: codeLeaseLost, Statuses: []int{410}, Outcomes: notApplied,
	Title: "Lease lost",
	Cause: "The lease has expired, or an earlier ack or nack ended it. If a recent ack ended it, " +
		"the error's field `acknowledged` is true.",
	Effect: "The request had no effect. Unless the value was acknowledged earlier, it returned " +
		"to its stack, and another worker may have reserved it.",
	Next: "Stop or undo the processing of the value. To hold a value for longer, reserve it with " +
		"a higher lease_ms, or extend the lease before it expires.",
}, {
	Code: codeResultsTooLarge, Statuses: []int{413}, Outcomes: notApplied,
	Title: "Transaction results exceed 16 MiB",
	Cause: "The values and names in the results of one transaction are limited to 16 MiB in " +
		"total. So are the parked jobs of groups that its steps let into their stacks.",
	Effect: "No step was applied. The error's field `step` identifies the step that exceeded " +
		"the limit.",
	Next: "Read, pop or acknowledge less in one transaction.",
}}
