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

	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// kept is a connection that a client keeps.
type kept struct {
	t    *testing.T
	conn net.Conn
	r    *bufio.Reader
}

func keepConn(f *apitest.Server, t *testing.T) *kept {
	t.Helper()
	conn, err := net.Dial("tcp", f.Address)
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

// allowDescriptors sets how many descriptors the process may have, as far as the front knows.
func allowDescriptors(f *apitest.Server, n int) { f.Descriptors.Store(int64(n)) }

// descriptors32 allow 12 connections at a time, and 4 that are told so.
const descriptors32 = 32

// TestIdleConnectionsMakeRoom: those who keep a connection without need, or send half a request,
// lose it to those who come. The one used last stays.
func TestIdleConnectionsMakeRoom(t *testing.T) {
	f := apitest.Start(t)
	allowDescriptors(f, descriptors32)
	used := keepConn(f, t)
	used.ask("/livez")
	for i := range 40 {
		k := keepConn(f, t)
		if i%2 == 0 {
			k.send("POST /v1/stacks/s/push HTTP/1.1\r\nHost: loc")
		} else if got := k.ask("/livez"); got != 200 {
			t.Fatalf("connection %d: %d", i, got)
		}
		if got := used.ask("/v1/stacks"); got != 200 {
			t.Fatalf("the connection in use is answered %d after %d others", got, i+1)
		}
	}
	if n := f.Conns.Usage().Open; n > 12 {
		t.Errorf("%d connections are open", n)
	}
	if n := strings.Count(f.Log.String(), "too many connections"); n != 1 {
		t.Errorf("the log has %d lines about it", n)
	}
	allowDescriptors(f, 16) // lowered while the node runs
	f.Conns.Trim()
	if n := f.Conns.Usage().Open; n > 6 {
		t.Errorf("%d connections are open", n)
	}
}

// TestBusyConnectionsStay: who waits for an answer gets it. Those who come are told why they aren't
// served, but for whoever asks whether the node is alive.
func TestBusyConnectionsStay(t *testing.T) {
	f := apitest.Start(t)
	waiting := startWaiters(f, t, 12)
	allowDescriptors(f, descriptors32)
	f.Client.Transport.(*http.Transport).DisableKeepAlives = true
	f.Call("GET", "/livez", nil).Want(t, 200, "ok\n")
	f.Call("GET", "/v1/stacks", nil).WantProblem(t, 429, "overload", "not_applied")
	allowDescriptors(f, 1000)
	for range waiting {
		f.Curl("/v1/stacks/jobs/push", "x")
	}
	for i, k := range waiting {
		if a, err := http.ReadResponse(k.r, nil); err != nil || a.StatusCode != 200 {
			t.Errorf("the connection of waiting client %d: %v", i, err)
		}
	}
}

// TestWaitersLeaveRoom: pops that wait do not keep out the pushes that they wait for.
func TestWaitersLeaveRoom(t *testing.T) {
	f := apitest.Start(t)
	allowDescriptors(f, descriptors32)
	waiting := startWaiters(f, t, 9)
	f.Call("POST", "/v1/stacks/jobs/pop", []byte(`{"wait_ms":60000}`), "Content-Type", "application/json").
		WantProblem(t, 429, "overload", "not_applied")
	for range waiting {
		f.Curl("/v1/stacks/jobs/push", "x")
	}
	for i, k := range waiting {
		if a, err := http.ReadResponse(k.r, nil); err != nil || a.StatusCode != 200 {
			t.Errorf("the connection of waiting client %d: %v", i, err)
		}
	}
	awaitWaiters(f, 0) // a reply arrives a moment before its place is free
	// Without a cluster, pops that race for an item answer that there is none, and items are left.
	f.Call("DELETE", "/v1/stacks/jobs", nil)
	// At the limit a new connection may be refused, or closed for the next one. So begin with none.
	for _, k := range waiting {
		k.conn.Close()
	}
	poll.Eventually(t, "no connection is left", func() bool {
		f.Client.CloseIdleConnections()
		return f.Conns.Usage().Open == 0
	})
	startWaiters(f, t, 9)
}

// TestStalledBodiesMakeRoom: who sends half a body, and then nothing, holds up nobody else.
func TestStalledBodiesMakeRoom(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	f := apitest.Start(t)
	allowDescriptors(f, descriptors32)
	for range 12 {
		keepConn(f, t).send("POST /v1/stacks/jobs/push HTTP/1.1\r\nHost: localhost\r\n" +
			"Drystone-Timeout: 60s\r\nContent-Length: 17\r\n\r\nhalf")
	}
	f.Client.Transport.(*http.Transport).DisableKeepAlives = true
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	poll.Eventually(t, "all upload", func() bool { return f.Conns.Usage().Uploading == 12 })
	for began := time.Now(); ; <-look.C {
		resp, err := f.Client.Get("http://" + f.Address + "/v1/stacks")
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

// startWaiters begins so many pops that wait, each over a connection of its own.
func startWaiters(f *apitest.Server, t *testing.T, n int) (waiting []*kept) {
	t.Helper()
	for range n {
		k := keepConn(f, t)
		k.send("POST " + "/v1/stacks/jobs/pop HTTP/1.1\r\nHost: localhost\r\n" +
			"Content-Type: application/json\r\nContent-Length: 17\r\n\r\n{\"wait_ms\":60000}")
		waiting = append(waiting, k)
	}
	awaitWaiters(f, n)
	return waiting
}

// awaitWaiters returns once so many pops wait.
func awaitWaiters(f *apitest.Server, n int) {
	poll.Eventually(f.T, fmt.Sprint(n, " pops wait"), func() bool {
		return f.Conns.Usage().Waiting == n
	})
}
