package web

import (
	"net/http"

	"github.com/drystone-store/drystone/internal/api"
)

// Codes about keys and decisions.
const (
	codeNoSuchKey        api.Code = "no_such_key"
	codeUndecided        api.Code = "undecided"
	codeRevisionMismatch api.Code = "revision_mismatch"
	codeNotANumber       api.Code = "not_a_number"
	codeOverflow         api.Code = "overflow"
	codeCompacted        api.Code = "compacted"
)

// keyExplanations are the rows of the table that are about keys and decisions.
var keyExplanations = []Explanation{
	{
		"no_such_key", []int{http.StatusNotFound}, "There is no such key",
		[]string{applied, notApplied},
		"The key was never put, was deleted, or its time was over.",
		fateInLog,
		"Put it with `PUT /v1/kv/{name}`.",
	}, {
		"undecided", []int{http.StatusNotFound}, "Nothing was decided yet",
		[]string{notApplied, applied},
		"Nobody has proposed a value under this name.",
		fateInLog,
		"Propose one with `POST /v1/decide/{name}`, or ask again later.",
	}, {
		"revision_mismatch", []int{http.StatusPreconditionFailed}, "The key is not as expected",
		[]string{applied, notApplied},
		"The request has an If-Match with another revision than the key's, or the key is missing; or " +
			"it has `If-None-Match: *`, and the key is there.",
		fateInLog,
		"Read the key, whose ETag is its revision, and decide anew what to write.",
	}, {
		"not_a_number", []int{http.StatusConflict}, "The value is no number", []string{applied},
		"Only a whole number of 64 bits in decimal text can be added to, without spaces or a line end.",
		fateInLog, "Use another key, or put a number there.",
	}, {
		"overflow", []int{http.StatusConflict}, "The sum is too large", []string{applied},
		"The sum would be above 9223372036854775807 or below -9223372036854775808.",
		fateInLog, "Put another number there.",
	}, {
		"compacted", []int{http.StatusGone}, "The node does not know those changes any more",
		[]string{notApplied},
		"A node keeps the last changes of keys, up to 16 MiB, and those alone that it has seen since " +
			"it was started or got a snapshot. An id that the cluster has not reached is refused too.",
		fateNothing,
		"Ask another node. If none has them, read the keys again, and watch from the Drystone-Op of " +
			"the first read.",
	},
}
