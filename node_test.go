package drystone_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// Nodes may be mounted in servers of somebody's own. Clients and the command line find all of them
// by the URL of one.
func TestMounted(t *testing.T) {
	t.Parallel()
	s := newJobs()
	urls := make([]string, 3)
	newCluster(t, len(urls), func(i int, o drystone.Options) (*drystone.Node, error) {
		mux := http.NewServeMux()
		server := httptest.NewServer(mux)
		t.Cleanup(server.Close)
		urls[i] = server.URL + "/our/jobs"
		o.URL = urls[i] + "/"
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
	until(t, "the cluster is healthy", func() bool {
		return exec.CommandContext(ctx, "jobs", "--endpoints", urls[0], "status", "--check").Run() == nil
	})
	known := slices.Sorted(slices.Values(c.Endpoints()))
	if slices.Sort(urls); !slices.Equal(known, urls) {
		t.Errorf("the client knows %q, and the nodes are at %q", known, urls)
	}
	for line, want := range map[string]string{
		"left": "1\n", "status --check": "3 of 3 voters answer", "member list": urls[2],
	} {
		typed := append([]string{"--endpoints", urls[0] + "/"}, strings.Fields(line)...)
		out, err := exec.CommandContext(ctx, "jobs", typed...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), strings.TrimPrefix(want, "http://")) {
			t.Errorf("jobs %s: %v: %s\n  instead of %s", line, err, out, want)
		}
	}
}

func TestMountedNowhere(t *testing.T) {
	_, err := newJobs().app.Start(drystone.Options{Dir: t.TempDir(), URL: "ftp://example.com/jobs"})
	if err == nil || !strings.Contains(err.Error(), "Options.URL: ftp://example.com/jobs: ") {
		t.Error(err)
	}
}
