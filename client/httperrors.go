package client

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
)

const codeTLSRequired = "tls_required"

// errorOf returns the Error of a reply with an error status.
func errorOf(endpoint string, status int, header http.Header, body []byte) *Error {
	e := &Error{}
	if !strings.HasPrefix(header.Get("Content-Type"), "application/problem+json") ||
		json.Unmarshal(body, e) != nil || e.Code == "" || !isOutcome(e.Outcome) {
		e = foreignResponse(endpoint, status)
	}
	e.Status, e.Endpoint, e.retryAfter = status, endpoint, retryAfter(header)
	if e.Code == CodeNotDrystone { // a proxy asks for the pause; the nodes may be back much earlier
		e.retryAfter = min(e.retryAfter, maxEndpointBackoff)
	}
	e.isEndpointUnusable = e.Code == codeTLSRequired // another node may still take plain requests
	meta := metaOf(header)
	e.Replayed, e.Op = meta.Replayed, meta.Op
	return e
}

func isOutcome(s string) bool {
	return s == OutcomeApplied || s == OutcomeNotApplied || s == OutcomeUnknown
}

// unexpectedResponse returns the error for an answer that does not come from drystone. The program
// that answered may have passed the request on to a node, so the outcome is unknown.
func unexpectedResponse(endpoint string, status int, detail string) *Error {
	return &Error{
		Code: CodeNotDrystone, Title: "Not a drystone node", Status: status,
		Outcome: OutcomeUnknown, Endpoint: endpoint, RetrySafe: true, Detail: detail,
		Next: "Check the endpoint's address, and any proxy in between.",
	}
}

// foreignResponse is unexpectedResponse for a response in another format.
func foreignResponse(endpoint string, status int) *Error {
	detail := fmt.Sprintf("%s responded with %d %s, but is not a drystone node: another server "+
		"listens there, or a proxy is in between.", endpoint, status, http.StatusText(status))
	return unexpectedResponse(endpoint, status, detail)
}

// checkEncoding refuses a compressed body, which would pass for a key's value. A transport that has
// asked for compression decodes the body, although it may leave the header.
func checkEncoding(endpoint string, resp *http.Response) *Error {
	encoding := resp.Header.Get("Content-Encoding")
	isAsked := resp.Request != nil && resp.Request.Header.Get("Accept-Encoding") != ""
	codings := []string{"gzip", "x-gzip", "deflate", "br", "zstd", "compress"}
	if isAsked || !slices.Contains(codings, strings.ToLower(encoding)) {
		return nil
	}
	e := unexpectedResponse(endpoint, resp.StatusCode, fmt.Sprintf("A proxy at %s sent a response "+
		"with the Content-Encoding %q, which the client has not asked for.", endpoint, encoding))
	e.Next = "Turn off compression in the proxy."
	return e
}

// unreached is the error of an endpoint that gave no answer.
func unreached(endpoint string, sent bool, err error) *Error {
	e := &Error{
		Code: CodeUnreachable, Title: "Endpoint unreachable", Outcome: OutcomeNotApplied, RetrySafe: true,
		Endpoint: endpoint, Detail: endpoint + " " + inWords(err) + ".",
		isEndpointUnusable: makesEndpointUnusable(err),
		Next: "Check that the nodes are running (drystone dev status) and that the endpoints are " +
			"correct.",
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) || certificateAlert(err) != "" {
		e.Next = "Check Options.TLS: RootCAs must have the cluster's CA, and a node with --client-ca " +
			"requires Certificates. The endpoint's host must be a name of the node (--hostname)."
	}
	if errors.Is(err, http.ErrServerClosed) { // a node in this process has no endpoint to name
		e.Detail = "The node was closed."
		e.Next = "Start the node again, or call another node."
	}
	if sent {
		e.Code, e.Title, e.Outcome = CodeNoAnswer, "No response", OutcomeUnknown
		e.Next = "Retry the request."
	}
	return e
}

// certificateAlert returns the TLS alert with which a server has refused the client's certificate,
// or "" for any other error.
func certificateAlert(err error) string {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "remote error" && strings.Contains(op.Error(), "certificate") {
		return strings.TrimPrefix(op.Err.Error(), "tls: ")
	}
	return ""
}

// inWords translates what the network says.
func inWords(err error) string {
	var dns *net.DNSError
	var certificate *tls.CertificateVerificationError
	var record tls.RecordHeaderError
	var alert tls.AlertError
	var timeout interface{ Timeout() bool }
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused the connection: nothing is listening there"
	case errors.As(err, &dns):
		return "has a host name that cannot be resolved"
	case errors.As(err, &certificate):
		return "presented an untrusted certificate: " +
			strings.TrimPrefix(certificate.Err.Error(), "x509: ")
	case certificateAlert(err) == "certificate required":
		return "requires a client certificate"
	case certificateAlert(err) != "":
		return "refused the client certificate: " + certificateAlert(err)
	case errors.As(err, &record), errors.Is(err, http.ErrSchemeMismatch):
		return "does not speak TLS: it can be reached only by http://, without a CA"
	case errors.As(err, &alert):
		return "aborted the TLS handshake: " + alert.Error()
	case errors.Is(err, context.Canceled):
		return "had not responded when the call was cancelled"
	case errors.As(err, &timeout) && timeout.Timeout():
		return "timed out"
	case errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), errors.Is(err, io.EOF),
		errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, net.ErrClosed),
		errors.Is(err, errNoConnection):
		return "broke the connection before it responded"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "is unreachable: no route to the host"
	case strings.Contains(err.Error(), "malformed HTTP"):
		return "sent a response that is not HTTP"
	}
	for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) {
		err = next // the innermost says it without the request around it
	}
	return "failed: " + err.Error()
}
