package limits

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestTLSSilentConnections: a node with 256 file descriptors gets 5,000 connections on each port
// from 127.0.0.2, which stay silent or stop within the handshake. Clients with a token are served
// on old and on new connections, and a peer that restarts connects again.
func TestTLSSilentConnections(t *testing.T) {
	const connections = 5000
	if sockets.Descriptors() < 2*connections+1000 {
		slow.Lacks(t, "11,000 file descriptors")
	}
	certs := proc.NewCerts(t)
	c := proc.StartSecure(t, proc.Options{}, certs)
	n, other := c.WaitLeader(), c.Followers()[0]
	err := unix.Prlimit(n.Pid(), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 256, Max: 256}, nil)
	if err != nil {
		t.Fatal(err)
	}
	idle, err := tls.Dial("tcp", n.HTTP, certs.TLS)
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	useIdle := func() {
		fmt.Fprintf(idle, "GET /v1/status HTTP/1.1\r\nHost: localhost\r\n"+
			"Authorization: Bearer %s\r\n\r\n", certs.Token)
		reply, err := http.ReadResponse(bufio.NewReader(idle), nil)
		if err != nil || reply.StatusCode != http.StatusOK {
			t.Fatalf("on the oldest connection, which has shown a token: %v %v", reply, err)
		}
		io.Copy(io.Discard, reply.Body)
	}
	useIdle()
	load, url := e2e.NewPushers(t), n.URL()+"/v1/stacks/secure/push"
	load.Add(func(value string) error {
		if status, reply := e2e.CallOnce(certs.TLS, certs.Token, "POST", url, value); status != 200 {
			return fmt.Errorf("%d %s", status, reply)
		}
		return nil
	})
	other.Stop()

	hello := clientHello(t)
	var opening sync.WaitGroup
	for _, address := range []string{n.HTTP, n.Peer} {
		opening.Go(func() {
			from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
			for i := range connections {
				conn, err := from.Dial("tcp", address)
				if err != nil {
					t.Errorf("connection %d to %s: %v", i, address, err)
					return
				}
				t.Cleanup(func() { conn.Close() })
				conn.Write(hello[:[]int{0, 1, len(hello) / 2, len(hello)}[i%4]])
			}
		})
	}
	other.Start()
	opening.Wait()
	other.WaitReady()
	useIdle()
	load.Check(e2e.SecureClient(t, n, certs.TLS, certs.Token))
	n.WaitStatus("health", func(s api.Status) bool { return s.Health == api.HealthOK })
	log := n.Log()
	lines := strings.Count(log, "\n")
	if lines > 50 || !strings.Contains(log, "too many connections") {
		t.Errorf("the log has %d lines, and must report the limit once", lines)
	}
}

// clientHello returns the first message of a TLS handshake.
func clientHello(t *testing.T) []byte {
	near, far := net.Pipe()
	defer far.Close()
	go tls.Client(near, &tls.Config{ServerName: "localhost"}).Handshake()
	hello := make([]byte, 16<<10)
	n, err := far.Read(hello)
	if err != nil {
		t.Fatal(err)
	}
	return hello[:n]
}
