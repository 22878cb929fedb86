package web

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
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
	at, wrong := matchOf(q.fields), ""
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
		*at, wrong = parseIfMatch(one)
	}
	if wrong != "" {
		q.Fail(codeBadRequest, wrong)
		return false
	}
	return at == nil || at.Revisions == nil || q.allowsMatchList()
}

// allowsMatchList reports whether all members can apply a write with several revisions. If it
// returns false, it has already sent the error response.
func (x *Exchange) allowsMatchList() bool {
	if x.api.clusterVersion.Load() < operation.ListVersion {
		if s, ok := x.status(); ok && s.ClusterVersion < operation.ListVersion {
			p := newProblem(api.CodeNeedsUpgrade, fmt.Sprintf("An If-Match with several revisions needs "+
				"cluster version %d, and the cluster has %d.", operation.ListVersion, s.ClusterVersion))
			p.next = "Send one revision, or retry when all members are upgraded."
			x.fail(p)
			return false
		}
	}
	return x.isKnown(operation.ListVersion)
}

// maxMatchTags bounds the ETags in the If-Match of a write, which go into the log.
const maxMatchTags = 128

// parseIfMatch parses the If-Match of a write, or returns what is wrong with it. In a list, a
// quoted tag that is not a revision is valid and matches nothing.
func parseIfMatch(header string) (m operation.Match, wrong string) {
	if header == "*" {
		return operation.Present, ""
	}
	tags := splitTags(header)
	if len(tags) > maxMatchTags {
		return m, fmt.Sprintf("The If-Match has %d ETags; the limit is %d.", len(tags), maxMatchTags)
	}
	var revisions []uint64
	valid := len(tags) > 0
	for _, tag := range tags {
		if op, ok := parseTag(tag); ok {
			revisions = append(revisions, op)
		} else {
			valid = valid && len(tags) > 1 && quotedTag.MatchString(tag)
		}
	}
	if !valid {
		return m, fmt.Sprintf("The If-Match is %s; it must be *, the ETag that the key came with, as in "+
			"\"r12\", or a list, as in \"r12\", \"r15\".", quoted(header))
	}
	return operation.MatchRevision(revisions...), ""
}

var quotedTag = regexp.MustCompile(`^(W/)?"[^"]*"$`)

// splitTags returns the items of a list of ETags, without empty ones. A tag may hold a comma.
func splitTags(list string) (tags []string) {
	start, inQuotes := 0, false
	for i := 0; i <= len(list); i++ {
		switch {
		case i == len(list) || list[i] == ',' && !inQuotes:
			if tag := strings.TrimSpace(list[start:i]); tag != "" {
				tags = append(tags, tag)
			}
			start = i + 1
		case list[i] == '"':
			inQuotes = !inQuotes
		}
	}
	return tags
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
	tags := splitTags(strings.Join(q.r.Header[header], ","))
	return slices.ContainsFunc(tags, func(tag string) bool {
		op, ok := parseTag(tag)
		return tag == "*" || ok && op == revision
	})
}

// parseTag reads a revision: r12, in quotes or bare. A proxy may have marked it as weak.
func parseTag(tag string) (op uint64, ok bool) {
	return parseRevision(strings.Trim(strings.TrimPrefix(tag, "W/"), `"`))
}

// parseRevision reads a revision as replies have it.
func parseRevision(text string) (op uint64, ok bool) {
	digits, ok := strings.CutPrefix(text, "r")
	op, err := strconv.ParseUint(digits, 10, 64)
	return op, ok && err == nil && op <= operation.MostRevision && revision(op) == text
}
