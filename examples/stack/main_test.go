package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/drystonetest"
	"github.com/drystone-store/drystone/internal/testkit/plaintext"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

func TestLoop(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) { newServer(c.OpenLog()).apply() },
		"/sPush 1,9", "/sCreate 1", "/sPop 1", "/sPush 1,10", "/sCreate \xff", "/sPush \xff,\x00\xfe",
		"/sPush 1,20,30", "/sCreate 1", "/sPop 1", "/sPop \xff", "/sPop \xff", "/sPop 1", "nonsense")
}

// The store's test of the routes passes at any node, while leaders are killed. Each request is sent
// twice with its key, and a kill comes between the two.
func TestRoutesThroughKilledLeaders(t *testing.T) {
	c := startCluster(t)
	var down *node
	for i, s := range plaintext.Steps {
		key := fmt.Sprint("step-", i)
		check(t, s, c.call(t, i, s.Route, s.Body, key))
		if i == 11 || i == 15 { // a push and a pop
			if down != nil {
				down.start()
			}
			down = c.killLeader(t)
		}
		check(t, s, c.call(t, i+1, s.Route, s.Body, `"`+key+`"`))
	}
}

// check compares a response with the store's. An error needs the same code, and its outcome.
func check(t *testing.T, s plaintext.Step, r response) {
	t.Helper()
	ok := r.body == s.Reply
	if code, _, _ := strings.Cut(s.Reply, " "); s.Status >= 400 {
		ok = strings.HasPrefix(r.body, code) && strings.HasSuffix(r.body, " Outcome: not_applied.\n") &&
			strings.Count(r.body, "\n") == 1
	}
	if s.Status == 204 {
		ok = ok && r.header.Get("Drystone-Empty") == "true"
	} else {
		ok = ok && r.header.Get("Content-Type") == "text/plain; charset=utf-8"
	}
	if !ok || r.status != s.Status {
		t.Errorf("%s %.40q: got %d %.200q %v, want %d %.200q", s.Route, s.Body, r.status, r.body,
			r.header, s.Status, s.Reply)
	}
}

// The leader is killed while pushes are in flight. Each push is applied once, and its bytes survive
// the snapshots from which all nodes then restart.
func TestPushesSurviveKills(t *testing.T) {
	const writers, pushes = 4, 20
	c := startCluster(t)
	value := func(i int) string { return fmt.Sprint("\xff\x00,", i) }
	var running sync.WaitGroup
	defer running.Wait()
	halfway := make(chan struct{}, writers)
	for w := range writers {
		c.call(t, w, "/sCreate", fmt.Sprint(w), fmt.Sprint("create-", w))
		running.Go(func() {
			for i := 1; i <= pushes; i++ {
				body := fmt.Sprint(w, ",", value(i))
				if i == pushes/2 {
					halfway <- struct{}{}
				}
				r := c.call(t, i, "/sPush", body, fmt.Sprint(w, "-", i))
				check(t, plaintext.Step{Route: "/sPush", Body: body, Status: 200, Reply: fmt.Sprintln(i)}, r)
			}
		})
	}
	<-halfway
	c.killLeader(t)
	running.Wait()
	for _, n := range c {
		n.kill()
	}
	for _, n := range c {
		n.start()
	}
	for w := range writers {
		for i := pushes; i > 0; i-- {
			top := plaintext.Step{Route: "/sTop", Body: fmt.Sprint(w), Status: 200, Reply: value(i) + "\n"}
			check(t, top, c.call(t, i, "/sTop", top.Body, ""))
			check(t, top, c.call(t, i+1, "/sPop", top.Body, fmt.Sprint("pop-", w, "-", i)))
		}
	}
}

// openNode opens a cluster of one node in this process. The caller starts its loop.
func openNode(t *testing.T) *server {
	raft, err := drystone.OpenLog(drystone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raft.Close() })
	return newServer(raft)
}

