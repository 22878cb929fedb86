package storehttp_test

import (
	"io"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// connectEventSource sends the request of an EventSource whose last event ID is last.
func connectEventSource(f *apitest.Server, target, last string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(f.T.Context(), "GET", "http://"+f.Address+target, nil)
	if err != nil {
		f.T.Fatal(err)
	}
	r.Close = true
	r.Header.Set("Accept", "text/event-stream")
	if last != "" {
		r.Header.Set("Last-Event-ID", last)
	}
	return http.DefaultClient.Do(r)
}

// emptyStream has a delay and a comment, but no ID and no blank line, which would change the ID.
var emptyStream = regexp.MustCompile(`^retry: 2000\n: ([a-z_]+): .*\n$`)

func wantEmptyStream(f *apitest.Server, target, last string, code api.Code) {
	f.T.Helper()
	began := time.Now()
	reply, err := connectEventSource(f, target, last)
	if err != nil {
		f.T.Fatal(err)
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	match := emptyStream.FindSubmatch(body)
	if err != nil || reply.StatusCode != 200 || match == nil || api.Code(match[1]) != code ||
		reply.Header.Get("Content-Type") != "text/event-stream" {
		f.T.Errorf("%s: got %d %v %q, %v", target, reply.StatusCode, reply.Header, body, err)
	}
	if time.Since(began) < time.Second {
		f.T.Errorf("%s: a client that reconnects at once would be in a busy loop", target)
	}
}

func TestEventSourceRetriesTransientErrors(t *testing.T) {
	for _, code := range []api.Code{
		api.CodeNoLeader, api.CodeDraining, api.CodeOverload, api.CodeQuarantined,
	} {
		t.Run(string(code), func(t *testing.T) {
			t.Parallel()
			f := apitest.Start(t)
			f.Service.With(func(s *webtest.Service) { s.Refuse = code })
			wantEmptyStream(f, "/v1/watch", "1", code)
			// Without a position, an open stream would hide the changes before the next request.
			for _, target := range []string{"/v1/watch", "/v1/watch?key=k&queue=true"} {
				if reply, err := connectEventSource(f, target, ""); err == nil {
					reply.Body.Close()
					t.Errorf("%s: got %s, want a network error", target, reply.Status)
				}
			}
		})
	}
}

func TestEventSourceRetriesFromItsParameter(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.Refuse = api.CodeNoLeader })
	wantEmptyStream(f, "/v1/watch?from=1", "", api.CodeNoLeader)
}

func TestEventSourceRetriesNodeEvents(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.StatusErr = io.ErrClosedPipe })
	if reply, err := connectEventSource(f, "/v1/events", ""); err == nil {
		reply.Body.Close()
		t.Errorf("got %s, want a network error", reply.Status)
	}
	wantEmptyStream(f, "/v1/events", events.Cursor{1: events.NewHub(1).Now()}.String(), "internal")
}

func TestEventSourceGetsPermanentErrors(t *testing.T) {
	f := apitest.Start(t)
	f.Call("GET", "/v1/watch?from=9", nil, "Accept", "text/event-stream").
		WantProblem(t, 410, "compacted", "not_applied")
	f.Call("GET", "/v1/events", nil, "Accept", "text/event-stream", "Last-Event-ID", "?").
		WantProblem(t, 400, "bad_request", "not_applied")
}

func TestEventSourceRuleSparesOtherRequests(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.Refuse = api.CodeNoLeader })
	for _, c := range []struct{ target, accept string }{
		{"/v1/watch?from=1", "*/*"},
		{"/v1/watch?from=1", "text/event-stream, application/problem+json"},
		{"/v1/kv/a", "text/event-stream"},
	} {
		f.Call("GET", c.target, nil, "Accept", c.accept).WantProblem(t, 503, "no_leader", "not_applied")
	}
}

// nginx would take an aborted connection for a failure of the node.
func TestEventSourceIsNotAbortedBehindAProxy(t *testing.T) {
	t.Parallel()
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.Refuse = api.CodeNoLeader })
	headers := []string{"Accept", "text/event-stream", "X-Forwarded-For", "192.0.2.1"}
	f.Call("GET", "/v1/watch", nil, headers...).WantProblem(t, 503, "no_leader", "not_applied")
	if reply := f.Call("GET", "/v1/watch?from=1", nil, headers...); reply.Status != 200 {
		t.Errorf("a request with a start position got %d", reply.Status)
	}
}

func TestEventSourceKeepsItsIDWithinAWrite(t *testing.T) {
	f := apitest.Start(t)
	f.JSON("POST", "/v1/txn", `{"then":[{"do":"incr","key":"a"},{"do":"incr","key":"b"}]}`)
	w := startWatch(f, "?prefix=a", "2.1")
	if !w.lines.Scan() || w.lines.Text() != "id: 2.1" {
		t.Errorf("the stream begins with %q", w.lines.Text())
	}
}
