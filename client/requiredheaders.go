package client

import (
	"cmp"
	"net/http"
	"strings"
)

// A proxy may pass on only the headers that it knows. A write that lost its condition or its
// identity on the way would still succeed, and could take a held lock or run twice. So a write
// lists those headers in a parameter of its Content-Type, and a node refuses it if one is missing.
// The parameter has one of the few names that firewalls with the OWASP Core Rule Set allow. A write
// without a body has bytesType, because firewalls refuse text/plain, and may refuse empty JSON.
//
// The header Drystone-Requires has the same list, in case Content-Type is lost. The status shows
// whether a proxy removes both: see dropsHeaders.

const (
	jsonType          = "application/json"
	requiresParameter = "; action="
)

// announce calls set for the Content-Type of a request, and for the list of its required headers.
func (k *call) announce(set func(name, value string)) {
	list := k.requiredHeaders()
	if contentType := announcedType(k.contentType, list); contentType != "" {
		set("Content-Type", contentType)
	}
	switch {
	case k.requiresType && list == "":
		set("Drystone-Requires", "Content-Type")
	case k.requiresType && list == "Idempotency-Key": // the constant saves an allocation
		set("Drystone-Requires", "Content-Type+Idempotency-Key")
	case k.requiresType:
		set("Drystone-Requires", "Content-Type+"+list)
	case list != "":
		set("Drystone-Requires", list)
	}
}

// requiredHeaders returns the names of the headers that must arrive with a request, joined by +.
func (k *call) requiredHeaders() (list string) {
	switch {
	case k.key != "":
		list = "Idempotency-Key"
	case k.session != nil:
		list = "Drystone-Session" // a node requires Drystone-Seq with it
	}
	for _, name := range [...]string{"If-Match", "If-None-Match"} {
		if k.headers[name] != "" {
			list += "+" + name
		}
	}
	return strings.TrimPrefix(list, "+")
}

// announcedType returns a Content-Type with a list of required headers.
func announcedType(contentType, list string) string {
	switch {
	case list == "":
		return contentType
	// Most writes have only a key, and these constants save them an allocation.
	case list == "Idempotency-Key" && (contentType == bytesType || contentType == ""):
		return bytesType + requiresParameter + "Idempotency-Key"
	case list == "Idempotency-Key" && contentType == jsonType:
		return jsonType + requiresParameter + "Idempotency-Key"
	}
	return cmp.Or(contentType, bytesType) + requiresParameter + list
}

// dropsHeaders reports whether an attempt would send a write through a proxy that removes both
// lists, so that the node could not notice a loss. The status of the node has reported that.
func (a *attempt) dropsHeaders() bool {
	return a.sends && a.call.write && a.endpoint != nil && a.endpoint.dropsHeaders.Load()
}

// headersDropped returns the error of an attempt for which dropsHeaders is true.
func headersDropped(endpoint string) *Error {
	return &Error{
		Code: codeBadRequest, Title: "Invalid request", Status: http.StatusBadRequest,
		Outcome: OutcomeNotApplied, RetrySafe: true, Endpoint: endpoint, isEndpointUnusable: true,
		Detail: "A proxy at " + endpoint + " removes the headers of requests, so a write would lose " +
			"its condition and its idempotency key.",
		Next: "Configure the proxy to pass all headers on.",
	}
}