func serve(ctx context.Context, s *server, method, route, body string, header ...string) response {
	r := httptest.NewRequestWithContext(ctx, method, route, strings.NewReader(body))
	if header != nil {
		r.Header.Set(header[0], header[1])
	}
	w := httptest.NewRecorder()
	s.routes().ServeHTTP(w, r)
	return response{w.Code, w.Header(), w.Body.String()}
}

func TestRefusals(t *testing.T) {
	s := openNode(t)
	go s.apply()
	for _, c := range []struct {
		method, route, body string
		header              []string
		status              int
	}{
		{"POST", "/sCreate", "1", []string{"Idempotency-Key", "a"}, 200},
		{"POST", "/sPush", "1,10", []string{"Idempotency-Key", "a"}, 422},
		{"POST", "/sPush", "1,10", []string{"Idempotency-Key", strings.Repeat("a", 129)}, 400},
		{"POST", "/sPush", "1,10", []string{"Content-Encoding", "gzip"}, 415},
		{"POST", "/sPush", "1,10", []string{"Sec-Fetch-Site", "cross-site"}, 403},
		{"POST", "/sPush", "1," + strings.Repeat("x", 2<<20), nil, 413},
		{"GET", "/sPush", "1,10", nil, 405},
		{"POST", "/sTop", "1", nil, 204},
		{"POST", "/sPush", "1," + strings.Repeat("x", 1<<20), nil, 200},
	} {
		r := serve(t.Context(), s, c.method, c.route, c.body, c.header...)
		if r.status != c.status || strings.Count(r.body, "\n") > 1 {
			t.Errorf("%s %s %v: got %d %q, want %d", c.method, c.route, c.header, r.status, r.body, c.status)
		}
	}
	s.raft.Close()
	for _, route := range []string{"/sPop", "/sTop"} {
		r := serve(t.Context(), s, "POST", route, "1")
		if r.status != 503 || !strings.Contains(r.body, "Outcome: not_applied.") {
			t.Errorf("%s at a stopped node: got %d %q", route, r.status, r.body)
		}
	}
}

// A write that ends between its commit and its result has an unknown outcome. The error names the
// key with which a retry is applied only once.
func TestUnknownOutcome(t *testing.T) {
	s := openNode(t)
	go s.apply()
	serve(t.Context(), s, "POST", "/sCreate", "1")
	for i, c := range []struct {
		key    string
		status int
	}{{"", 409}, {"mine", 504}} {
		ctx, cancel := context.WithCancel(t.Context())
		before := s.raft.Node().Status().Commit
		s.mu.Lock() // stops the loop
		done := make(chan response)
		go func() { done <- serve(ctx, s, "POST", "/sPush", "1,10", "Idempotency-Key", c.key) }()
		poll.Eventually(t, "the push is committed", func() bool {
			return s.raft.Node().Status().Commit > before
		})
		cancel()
		r := <-done
		s.mu.Unlock()
		_, key, found := strings.Cut(r.body, "Outcome: unknown. Retry with Idempotency-Key: ")
		if r.status != c.status || !found {
			t.Fatalf("got %d %q, want %d", r.status, r.body, c.status)
		}
		r = serve(t.Context(), s, "POST", "/sPush", "1,10", "Idempotency-Key", strings.TrimSpace(key))
		if r.body != fmt.Sprintln(i+1) {
			t.Errorf("the retry got %d %q, want the size %d", r.status, r.body, i+1)
		}
	}
}

// A push that parse accepts puts exactly the bytes of its value on the stack that it names.
func FuzzParse(f *testing.F) {
	for _, body := range []string{"1,10", "a b,c,d\r\n", "\xff,\x00", "1,", ",", "1,2\n3"} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		r := httptest.NewRequest("POST", "/sPush", strings.NewReader(body))
		command, err := parse(httptest.NewRecorder(), r)
		if err != nil {
			return
		}
		name, value, _ := strings.Cut(body, ",")
		s := &server{stacks: map[string][]string{name: nil}}
		s.execute(command)
		want := strings.TrimSuffix(strings.TrimSuffix(value, "\n"), "\r")
		if got := s.execute("/sTop " + name); got != resultOK+want {
			t.Errorf("after the push %q, the top is %q", body, got)
		}
	})
}
