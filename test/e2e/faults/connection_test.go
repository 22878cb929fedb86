package faults

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestDrain: clients push one value after another, each over a connection of its own, until the
// node stops and closes the connections. Every push is answered, and only those with status 200 are
// on the stack.
func TestDrain(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	const clients = 16
	for round, leads := range []bool{true, false, true} {
		c.WaitReady()
		leader := c.WaitLeader()
		others := c.Followers()
		stopped, stays := others[0], others[1]
		if leads {
			stopped = leader
		}
		stack := fmt.Sprint("drained", round)
		pushed := make([]int, clients)
		var busy sync.WaitGroup
		under := make(chan struct{}, clients)
		for i := range clients {
			busy.Go(func() {
				n, err := pushUntilSentAway(stopped.HTTP, stack, i, under)
				if pushed[i] = n; err != nil {
					t.Errorf("round %d, after %d pushes: %v", round, n, err)
				}
			})
		}
		for range clients {
			<-under
		}
		if code := stopped.Stop(); code != 0 {
			t.Errorf("the node exits with %d", code)
		}
		busy.Wait()
		total := 0
		for _, n := range pushed {
			total += n
		}
		if left := e2e.Items(t, stays.URL(), stack); len(left) != total {
			t.Errorf("round %d: %d values are there, %d pushes were answered 200", round, len(left), total)
		}
		stopped.Start()
	}
}

// pushUntilSentAway pushes until the node closes the connection, and returns how many pushes took
// effect. It sends to under once it has begun.
func pushUntilSentAway(address, stack string, client int, under chan<- struct{}) (int, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(proc.Timeout))
	r := bufio.NewReader(conn)
	for n := 0; ; n++ {
		if n == 10 {
			under <- struct{}{}
		}
		value := fmt.Sprintf("%d-%d", client, n)
		fmt.Fprintf(conn, "POST /v1/stacks/%s/push HTTP/1.1\r\nHost: localhost\r\n"+
			"Content-Length: %d\r\n\r\n%s", stack, len(value), value)
		resp, err := http.ReadResponse(r, nil)
		if err != nil {
			return n, err
		}
		body, err := io.ReadAll(resp.Body)
		switch {
		case err != nil:
			return n, err
		case resp.StatusCode == http.StatusOK && !resp.Close:
		case resp.StatusCode == http.StatusOK:
			return n + 1, nil
		case strings.Contains(string(body), `"draining"`) && resp.Close:
			return n, nil
		default:
			return n, errors.New(resp.Status + ": " + string(body))
		}
	}
}

// TestHalfClosed: a client sends all its pushes to a follower, closes its half of the connection,
// and reads the answers: all of them, in order.
func TestHalfClosed(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	c.WaitLeader()
	const pushes = 50
	conn, err := net.Dial("tcp", c.Followers()[0].HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(proc.Timeout))
	go func() {
		for n := range pushes {
			fmt.Fprintf(conn, "POST /v1/stacks/s/push HTTP/1.1\r\nHost: localhost\r\n"+
				"Content-Length: 3\r\n\r\n%03d", n)
		}
		conn.(*net.TCPConn).CloseWrite()
	}()
	r := bufio.NewReader(conn)
	for n := range pushes {
		resp, err := http.ReadResponse(r, nil)
		if err != nil {
			t.Fatalf("answer %d: %v", n, err)
		}
		body, _ := io.ReadAll(resp.Body)
		if !strings.HasPrefix(string(body), fmt.Sprintf(`{"size":%d,`, n+1)) {
			t.Errorf("answer %d: %s %s", n, resp.Status, body)
		}
	}
}
