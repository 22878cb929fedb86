package bench

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// server stands for a node, and keeps the requests that it gets.
type server struct {
	*httptest.Server
	node *webtest.Service
	mu   sync.Mutex
	seen []*http.Request
	done chan struct{} // closed when it has seen enough
}

func newServer(t *testing.T) *server {
	s := &server{node: webtest.New(), done: make(chan struct{})}
	api := webtest.NewAPI(s.node)
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		if s.seen = append(s.seen, r); len(s.seen) == 100 {
			close(s.done)
		}
		s.mu.Unlock()
		api.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s
}

// run measures until the server has seen enough.
func (s *server) run(t *testing.T, o Options) (*Result, error) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		select {
		case <-s.done:
			cancel()
		case <-ctx.Done():
		}
	}()
	o.Endpoints, o.Connections, o.ValueBytes = []string{s.Listener.Addr().String()}, 3, 5
	o.For, o.Timeout = time.Hour, 10*time.Second
	return Run(ctx, o)
}

func TestEachRequestHasItsKeyAndNothingIsLeft(t *testing.T) {
	s := newServer(t)
	r, err := s.run(t, Options{Keyed: true, Mix: Mix{Push: 1, Pop: 1}})
	if err != nil {
		t.Fatal(err)
	}
	if r.Push.Count == 0 || r.Pop.Count == 0 || len(r.Errors) > 0 || r.Push.P50 > r.Push.Max {
		t.Errorf("%+v, pop %+v", r, r.Pop)
	}
	keys, measured := map[string]bool{}, s.seen[1:len(s.seen)-1]
	for _, r := range measured {
		keys[r.Header.Get("Idempotency-Key")] = true
	}
	if last := s.seen[len(s.seen)-1]; last.Method != "DELETE" || len(keys) != len(measured) {
		t.Errorf("%d keys for %d requests, the last a %s", len(keys), len(measured), last.Method)
	}
}

func TestMixFindsItsKeysAndDeletesThem(t *testing.T) {
	s := newServer(t)
	r, err := s.run(t, Options{Mix: Mix{Put: 1, Get: 3}, Keys: 7, Percentiles: []float64{99.9}})
	if err != nil {
		t.Fatal(err)
	}
	if r.Push.Count > 0 || r.Put.Count == 0 || r.Get.Count <= r.Put.Count || len(r.Errors) > 0 ||
		r.Get.Percentiles["99.9"] < r.Get.P99 {
		t.Errorf("%+v, put %+v, get %+v", r, r.Put, r.Get)
	}
	left := map[string]bool{}
	for _, r := range s.seen {
		left[r.URL.Path] = r.Method != "DELETE"
	}
	if len(left) != 7 || slices.Contains(slices.Collect(maps.Values(left)), true) {
		t.Errorf("want 7 keys, all deleted: %v", left)
	}
}

// A late request keeps its scheduled start, and those that nobody takes are counted.
func TestScheduleOmitsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, due, unsent := time.Now().Add(-time.Second), make(chan time.Time), make(chan int)
		go func() { unsent <- schedule(t.Context(), 100, start, start.Add(2*time.Second), due) }()
		for i := range 30 {
			if at, want := (<-due).Sub(start), time.Duration(i)*10*time.Millisecond; at != want {
				t.Errorf("request %d starts at %v, want %v", i, at, want)
			}
		}
		if n := <-unsent; n != 170 {
			t.Errorf("%d of 200 requests are unsent after 30 were taken", n)
		}
	})
}

func TestErrorsAreCountedByCode(t *testing.T) {
	slow.Long(t)
	s := newServer(t)
	s.node.With(func(n *webtest.Service) { n.Refuse = api.CodeNoLeader })
	r, err := s.run(t, Options{})
	if err == nil || !strings.Contains(err.Error(), "cannot delete the temporary stack") ||
		!strings.Contains(err.Error(), ": no_leader") {
		t.Errorf("the stack cannot be deleted, but it says %v", err)
	}
	if r.Push.Count != 0 || r.Errors["no_leader"] == 0 || len(r.Errors) != 1 {
		t.Errorf("%+v", r)
	}
}

// The run is interrupted while its connection waits for the TLS handshake.
func TestInterruptedDialIsNoError(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	runEnded := make(chan struct{})
	var handshakes atomic.Int32
	s := httptest.NewUnstartedServer(webtest.NewAPI(webtest.New()))
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		handshake := handshakes.Add(1)
		if handshake == 2 { // the first one checks that the node is there
			interrupt()
			<-runEnded
		}
		return s.TLS, nil
	}}
	s.StartTLS()
	defer s.Close()
	defer close(runEnded)

	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	access := Access{
		Endpoints: []string{s.Listener.Addr().String()},
		TLS:       &tls.Config{RootCAs: roots},
		Timeout:   10 * time.Second,
	}
	r, err := Run(ctx, Options{Access: access, Connections: 1, For: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Errors) > 0 {
		t.Errorf("the interruption is counted as %v", r.Errors)
	}
}

func TestFailedDialIsCounted(t *testing.T) {
	s := newServer(t)
	ctx, interrupt := context.WithTimeout(t.Context(), time.Minute)
	defer interrupt()
	endpoints := []string{s.Listener.Addr().String(), "127.0.0.1:0"} // nobody can listen on port 0
	o := Options{Access: Access{Endpoints: endpoints, Timeout: 10 * time.Second}}
	o.Connections = 2
	o.For = time.Hour
	o.Progress = func(p Progress) {
		if p.Failures > 0 {
			interrupt()
		}
	}
	r, err := Run(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	if r.Errors["no_connection"] == 0 {
		t.Errorf("the errors are %v", r.Errors)
	}
}

func TestNobodyThere(t *testing.T) {
	s := newServer(t)
	s.Close()
	if r, err := s.run(t, Options{}); err == nil {
		t.Errorf("measured %+v", r)
	}
}

func TestLatencies(t *testing.T) {
	l := NewLatencies()
	for i := range 1000 {
		l.Record(time.Duration(i+1) * time.Millisecond)
	}
	for percent, want := range map[float64]float64{50: 500, 99.9: 999, 100: 1000} {
		if got := l.Percentile(percent); got < want || got > want*1.001 {
			t.Errorf("p%v of 1 to 1000 ms is %v", percent, got)
		}
	}
	l.Record(-time.Second)
	l.Record(1000 * time.Hour)
	if l.Count() != 1002 {
		t.Errorf("%d of 1002 durations are counted", l.Count())
	}
}

func TestMixSpreadsOperations(t *testing.T) {
	m, err := ParseMix(" Put=1, get = 3,pop=0")
	if want := []Operation{Get, Put, Get, Get}; err != nil || !slices.Equal(m.cycle(), want) {
		t.Errorf("the cycle is %v, want %v; error: %v", m.cycle(), want, err)
	}
}

func FuzzParseMix(f *testing.F) {
	for _, list := range []string{"push,pop", "put=1,get=1000", "get=0", "get,get", "get=-1", ""} {
		f.Add(list)
	}
	f.Fuzz(func(t *testing.T, list string) {
		m, err := ParseMix(list)
		var counted Mix
		for _, op := range m.cycle() {
			counted[op]++
		}
		if counted != m || (err == nil) == (m == Mix{}) {
			t.Errorf("the mix %v has the cycle %v; error: %v", m, counted, err)
		}
	})
}
