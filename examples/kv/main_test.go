package main

import (
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/drystonetest"
)

// node is one of three nodes in this process.
type node struct {
	options drystone.Options
	log     *drystone.Log
}

func (n *node) open(t *testing.T) {
	t.Helper()
	var err error
	if n.log, err = drystone.OpenLog(n.options); err != nil {
		t.Fatal(err)
	}
	go apply(n.log)
	t.Cleanup(func() { n.log.Close() })
}

// ask sends a request to a node, and returns the answer.
func (n *node) ask(t *testing.T, id, method, name, value string) string {
	t.Helper()
	answer := httptest.NewRecorder()
	request := httptest.NewRequest(method, name, strings.NewReader(value))
	request.Header.Set("Request-Id", id)
	handler(n.log)(answer, request)
	body, _ := io.ReadAll(answer.Body)
	if answer.Code != 200 {
		t.Fatalf("%s %s: %d %s", method, name, answer.Code, body)
	}
	return string(body)
}

// The cluster keeps serving while any one node is down, and that node catches up after its restart.
func TestOneOfThreeMayStop(t *testing.T) {
	var nodes []*node
	cluster := make([]string, 3)
	for i := range cluster {
		l, err := net.Listen("tcp", "127.0.0.1:0") // finds a free port
		if err != nil {
			t.Fatal(err)
		}
		cluster[i] = l.Addr().String()
		l.Close()
	}
	for i := range cluster {
		n := &node{options: drystone.Options{ID: uint64(i + 1), Dir: t.TempDir(), Cluster: cluster}}
		n.open(t)
		nodes = append(nodes, n)
	}
	nodes[0].ask(t, "", "PUT", "/color", "gr")
	want := "gr"
	for i, stopped := range nodes {
		if err := stopped.log.Close(); err != nil {
			t.Fatal(err)
		}
		want += fmt.Sprint(i)
		if got := nodes[(i+1)%3].ask(t, want, "POST", "/color", fmt.Sprint(i)); got != want {
			t.Errorf("without node %d it is %q, not %q", i+1, got, want)
		}
		stopped.open(t)
		stopped.ask(t, want, "POST", "/color", fmt.Sprint(i)) // a retry appends nothing
		if got := stopped.ask(t, "", "GET", "/color", ""); got != want {
			t.Errorf("node %d has %q again, not %q", i+1, got, want)
		}
	}
}

func TestLoop(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) { apply(c.OpenLog()) },
		"GET\n/color\n", "PUT\n/color\ngr", "POST\n/size\n1", "POST\n/color\neen", "GET\n/size\n")
}
