package server

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	slow.Overlap()
	goleak.VerifyTestMain(m)
}

// patience is how long a test waits for what must come; it bounds failures only.
const patience = time.Minute

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// alone is the config of a node that is a cluster by itself.
func alone(t *testing.T) Config {
	peers := listen(t)
	return Config{Node: node.Config{
		ID: 1, Cluster: map[uint64]string{1: peers.Addr().String()}, PeerListener: peers,
		Dir: t.TempDir(), Machine: func() statemachine.Machine { return store.New() },
		SegmentBytes: localcluster.SegmentBytes,
	},
		Application: storeapi.Application, Routes: storehttp.Routes}
}

func start(t *testing.T, c Config) *Server {
	t.Helper()
	s, err := Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close(t.Context()) })
	return s
}

// post sends a body until a node takes it, and returns the reply.
func post(t *testing.T, url, body string) string {
	t.Helper()
	var reply []byte
	poll.Eventually(t, url+" accepts a request", func() bool {
		r, err := http.Post(url, "", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		reply, err = io.ReadAll(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		return r.StatusCode != http.StatusServiceUnavailable
	})
	return string(reply)
}

// newCluster returns a cluster of three servers, none of which runs yet.
func newCluster(t *testing.T, changes ...func(*node.Config)) *localcluster.Cluster[*Server] {
	return localcluster.New(t, 3, localcluster.Driver[*Server]{
		Start: func(m localcluster.Member) (*Server, error) {
			c := Config{
				HTTP: "127.0.0.1:0", Application: storeapi.Application, Routes: storehttp.Routes,
				Node: node.Config{
					ID: m.ID, Cluster: m.Peers, PeerListen: m.Peer, Dir: m.Dir,
					Election: localcluster.StableElection, SegmentBytes: localcluster.SegmentBytes,
					Machine: func() statemachine.Machine { return store.New() },
				},
			}
			for _, change := range changes {
				change(&c.Node)
			}
			return Start(c)
		},
		Stop: func(s *Server) { s.Close(t.Context()) },
		Status: func(s *Server) api.Status {
			status, _ := s.Node().Status(t.Context(), 0)
			return status
		},
	})
}

// Three nodes in one process are a cluster. Each ends by itself, and the others go on.
func TestSeveralInOneProcess(t *testing.T) {
	defer http.DefaultClient.CloseIdleConnections()
	servers := newCluster(t).StartAll()
	for i, s := range servers {
		reply := post(t, "http://"+s.Address()+"/v1/stacks/s/push", "x")
		if want := `{"size":` + string(rune('1'+i)); !strings.HasPrefix(reply, want) {
			t.Errorf("node %d answered %s", i+1, reply)
		}
	}
	if err := servers[0].Close(t.Context()); err != nil {
		t.Error(err)
	}
	<-servers[0].Done()
	if err := servers[0].Err(); err != nil {
		t.Errorf("closed, and yet it failed: %v", err)
	}
	reply := post(t, "http://"+servers[1].Address()+"/v1/stacks/s/push", "x")
	if !strings.HasPrefix(reply, `{"size":4`) {
		t.Errorf("without node 1: %s", reply)
	}
}

// The handler works in a server of the caller's own, below a path and under a name of his, with a
// route of the application.
func TestHandlerInAnotherServer(t *testing.T) {
	defer http.DefaultClient.CloseIdleConnections()
	c := alone(t)
	c.Hosts = []string{"https://app.example"}
	c.Routes = func(a *web.API) {
		storehttp.Routes(a)
		a.Handle("GET /hello/{name}", &operation.Description{}, func(x *web.Exchange) {
			if name, ok := x.Name(0); ok {
				x.Send(http.StatusOK, []string{"text/plain"}, []byte("hello "+name))
			}
		})
	}
	s := start(t, c)
	if s.Address() != "" {
		t.Errorf("it listens at %s", s.Address())
	}
	mux := http.NewServeMux()
	mux.Handle("/store/", http.StripPrefix("/store", s.Handler()))
	front := httptest.NewServer(mux)
	defer front.Close()
	r, err := http.NewRequest(http.MethodGet, front.URL+"/store/hello/a%2Fb", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "app.example"
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	if body, err := io.ReadAll(reply.Body); err != nil || string(body) != "hello a/b" {
		t.Errorf("got %d %s, %v", reply.StatusCode, body, err)
	}
	if reply := post(t, front.URL+"/store/v1/stacks/s/push", "x"); !strings.HasPrefix(reply, `{"size":1`) {
		t.Error(reply)
	}
}

// A port in use is an error of Start, which then keeps neither ports nor directory.
func TestBusyPort(t *testing.T) {
	busy := listen(t)
	defer busy.Close()
	c := alone(t)
	c.HTTP = busy.Addr().String()
	if s, err := Start(c); !errors.Is(err, syscall.EADDRINUSE) {
		t.Fatalf("got %v, %v", s, err)
	}
	peers, err := net.Listen("tcp", c.Node.PeerListener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c.Node.PeerListener, c.HTTP = peers, ""
	start(t, c)
}

// A server whose data is damaged ends by itself, and says why.
func TestDamagedData(t *testing.T) {
	slow.Long(t)
	defer http.DefaultClient.CloseIdleConnections()
	c := alone(t)
	c.HTTP = "127.0.0.1:0"
	s := start(t, c)
	for range 3 {
		post(t, "http://"+s.Address()+"/v1/stacks/s/push", strings.Repeat("x", 1000))
	}
	if err := s.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	logs, err := filepath.Glob(filepath.Join(c.Node.Dir, "wal-*"))
	if err != nil || len(logs) == 0 {
		t.Fatal("there is no log", err)
	}
	text, err := os.ReadFile(logs[0])
	if err != nil {
		t.Fatal(err)
	}
	text[strings.Index(string(text), "xxx")] = 'y'
	if err := os.WriteFile(logs[0], text, 0o600); err != nil {
		t.Fatal(err)
	}
	again := c.Node.PeerListener.Addr().String()
	if c.Node.PeerListener, err = net.Listen("tcp", again); err != nil {
		t.Fatal(err)
	}
	s = start(t, c)
	select {
	case <-s.Done():
	case <-time.After(patience):
		t.Fatal("it runs on damaged data")
	}
	var load *LoadError
	var damage *wal.DamageError
	if err := s.Err(); !errors.As(err, &load) || !errors.As(err, &damage) {
		t.Errorf("it ended with %v", err)
	}
	if _, err := net.DialTimeout("tcp", s.Address(), time.Second); err == nil {
		t.Error("it still listens")
	}
}

// TestHangUp: the node ends while it writes an answer. The client still gets the whole answer. A
// request without an answer does not delay the end.
func TestHangUp(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	began, write, never := make(chan struct{}, 2), make(chan struct{}), make(chan struct{})
	front := web.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began <- struct{}{}
		if r.URL.Path == "/never" {
			<-never
			return
		}
		<-write
		w.Header().Set("Content-Length", "6")
		io.WriteString(w, "answer")
	}), func(*http.Request) bool { return true }, nil)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	refused := make(chan error, 1)
	go func() { refused <- front.Serve(listener) }()
	defer front.Close()
	defer close(never)
	type answer struct {
		body string
		err  error
	}
	get := func(path string) <-chan answer {
		answered := make(chan answer, 1)
		go func() {
			r, err := http.Get("http://" + listener.Addr().String() + path)
			if err != nil {
				answered <- answer{err: err}
				return
			}
			defer r.Body.Close()
			body, err := io.ReadAll(r.Body)
			answered <- answer{string(body), err}
		}()
		<-began
		return answered
	}
	late, never1 := get("/late"), get("/never")
	s := &Server{http: front}
	ended := make(chan struct{})
	go func() {
		s.closeConnections()
		close(ended)
	}()
	<-refused
	close(write)
	if a := <-late; a.err != nil || a.body != "answer" {
		t.Errorf("got %q, %v", a.body, a.err)
	}
	<-ended
	if a := <-never1; a.err == nil {
		t.Errorf("got %q of a handler that never answers", a.body)
	}
}
