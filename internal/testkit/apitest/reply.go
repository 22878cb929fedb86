package apitest

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/drystone-store/drystone/internal/gateway"
)

// The outcomes, as they appear in replies.
const NotApplied, Applied, Unknown = "not_applied", "applied", "unknown"

// Reply is an HTTP response whose body has been read.
type Reply struct {
	Status int
	Header http.Header
	Body   string
}

// Want checks status and body.
func (a Reply) Want(t testing.TB, status int, body string) {
	t.Helper()
	if a.Status != status || a.Body != body {
		t.Errorf("got %d %q, want %d %q", a.Status, a.Body, status, body)
	}
}

// WantProblem checks that the reply is an error with the given status, code and outcome, and that
// it has all required fields and headers. It returns the decoded body.
func (a Reply) WantProblem(t testing.TB, status int, code, outcome string) Problem {
	t.Helper()
	var p Problem
	if err := json.Unmarshal([]byte(a.Body), &p); err != nil {
		t.Errorf("got %d %q, which is no problem: %v", a.Status, a.Body, err)
		return p
	}
	tellsIndex := status != http.StatusUnauthorized && status != http.StatusForbidden &&
		code != string(gateway.CodeMalformed)
	if a.Status != status || p.Status != status || p.Code != code || p.Outcome != outcome {
		t.Errorf("got %d %s (%d) %s: %s; want %d %s %s", a.Status, p.Code, p.Status, p.Outcome,
			p.Detail, status, code, outcome)
	}
	if a.Header.Get("Content-Type") != "application/problem+json" || p.Type != "/errors/"+code ||
		p.Title == "" || p.Detail == "" || p.Next == "" || p.RequestID == "" || p.RetrySafe == nil ||
		a.Header.Get("Drystone-Request-Id") != p.RequestID ||
		a.Header.Get("Cache-Control") != "no-store" ||
		(a.Header.Get("Drystone-Index") != "") != tellsIndex {
		t.Errorf("the problem is not whole: %v %s", a.Header, a.Body)
	}
	return p
}

// Problem is the body of an error, decoded.
type Problem struct {
	Type, Title, Detail, Code, Outcome, Next string
	Status                                   int
	RequestID                                string `json:"request_id"`
	RetrySafe                                *bool  `json:"retry_safe"`
}
