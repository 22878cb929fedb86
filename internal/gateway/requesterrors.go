package gateway

import "github.com/drystone-store/drystone/internal/core/api"

// Codes for invalid requests, which are rejected before they reach the node. The codes that the
// node and the state machine return are in package api.
const (
	CodeMalformed        api.Code = "malformed_request"
	CodeBadRequest       api.Code = api.CodeBadRequest
	CodeBadName          api.Code = "bad_name"
	CodeBadJSON          api.Code = "bad_json"
	CodeUnknownField     api.Code = "unknown_field"
	CodeBadParameter     api.Code = "bad_parameter"
	CodeEmptyBody        api.Code = "empty_body"
	CodeBadKey           api.Code = "bad_idempotency_key"
	CodeBadTimeout       api.Code = "bad_timeout"
	CodeUnauthenticated  api.Code = "unauthenticated"
	CodeForeignHost      api.Code = "foreign_host"
	CodeTLSRequired      api.Code = "tls_required"
	CodeCrossOrigin      api.Code = "cross_origin"
	CodeNotFound         api.Code = "not_found"
	CodeMethodNotAllowed api.Code = "method_not_allowed"
	CodeBodyTimeout      api.Code = "body_timeout"
	CodeMediaType        api.Code = "unsupported_media_type"
)

// NoEffect is the Explanation.Effect of most errors.
const NoEffect = "The request had no effect, and never will."

// FinalResult is the Explanation.Effect of the errors that a state machine returns when it executes
// a request, such as a missing key.
const FinalResult = "Nothing was changed. For a write this result is final: a retry with the " +
	"same Idempotency-Key gets the same error."

var notApplied = []Outcome{NotApplied}

