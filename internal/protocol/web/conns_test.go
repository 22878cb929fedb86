package web_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/poll"
)

// kept is a connection that a client keeps.
type kept struct {
	t    *testing.T
	conn net.Conn
	r    *bufio.Reader
}

func (f *front) keep(t *testing.T) *kept {
	t.Helper()
	conn, err := net.Dial("tcp", f.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(20 * time.Second)) // a server that hangs fails the test
	return &kept{t, conn, bufio.NewReader(conn)}
}

func (k *kept) send(request string) {
	k.t.Helper()
	if _, err := io.WriteString(k.conn, request); err != nil {
		k.t.Fatal(err)
	}
}

// ask sends a request and returns the status of the answer, 0 if the connection ended before.
func (k *kept) ask(path string) int {
	k.t.Helper()
	k.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
	a, err := http.ReadResponse(k.r, nil)
	if err != nil {
		return 0
	}
	io.Copy(io.Discard, a.Body)
	return a.StatusCode
}

// allow sets how many descriptors the process may have, as far as the front knows.
func (f *front) allow(n int) { f.descriptors.Store(int64(n)) }

// descriptors32 allow 12 connections at a time, and 4 that are told so.
const descriptors32 = 32

// TestIdleConnectionsMakeRoom: those who keep a connection without need, or send half a request,
// lose it to those who come. The one used last stays.
func TestIdleConnectionsMakeRoom(t *testing.T) {
	f := newFront(t)
	f.allow(descriptors32)
	used := f.keep(t)
	used.ask("/livez")
	for i := range 40 {
		k := f.keep(t)
		if i%2 == 0 {
			k.send("POST /v1/stacks/s/push HTTP/1.1\r\nHost: loc")
		} else if got := k.ask("/livez"); got != 200 {
			t.Fatalf("connection %d: %d", i, got)
		}
		if got := used.ask("/v1/stacks"); got != 200 {
			t.Fatalf("the connection in use is answered %d after %d others", got, i+1)
		}
	}
	if n := f.conns.Usage().Open; n > 12 {
		t.Errorf("%d connections are open", n)
	}
	if n := strings.Count(f.log.String(), "too many connections"); n != 1 {
		t.Errorf("the log has %d lines about it", n)
	}
	f.allow(16) // lowered while the node runs
	f.conns.Trim()
	if n := f.conns.Usage().Open; n > 6 {
		t.Errorf("%d connections are open", n)
	}
}

// TestBusyConnectionsStay: who waits for an answer gets it. Those who come are told why they aren't
// served, but for whoever asks whether the node is alive.
func TestBusyConnectionsStay(t *testing.T) {
	f := newFront(t)
	waiting := f.wait(t, 12)
	f.allow(descriptors32)
	f.client.Transport.(*http.Transport).DisableKeepAlives = true
	f.call("GET", "/livez", nil).want(t, 200, "ok\n")
	f.call("GET", "/v1/stacks", nil).wantProblem(t, 429, "overload", "not_applied")
	f.allow(1000)
	for range waiting {
		f.curl("/v1/stacks/jobs/push", "x")
	}
	for i, k := range waiting {
		if a, err := http.ReadResponse(k.r, nil); err != nil || a.StatusCode != 200 {
			t.Errorf("the connection of waiting client %d: %v", i, err)
		}
	}
}

// TestWaitersLeaveRoom: pops that wait do not keep out the pushes that they wait for.
func TestWaitersLeaveRoom(t *testing.T) {
	f := newFront(t)
	f.allow(descriptors32)
	waiting := f.wait(t, 9)
	f.call("POST", popJobs, []byte(`{"wait_ms":60000}`), "Content-Type", "application/json").
		wantProblem(t, 429, "overload", "not_applied")
	for range waiting {
		f.curl("/v1/stacks/jobs/push", "x")
	}
	for i, k := range waiting {
		if a, err := http.ReadResponse(k.r, nil); err != nil || a.StatusCode != 200 {
			t.Errorf("the connection of waiting client %d: %v", i, err)
		}
	}
	f.waitFor(0) // a reply arrives a moment before its place is free
	// Without a cluster, pops that race for an item answer that there is none, and items are left.
	f.call("DELETE", "/v1/stacks/jobs", nil)
	// At the limit a new connection may be refused, or closed for the next one. So begin with none.
	for _, k := range waiting {
		k.conn.Close()
	}
	poll.Eventually(t, "no connection is left", func() bool {
		f.client.CloseIdleConnections()
		return f.conns.Usage().Open == 0
	})
	f.wait(t, 9)
}

// TestStalledBodiesMakeRoom: who sends half a body, and then nothing, holds up nobody else.
func TestStalledBodiesMakeRoom(t *testing.T) {
	f := newFront(t)
	f.allow(descriptors32)
	for range 12 {
		f.keep(t).send("POST /v1/stacks/jobs/push HTTP/1.1\r\nHost: localhost\r\n" +
			"Drystone-Timeout: 60s\r\nContent-Length: 17\r\n\r\nhalf")
	}
	f.client.Transport.(*http.Transport).DisableKeepAlives = true
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	poll.Eventually(t, "all upload", func() bool { return f.conns.Usage().Uploading == 12 })
	for began := time.Now(); ; <-look.C {
		resp, err := f.client.Get("http://" + f.address + "/v1/stacks")
		if err == nil {
			resp.Body.Close()
			if resp.StatusCode == 200 {
				return
			}
		}
		if time.Since(began) > 20*time.Second {
			t.Fatalf("refused for 20 s: %v, %v", resp, err)
		}
	}
}

// wait begins so many pops that wait, each over a connection of its own.
func (f *front) wait(t *testing.T, n int) (waiting []*kept) {
	t.Helper()
	for range n {
		k := f.keep(t)
		k.send("POST " + popJobs + " HTTP/1.1\r\nHost: localhost\r\n" +
			"Content-Type: application/json\r\nContent-Length: 17\r\n\r\n{\"wait_ms\":60000}")
		waiting = append(waiting, k)
	}
	f.waitFor(n)
	return waiting
}

// waitFor returns once so many pops wait.
func (f *front) waitFor(n int) {
	poll.Eventually(f.t, fmt.Sprint(n, " pops wait"), func() bool {
		return f.conns.Usage().Waiting == n
	})
}
