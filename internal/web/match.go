package web

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
)

// readMatch reads what the headers If-Match and If-None-Match expect of the thing that the request
// is about. It has failed the exchange when it returns false.
func (q *asked) readMatch() bool {
	ones, nones := q.r.Header["If-Match"], q.r.Header["If-None-Match"]
	if ones == nil && nones == nil {
		return true
	}
	one, none := strings.Join(ones, ", "), strings.Join(nones, ", ")
	at, ok, wrong := matchOf(q.fields), false, ""
	switch {
	case at == nil && q.operation.Needs == 0 && one+none == "*":
		// The routes of the first release have always taken this.
	case at == nil:
		wrong = "The request has an If-Match or an If-None-Match, and only PUT and DELETE of a key " +
			"write by those. POST /v1/txn does any operation under a condition."
	case ones != nil && nones != nil:
		wrong = "The request has an If-Match and an If-None-Match: one of them is all that can hold."
	case none == "*":
		*at = operation.Missing
	case nones != nil:
		wrong = fmt.Sprintf("The If-None-Match is %s; a write takes *, for a key that is missing.",
			quoted(none))
	default:
		if *at, ok = parseMatch(one); !ok {
			wrong = fmt.Sprintf("The If-Match is %s; it must be * or the one ETag that the key came with, "+
				"as in \"r12\".", quoted(one))
		}
	}
	if wrong != "" {
		q.Fail(codeBadRequest, wrong)
	}
	return wrong == ""
}

// matchOf returns the field that takes the condition; nil: the operation has none.
func matchOf(fields []operation.Field) *operation.Match {
	for _, f := range fields {
		if at, ok := f.Value.(*operation.Match); ok {
			return at
		}
	}
	return nil
}

// names says whether a reader's If-Match or If-None-Match has this revision.
func (q *asked) names(header string, revision uint64) bool {
	for one := range strings.SplitSeq(strings.Join(q.r.Header[header], ","), ",") {
		if m, ok := parseMatch(strings.TrimSpace(one)); ok && m.Met(true, revision) {
			return true
		}
	}
	return false
}

// parseMatch reads * or a revision: r12, in quotes or bare. A proxy may have marked it as weak.
func parseMatch(text string) (operation.Match, bool) {
	if text == "*" {
		return operation.Present, true
	}
	op, ok := parseRevision(strings.Trim(strings.TrimPrefix(text, "W/"), `"`))
	return operation.MatchRevision(op), ok
}

// parseRevision reads a revision as replies have it.
func parseRevision(text string) (op uint64, ok bool) {
	digits, ok := strings.CutPrefix(text, "r")
	op, err := strconv.ParseUint(digits, 10, 64)
	return op, ok && err == nil && op <= operation.MostRevision && revision(op) == text
}
