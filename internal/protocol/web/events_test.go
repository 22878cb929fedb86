package web_test

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// readEvents reads the data of events until one has the text, and returns the last id.
func readEvents(f *apitest.Server, query, last, text string) (data []string, id string) {
	f.T.Helper()
	ctx, cancel := context.WithTimeout(f.T.Context(), 20*time.Second)
	defer cancel()
	url := "http://" + f.Address + "/v1/events" + query
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		f.T.Fatal(err)
	}
	if last != "" {
		r.Header.Set("Last-Event-ID", last)
	}
	reply, err := f.Client.Do(r)
	if err != nil {
		f.T.Fatal(err)
	}
	defer reply.Body.Close()
	for lines := bufio.NewScanner(reply.Body); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), ": ")
		switch name {
		case "id":
			id = value
		case "data":
			if data = append(data, value); strings.Contains(value, text) {
				return data, id
			}
		}
	}
	f.T.Fatalf("%q never came; the last of %d is %q", text, len(data), data[max(0, len(data)-3):])
	return nil, ""
}

func TestEventsResume(t *testing.T) {
	slow.Long(t)
	hub := events.NewHub(1)
	f := apitest.StartWith(t, gateway.Config{Events: hub})
	tell := func(n int) { hub.Tell(events.Skipped{Count: uint64(n)}) }
	tell(1)
	tell(2)
	_, id := readEvents(f, "?local=true&past_ms=60000", "", `"count":2`)
	tell(3)
	if data, _ := readEvents(f, "?local=true", id, `"count":3`); len(data) != 1 {
		t.Errorf("after %s comes %q", id, data)
	}
	for i := range 100_000 {
		tell(i + 100)
	}
	data, _ := readEvents(f, "?local=true", id, `"count":100099`)
	if data[0] != `{"node":1}` || len(data) > 100_000 {
		t.Errorf("after %s, which is long ago, come %d events, first %s", id, len(data), data[0])
	}
	hub = events.NewHub(1) // the node has restarted
	f = apitest.StartWith(t, gateway.Config{Events: hub})
	tell(7)
	if data, _ := readEvents(f, "?local=true", id, `"count":7`); data[0] != `{"node":1}` {
		t.Errorf("after a start comes %q", data)
	}
	for _, bad := range []string{"7", "1-x", "1-x-y", "1--2", "a-x-2", "1-x-2."} {
		f.Call("GET", "/v1/events", nil, "Last-Event-ID", bad).
			WantProblem(t, 400, "bad_request", "not_applied")
	}
}

// The stream reports why a node sends no events: it is dead or frozen, or refuses the request.
func TestEventsOfAbsentNodes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	f := apitest.StartWith(t, gateway.Config{Events: events.NewHub(1)})
	f.API.Config().Others = httpclient.Direct.Transport
	frozen, err := net.Listen("tcp", "127.0.0.1:0") // the system takes connections for it
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	dead, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dead.Close()
	refusing := httptest.NewServer(http.NotFoundHandler())
	defer refusing.Close()
	f.Service.With(func(s *webtest.Service) {
		s.View.Members = []api.MemberStatus{
			{ID: 1}, {ID: 2, HTTP: dead.Addr().String()}, {ID: 3, HTTP: frozen.Addr().String()},
			{ID: 4, HTTP: refusing.URL + "/"}, {ID: 5},
		}
	})
	for _, part := range []string{
		`"node":2,"kind":"node","up":false,"paused":false,"health":"","reason":"node 2 does not respond"`,
		`"node":3,"kind":"node","up":true,"paused":true,`,
		`"node":4,"kind":"node","up":true,"paused":false,"health":"","reason":"node 4 refused the`,
		`"node":5,"kind":"node","up":false,"paused":false,"health":"","reason":"the address of node 5`,
	} {
		readEvents(f, "", "", part)
	}
}

// A node outside the cluster has not tried to reach the nodes that it lists.
func TestEventsOfUnknownNodes(t *testing.T) {
	f := apitest.StartWith(t, gateway.Config{Events: events.NewHub(1)})
	f.API.Config().Others = httpclient.Direct.Transport
	f.Service.With(func(s *webtest.Service) {
		s.View.Health = api.HealthQuarantined
		s.View.Members = []api.MemberStatus{{ID: 1}, {ID: 2}}
	})
	readEvents(f, "", "", `"node":2,"kind":"node","up":false,"paused":false,"health":"unknown"`)
}

// A sign of life takes the place of no event.
func TestEventsAfterSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub := events.NewHub(1)
		a := webtest.NewAPIWith(webtest.New(), gateway.Config{Events: hub}, web.Config{})
		ctx, leave := context.WithCancel(t.Context())
		reply, ended := httptest.NewRecorder(), make(chan struct{})
		go func() {
			defer close(ended)
			r := httptest.NewRequestWithContext(ctx, http.MethodGet,
				"http://localhost/v1/events?local=true", nil)
			a.ServeHTTP(reply, r)
		}()
		time.Sleep(web.KeepAliveInterval - web.FlushInterval/2)
		hub.Tell(events.Skipped{Count: 7})
		time.Sleep(2*web.KeepAliveInterval + web.FlushInterval)
		leave()
		<-ended
		if text := reply.Body.String(); !strings.Contains(text, `"count":7`) ||
			!strings.HasSuffix(text, "\n\n:\n\n") {
			t.Errorf("it sends %q", text)
		}
	})
}
