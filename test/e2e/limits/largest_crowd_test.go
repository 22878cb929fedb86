package limits

import (
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var largestConnections = flag.Int("largest.connections", 700,
	"connections of TestLargestCrowd for each request")

// stalled is what each connection of a crowd sends, before it stalls.
type stalled struct {
	name, sent string
	resp       bool
	belowTLS   bool
}

// stalledRequests returns the requests that make a node hold most without the byte budget. token
// may be "".
func stalledRequests(token string) []stalled {
	var auth, header, fields string
	if token != "" {
		auth, header = "AUTH "+token+"\r\n", "Authorization: Bearer "+token+"\r\n"
	}
	header = " HTTP/1.1\r\nHost: localhost\r\nDrystone-Timeout: 60s\r\n" + header
	for i := 0; len(fields) < 60<<10; i++ {
		fields += fmt.Sprintf("%x:\r\n", i)
	}
	value := strings.Repeat("v", 30<<10)
	all := []stalled{
		{name: "a part of a line", sent: auth + strings.Repeat("x", 64<<10), resp: true},
		{name: "a part of many header fields", sent: "GET /livez" + header + fields},
	}
	if token == "" {
		record := "\x16\x03\x01\x40\x00"
		hello := record + "\x01\x00\xff\xff" + strings.Repeat("\x00", 16<<10-4) +
			strings.Repeat(record+strings.Repeat("\x00", 16<<10), 2) + record
		return append(all, stalled{name: "a part of a TLS handshake", sent: hello, belowTLS: true})
	}
	return append(all,
		stalled{name: "a backlog behind BLPOP", resp: true, sent: auth +
			string(respclient.Encode([]string{"ECHO", value})) + "BLPOP none 0\r\nECHO " + value},
		stalled{name: "an open MULTI", resp: true, sent: auth + "MULTI\r\n" +
			strings.Repeat("SET k "+value+"\r\n", 2)},
		stalled{name: "a part of a body", sent: "PUT /v1/kv/k" + header +
			"Content-Length: 32768\r\n\r\n" + value},
		stalled{name: "a blocked pop with many fields", sent: "POST /v1/stacks/none/pop" + header +
			fields + "Content-Type: application/json\r\nContent-Length: 17\r\n\r\n" + `{"wait_ms":60000}`})
}

// TestLargestCrowd is TestLargest for thousands of connections with requests that are too small for
// the byte budget, with and without a token and TLS. A node of 512 MiB does not end, answers an
// ordinary client meanwhile, and closes the connections that show no token.
func TestLargestCrowd(t *testing.T) {
	slow.Nightly(t)
	if sockets.Descriptors() < *largestConnections+1000 {
		slow.Lacks(t, "file descriptors for a crowd")
	}
	binary, certs := withMemory(t, proc.Binary(t), 512), proc.NewCerts(t)
	for _, secure := range []bool{false, true} {
		o := proc.Options{Nodes: 1, RESP: true, Binary: binary}
		c := crowded{token: certs.Token}
		if o.Flags = []string{"--tokens", filepath.Join(certs.Dir, "tokens")}; secure {
			o.Flags, c.tls = []string{"--certs", certs.Dir}, certs.TLS.Clone()
			c.tls.ServerName, c.tls.CurvePreferences = "127.0.0.1", []tls.CurveID{tls.X25519}
		}
		c.limited = limited{proc.New(t, o), t}
		if secure {
			c.Node(1).Secure(certs.TLS, certs.Token)
		}
		c.Node(1).Start()
		c.Node(1).WaitReady()
		for _, token := range []string{certs.Token, ""} {
			requests := stalledRequests(token)
			for i, r := range requests {
				if secure || !r.belowTLS {
					took := c.stallAll(r, token == "" && i == len(requests)-1)
					t.Logf("TLS %-5v token %-5v %-30s an ordinary request took %v; %d MiB at most", secure,
						token != "", r.name, took, peakRSS(c.Node(1)))
				}
			}
		}
	}
}

type crowded struct {
	limited
	token string
	tls   *tls.Config // nil: the node has no TLS
}

// stallAll connects a crowd, and then an ordinary client, and returns how long that one took. With
// awaitEnd, the node must close the crowd's connections.
func (c crowded) stallAll(r stalled, awaitEnd bool) (took time.Duration) {
	address, conns := c.Node(1).HTTP, make([]net.Conn, *largestConnections)
	if r.resp {
		address = c.Node(1).RESP
	}
	const dialers = 8
	var all sync.WaitGroup
	for first := range dialers {
		all.Go(func() {
			for i := first; i < len(conns); i += dialers {
				conn, err := net.DialTimeout("tcp", address, proc.Timeout)
				if err != nil {
					return
				}
				conns[i] = conn
				if conn.SetDeadline(time.Now().Add(proc.Timeout)); c.tls != nil && !r.belowTLS {
					conn = tls.Client(conn, c.tls)
				}
				io.WriteString(conn, r.sent) // the node may close the connection
			}
		})
	}
	all.Wait()
	began := time.Now()
	c.putOrdinary(r.name)
	took = time.Since(began).Round(time.Millisecond)
	for _, conn := range conns {
		if conn == nil {
			c.t.Fatalf("%s: a client could not connect", r.name)
		}
		if awaitEnd {
			if _, err := io.Copy(io.Discard, conn); os.IsTimeout(err) {
				c.t.Fatalf("%s: a connection without a token stays open", r.name)
			}
		}
		conn.Close()
	}
	c.alive(r.name)
	return took
}

func (c crowded) putOrdinary(when string) {
	client := http.Client{Transport: &http.Transport{TLSClientConfig: c.tls, DisableKeepAlives: true}}
	var seen any
	// At the limit on connections, a new one may be refused, or closed for the next one.
	for end, again := time.Now().Add(proc.Timeout), time.Tick(100*time.Millisecond); ; <-again {
		request, _ := http.NewRequest("PUT", c.Node(1).URL()+"/v1/kv/ordinary", strings.NewReader("1"))
		request.Header.Set("Authorization", "Bearer "+c.token)
		reply, err := client.Do(request)
		if seen = err; err == nil {
			reply.Body.Close()
			if seen = reply.Status; reply.StatusCode == 200 {
				return
			}
		}
		if c.alive(when); time.Now().After(end) {
			c.t.Fatalf("%s: an ordinary client gets %v", when, seen)
		}
	}
}