// requestErrors are the errors that the caller can fix in the request.
var requestErrors = Table{{
	Code: CodeMalformed, Statuses: []int{400, 417, 431, 501, 505}, Outcomes: notApplied,
	Title: "Malformed HTTP request",
	Cause: "The request line or a header is malformed or too long, the path is not correctly " +
		"percent-encoded (a % in a name is %25), or the HTTP version is not supported.",
	Effect: NoEffect,
	Next:   "Fix the part that the message names, or use an HTTP client library.",
}, {
	Code: CodeBadRequest, Statuses: []int{400}, Outcomes: notApplied,
	Title: "Invalid request",
	Cause: "A field has an invalid value (such as a count of 0, or an end that is neither top " +
		"nor bottom), or a header asks for something that the server does not support.",
	Effect: NoEffect,
	Next:   "Fix the field or header that the message names.",
}, {
	Code: CodeBadName, Statuses: []int{400}, Outcomes: notApplied,
	Title:  "Invalid name",
	Cause:  "A name must have 1 to 512 bytes, and be percent-encoded in a path.",
	Effect: NoEffect,
	Next:   "Choose a name of 1 to 512 bytes, and percent-encode it: `a/b` is `a%2Fb`.",
}, {
	Code: CodeBadJSON, Statuses: []int{400}, Outcomes: notApplied,
	Title: "Invalid JSON body",
	Cause: "The body is sent as application/json, but it is malformed, is not UTF-8, has a " +
		"duplicate field, has trailing data, or has a field of the wrong type.",
	Effect: NoEffect,
	Next:   "Fix the body at the byte that the message names.",
}, {
	Code: CodeUnknownField, Statuses: []int{400}, Outcomes: notApplied,
	Title: "Unknown field in the body",
	Cause: "The body has a field that this route does not accept. It is rejected so that a " +
		"misspelled option is not silently ignored.",
	Effect: NoEffect,
	Next:   "Remove the field, or correct its spelling: the message lists the valid fields.",
}, {
	Code: CodeBadParameter, Statuses: []int{400}, Outcomes: notApplied,
	Title: "Invalid query parameter",
	Cause: "A query parameter is unknown to this route, is given twice, or has an invalid " +
		"value.",
	Effect: NoEffect,
	Next:   "Fix the parameter that the message names.",
}, {
	Code: CodeEmptyBody, Statuses: []int{400}, Outcomes: notApplied,
	Title:  "Missing value",
	Cause:  "This route expects the value in the request body, but the body is empty.",
	Effect: NoEffect,
	Next: "Send the value: `curl -d VALUE …`. A push also accepts several: `curl --json " +
		"'{\"values\":[\"1\",\"2\"]}' …`. For an empty value, send an empty body as " +
		"application/octet-stream.",
}, {
	Code: CodeBadKey, Statuses: []int{400}, Outcomes: notApplied,
	Title: "Invalid Idempotency-Key",
	Cause: "An idempotency key must be 1 to 128 visible ASCII characters, with or without " +
		"quotes, in a single header.",
	Effect: NoEffect,
	Next: "Send one header `Idempotency-Key: \"…\"` with 1 to 128 visible ASCII characters, " +
		"such as a random UUID.",
}, {
	Code: CodeBadTimeout, Statuses: []int{400}, Outcomes: notApplied,
	Title: "Invalid Drystone-Timeout",
	Cause: "The timeout must be a positive duration of at most 60s, such as `500ms` or " +
		"`10` (seconds).",
	Effect: NoEffect,
	Next:   "Send a header such as `Drystone-Timeout: 10s`, or omit it for the default of 10s.",
}, {
	Code: api.CodeBadCommand, Statuses: []int{400}, Outcomes: notApplied,
	Title: "Unsupported command",
	Cause: "The command reached the log in an encoding that the state machine does not " +
		"support, because the node that accepted it runs a different release.",
	Effect: NoEffect,
	Next:   "Run the same release on all nodes. `drystone status` shows their versions.",
}, {
	Code: CodeUnauthenticated, Statuses: []int{401}, Outcomes: notApplied,
	Title:  "Missing or unknown token",
	Cause:  "The request has no token, or a token that has no valid line in this node's tokens file.",
	Effect: NoEffect,
	Next: "Send a token in the header `Authorization: Bearer TOKEN`. Tokens are not replicated, " +
		"so each node's tokens file needs the token's line.",
}, {
	Code: api.CodeForbidden, Statuses: []int{403}, Outcomes: notApplied,
	Title: "Permission denied",
	Cause: "The token's role is too low for the request, a name is outside the token's prefix, or " +
		"a request ID belongs to another token name.",
	Effect: NoEffect,
	Next:   "Use a token whose role and prefix allow the request.",
}, {
	Code: CodeForeignHost, Statuses: []int{403}, Outcomes: notApplied,
	Title: "Unknown host name",
	Cause: "The Host header is not one of this node's names. The check stops DNS rebinding, in " +
		"which a web page points its own host name at this address.",
	Effect: NoEffect,
	Next: "Use the address that the node listens on, or start the node with `--hostname NAME` for " +
		"each name that clients and proxies use. An embedded node takes that flag in `Options.Flags`.",
}, {
	Code: CodeTLSRequired, Statuses: []int{400}, Outcomes: notApplied,
	Title:  "TLS required",
	Cause:  "The request is plain HTTP, but the node has a certificate and no `--allow-plain`.",
	Effect: NoEffect,
	Next: "Use https://, and trust the cluster's CA: `curl --cacert ca.pem`, `--ca ca.pem` on the " +
		"command line, or `Options.TLS` in the Go client.",
}, {
	Code: CodeCrossOrigin, Statuses: []int{403}, Outcomes: notApplied,
	Title:  "Cross-origin write refused",
	Cause:  "The browser reports that the request comes from a page of another origin.",
	Effect: NoEffect,
	Next:   "Send writes from a program, or from a page that this node serves.",
}, {
	Code: CodeNotFound, Statuses: []int{404}, Outcomes: notApplied,
	Title:  "No such route",
	Cause:  "The server has no route with this path.",
	Effect: NoEffect,
	Next:   "Check the path: routes begin with /v1/.",
}, {
	Code: CodeMethodNotAllowed, Statuses: []int{405}, Outcomes: notApplied,
	Title:  "Method not allowed",
	Cause:  "The route exists, but does not support this method.",
	Effect: NoEffect,
	Next:   "Use one of the methods in the Allow header.",
}, {
	Code: CodeBodyTimeout, Statuses: []int{408}, Outcomes: notApplied,
	Title:  "Timeout while reading the body",
	Cause:  "The deadline passed before the whole body had arrived.",
	Effect: NoEffect,
	Next:   "Retry, with a longer Drystone-Timeout if the connection is slow.",
}, {
	Code: api.CodeValueTooLarge, Statuses: []int{413}, Outcomes: notApplied,
	Title: "Value too large",
	Cause: "A value exceeds the setting max_value_bytes, or a JSON body exceeds its own size limit, " +
		"which is derived from that setting.",
	Effect: NoEffect,
	Next: "Send smaller values, or fewer at a time. `GET /v1/status` shows the limit under " +
		"settings.",
}, {
	Code: codeResultsWithheld, Statuses: []int{409}, Outcomes: []Outcome{Applied},
	Title: "Applied, but the results exceed 32 MiB",
	Cause: "The results exceed 32 MiB. This can happen with Log.ProposeBatch, or with a " +
		"transaction before cluster version 4. Before cluster version 17, a service also withholds " +
		"a result whose JSON would be wrong.",
	Effect: "All commands or steps were applied, but the results are not returned.",
	Next:   "Do not retry it. Read the values with several smaller requests.",
}, {
	Code: CodeMediaType, Statuses: []int{415}, Outcomes: notApplied,
	Title: "Unsupported media type",
	Cause: "The body is a multipart form, compressed data, JSON that is not UTF-8, or options " +
		"that are not sent as application/json (which `curl -d` does not set). Accepting it would " +
		"store the wrong bytes or ignore the options.",
	Effect: NoEffect,
	Next: "Send JSON with `curl --json` or `Content-Type: application/json`. Send a value as " +
		"application/octet-stream, without compression.",
}, {
	Code: api.CodeKeyReused, Statuses: []int{422}, Outcomes: notApplied,
	Title: "Idempotency-Key already used",
	Cause: "The idempotency key was already used for a different command, whose reply is still " +
		"stored.",
	Effect: "This request had no effect. The first request keeps its effect.",
	Next:   "Use a new key for each new command. To retry a command, send it unchanged.",
}}

const codeResultsWithheld api.Code = "results_withheld"

// ResultsWithheld returns the error for a write that was applied, and whose results are too large.
func ResultsWithheld(detail string) *Error {
	e := NewError(codeResultsWithheld, detail)
	e.RetrySafe = false // a retry without an idempotency key would apply the write again
	return e
}
