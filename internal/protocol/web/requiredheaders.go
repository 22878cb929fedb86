package web

import (
	"net/textproto"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
)

// A proxy may pass on only the headers that it knows, and a write that has lost If-Match or
// Idempotency-Key looks like any other write. So our clients list such headers in a parameter of
// Content-Type, which nearly every proxy passes on:
//
//	Content-Type: application/json; action=Idempotency-Key+If-Match
//
// The header Drystone-Requires takes the same list, in case Content-Type is lost. It can also name
// Content-Type itself. Neither list is part of the command.
const (
	// actionParameter has one of the few names that the OWASP Core Rule Set allows (rule 920470).
	// Other programs use it for their own purposes, so it counts only if it lists guardedHeaders.
	actionParameter = "action"
	// requiresParameter takes any header. The manual of 0.15 shows it.
	requiresParameter = "drystone-requires"
)

// guardedHeaders are the headers that change the effect of a write, or identify it.
var guardedHeaders = []string{
	"Idempotency-Key", "If-Match", "If-None-Match", "Drystone-Session", "Drystone-Seq", "Drystone-Ack",
}

// checkRequiredHeaders refuses a write that lacks a header which its client has announced.
func (x *Exchange) checkRequiredHeaders() bool {
	for _, contentType := range x.r.Header["Content-Type"] {
		// A proxy may have joined two headers with a comma.
		for part := range strings.FieldsFuncSeq(contentType, isParameterEnd) {
			if list, ok := cutRequires(part); ok && !x.requireHeaders(list) {
				return false
			}
		}
	}
	for _, list := range x.r.Header["Drystone-Requires"] {
		if !x.requireHeaders(list) {
			return false
		}
	}
	return true
}

func isParameterEnd(c rune) bool { return c == ';' || c == ',' }

// cutRequires returns the value of a parameter of Content-Type, and whether it is the list of
// required headers. It allows for a proxy that changes the case, the spaces or the quotes.
func cutRequires(parameter string) (list string, ok bool) {
	name, value, _ := strings.Cut(parameter, "=")
	name = strings.TrimSpace(name)
	list = strings.Trim(value, "\" \t")
	return list, strings.EqualFold(name, requiresParameter) ||
		strings.EqualFold(name, actionParameter) && listsGuardedHeaders(list)
}

// listsGuardedHeaders reports whether each name in a list is one of guardedHeaders.
func listsGuardedHeaders(list string) bool {
	for name := range strings.SplitSeq(list, "+") {
		if !slices.Contains(guardedHeaders, textproto.CanonicalMIMEHeaderKey(name)) {
			return false
		}
	}
	return true
}

// requireHeaders refuses a request that lacks one of the headers in a list.
func (x *Exchange) requireHeaders(list string) bool {
	for name := range strings.SplitSeq(list, "+") {
		name = textproto.CanonicalMIMEHeaderKey(name)
		if name != "" && x.r.Header[name] == nil {
			return x.Fail(gateway.Errorf(gateway.CodeBadRequest, "The client has sent the header %s, "+
				"but a proxy has removed it. Without it, the write could have another effect.",
				words.Quote(name)).Advise("Configure the proxy to pass all headers on."))
		}
	}
	return true
}

// withoutRequires returns a Content-Type without the list of required headers, if that is its only
// parameter.
func withoutRequires(contentType string) string {
	media, parameters, _ := strings.Cut(contentType, ";")
	if _, ok := cutRequires(parameters); ok && !strings.Contains(parameters, ";") {
		return media
	}
	return contentType
}

// reportBareRequest sets the response header Drystone-Bare-Request if the request lacks both
// headers that can have the list. Our clients send both when they request the status. They then
// send no writes, because their proxy would remove the list too.
func (x *Exchange) reportBareRequest() {
	if x.r.Header["Content-Type"] == nil && x.r.Header["Drystone-Requires"] == nil {
		x.w.Header()["Drystone-Bare-Request"] = headerTrue
	}
}
