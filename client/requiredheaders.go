package client

import (
	"cmp"
	"net/http"
)

// A proxy may pass on only the headers that it knows. A write that lost its condition or its
// identity on the way would still succeed, and could take a held lock or run twice. So a write
// lists those headers in a parameter of its Content-Type, and a node refuses it if one is missing.
// Nodes of 0.14 ignore the parameter, whereas they refuse an unknown query parameter.
//
// The loss of Content-Type itself is detected in two other ways: see requiresType and
// dropsHeaders.

const (
	jsonType = "application/json"
	// textType is the type of a write without a body. With bytesType, it would store an empty value.
	textType          = "text/plain"
	requiresParameter = "; drystone-requires="
)

// requiresType has the headers of a call whose JSON body a node would store as a value if the
// Content-Type were lost.
var requiresType = map[string]string{"Drystone-Requires": "Content-Type"}

// announcedType returns the Content-Type of a request, with the headers that must arrive with it.
func (k *call) announcedType() string {
	var names string
	switch {
	case k.key != "":
		names = "+Idempotency-Key"
	case k.session != nil:
		names = "+Drystone-Session" // a node requires Drystone-Seq with it
	}
	for _, name := range [...]string{"If-Match", "If-None-Match"} {
		if k.headers[name] != "" {
			names += "+" + name
		}
	}
	switch {
	case names == "":
		return k.contentType
	// Most writes have only a key, and these constants save them an allocation.
	case names == "+Idempotency-Key" && k.contentType == bytesType:
		return bytesType + requiresParameter + "Idempotency-Key"
	case names == "+Idempotency-Key" && k.contentType == jsonType:
		return jsonType + requiresParameter + "Idempotency-Key"
	case names == "+Idempotency-Key" && k.contentType == "":
		return textType + requiresParameter + "Idempotency-Key"
	}
	return cmp.Or(k.contentType, textType) + requiresParameter + names[1:]
}

// dropsHeaders reports whether an attempt would send a write through a proxy that removes even
// Content-Type, so that the node could not notice a loss. The status of the node has reported that.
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
