package contract

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// header is one in brackets, as in [If-None-Match: *].
var header = regexp.MustCompile(`^\[([\w-]+): ([^\]]*)\] ?`)

// headers takes those off that a text begins with.
func headers(text string) (all [][2]string, rest string) {
	for {
		found := header.FindStringSubmatch(text)
		if found == nil {
			return all, text
		}
		all, text = append(all, [2]string{found[1], found[2]}), text[len(found[0]):]
	}
}

// call sends a request and compares the answer. A request is a method, a path, headers in brackets
// and a body, which is JSON if it begins with a brace, unless a header says otherwise. An answer is
// a status, headers and a body; that of an error is its code and what became of the request.
func call(t *testing.T, node, asked, want string, m memory) (got string, ok bool) {
	return exchange(t, node, asked, want, m, false)
}

// callAndClose is like call, but sends "Connection: close". A node leaves such a request to
// net/http.
func callAndClose(t *testing.T, node, asked, want string, m memory) (got string, ok bool) {
	return exchange(t, node, asked, want, m, true)
}

func exchange(t *testing.T, node, asked, want string, m memory, closes bool) (got string, ok bool) {
	method, rest, _ := strings.Cut(asked, " ")
	path, rest, _ := strings.Cut(rest, " ")
	sent, body := headers(rest)
	ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, node+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Close = closes
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	for _, h := range sent {
		if r.Header.Set(h[0], h[1]); h[0] == "Host" {
			r.Host = h[1]
		}
	}
	a, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		t.Fatalf("%s: %v", asked, err)
	}
	defer a.Body.Close()
	text := read(a, want, m)
	for one := range strings.SplitSeq(want, " or ") {
		status, rest, _ := strings.Cut(one, " ")
		expected, body := headers(rest)
		same := fmt.Sprint(a.StatusCode) == status && m.matches(body, text)
		for _, h := range expected {
			same = same && m.matches(h[1], a.Header.Get(h[0]))
		}
		ok = ok || same
	}
	return fmt.Sprintf("%d %v %s", a.StatusCode, a.Header, text), ok
}

// read reads an answer. Events never end, so it reads them until they are as wanted.
func read(a *http.Response, want string, m memory) string {
	if strings.HasPrefix(a.Header.Get("Content-Type"), "application/problem+json") {
		return problem(a)
	}
	_, want, _ = strings.Cut(want, " ")
	_, want = headers(want)
	events := a.Header.Get("Content-Type") == "text/event-stream"
	var text strings.Builder
	for piece := make([]byte, 4096); ; {
		n, err := a.Body.Read(piece)
		text.Write(piece[:n])
		switch got := spaced(text.String()); {
		case err != nil && err != io.EOF:
			return got + " and then " + err.Error()
		case err != nil, events && m.matches(want, got):
			return got
		}
	}
}

// problem reads an error, which has all that is promised of every one.
func problem(a *http.Response) (got string) {
	var p struct {
		Type, Title, Detail, Code, Outcome, Next string
		Status, Step                             int
		RequestID                                string `json:"request_id"`
		RetrySafe                                *bool  `json:"retry_safe"`
	}
	text, err := io.ReadAll(a.Body)
	if err != nil || json.Unmarshal(text, &p) != nil || p.Type == "" || p.Title == "" ||
		p.Detail == "" || p.Next == "" || p.RequestID == "" || p.RetrySafe == nil ||
		p.Status != a.StatusCode {
		return "an error that lacks something: " + string(text)
	}
	got = p.Code + " " + p.Outcome
	if p.Step > 0 {
		got += fmt.Sprintf(" step %d", p.Step)
	}
	return got
}
