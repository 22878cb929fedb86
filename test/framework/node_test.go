package framework

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// Nodes can be mounted in the user's own HTTP servers. Clients and the command line discover all of
// them from one URL.
//
// The test runs in real time, because its HTTP servers have sockets.
func TestNodeMounted(t *testing.T) {
	t.Parallel()
	s := newJobs()
	urls := make([]string, 3)
	onTCP.newCluster(t, len(urls), func(i int, o drystone.Options) (*drystone.Node, error) {
		mux := http.NewServeMux()
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		urls[i] = server.URL + "/our/jobs"
		o.URL = urls[i] + "/"
		o.Flags = append(o.Flags, "--insecure-bind")
		n, err := s.app.Start(o)
		if err == nil {
			mux.Handle("/our/jobs/", http.StripPrefix("/our/jobs", n))
		}
		return n, err
	})
	ctx := within(t, time.Minute)
	c, err := client.New(client.Options{Endpoints: urls[:1]})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := s.add.Call(ctx, c, "one"); err != nil {
		t.Error(err)
	}
	described, err := http.Get(urls[0] + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer described.Body.Close()
	text, _ := io.ReadAll(described.Body)
	for _, want := range []string{`"url": "/our/jobs"`, `"title": "jobs"`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("openapi.json lacks %s", want)
		}
	}
	if strings.Contains(string(text), `"license"`) {
		t.Error("openapi.json gives the service a license that its author has not chosen")
	}
	promote := c.With(client.CallOptions{WriteOptions: client.WriteOptions{NoKey: true}})
	var e *client.Error
	if err := promote.Write(ctx, "members/9/promote", nil, nil); !errors.As(err, &e) ||
		!strings.Contains(e.Next, "`jobs member list`") {
		t.Errorf("the advice has no command of this program: %#v", err)
	}
	poll.Eventually(t, "the cluster is healthy", func() bool {
		return exec.CommandContext(ctx, "jobs", "--endpoints", urls[0], "status", "--check").Run() == nil
	})
	known := slices.Sorted(slices.Values(c.Endpoints()))
	if slices.Sort(urls); !slices.Equal(known, urls) {
		t.Errorf("the client knows %q, and the nodes are at %q", known, urls)
	}
	for line, want := range map[string]string{
		"left": "1\n", "status --check": "3 of 3 voters available", "member list": urls[2],
	} {
		typed := append([]string{"--endpoints", urls[0] + "/"}, strings.Fields(line)...)
		out, err := exec.CommandContext(ctx, "jobs", typed...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), strings.TrimPrefix(want, "http://")) {
			t.Errorf("jobs %s: %v: %s\n  instead of %s", line, err, out, want)
		}
	}
}

func TestNodeMountedWithInvalidURL(t *testing.T) {
	_, err := newJobs().app.Start(drystone.Options{Dir: t.TempDir(), URL: "ftp://example.com/jobs"})
	if err == nil || !strings.Contains(err.Error(), `Options.URL: "ftp://example.com/jobs": `) {
		t.Error(err)
	}
}

// A node that knows the commit index is still not ready while it applies the entries that it
// missed.
func TestNodeReadyAfterCatchingUp(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		slow := make(chan struct{})
		goOn := sync.OnceFunc(func() { close(slow) })
		defer goOn()
		c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
			app := drystone.New[votes]("votes")
			drystone.Write(app, "work", func(*votes, *drystone.Context, drystone.None) (int, error) {
				if i == 2 {
					<-slow
				}
				return 0, nil
			})
			return app.Start(o)
		})
		c.Converge()
		c.stop(2)
		if err := c.node(0).Write(t.Context(), "work", nil, nil); err != nil {
			t.Fatal(err)
		}
		c.start(2)
		ready := func() bool {
			answer := httptest.NewRecorder()
			c.node(2).ServeHTTP(answer, httptest.NewRequest("GET", "http://localhost/readyz", nil))
			return answer.Code == http.StatusOK
		}
		poll.Eventually(t, "the node has heard how far the others are", func() bool {
			s, _ := serverOf(c.node(2)).Node().Status(t.Context(), 0)
			return s.StaleMs != api.NeverHeardMs
		})
		if ready() {
			t.Error("it is ready before it has executed the log")
		}
		goOn()
		poll.Eventually(t, "it is ready", ready)
	})
}

// A node can join a running cluster, and then serves reads and writes.
func TestNodeJoinsCluster(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		s := newJobs()
		c := newCluster(t, 1, s.start)
		ctx := within(t, time.Minute)
		if _, err := s.add.Call(ctx, c.node(0), "job"); err != nil {
			t.Fatal(err)
		}
		for i := range 2 {
			n, err := s.app.Start(connect(c.network, drystone.Options{
				ID: uint64(i + 2), Dir: t.TempDir(), Join: true, Cluster: []string{c.options[0].Peer},
				Peer: pipenet.NewAddress(),
			}))
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			if left, err := s.left.Call(ctx, n, nil); err != nil || left != 1 {
				t.Errorf("the new node %d has %d jobs, %v", i+2, left, err)
			}
			if _, err := s.add.Call(ctx, n, ""); !errors.Is(err, &drystone.Error{Code: "refused"}) {
				t.Errorf("the new node %d writes: %v", i+2, err)
			}
		}
	})
}
