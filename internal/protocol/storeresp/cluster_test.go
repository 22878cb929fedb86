package storeresp_test

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/storeresp"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

const timeout = time.Minute

// cluster is nodes in this process, which serve both protocols.
type cluster struct {
	t     *testing.T
	nodes []*server.Server
	resp  []string
}

func startCluster(t *testing.T, size int, change func(*server.Config)) *cluster {
	c := &cluster{t: t}
	start := func(m localcluster.Member) (*server.Server, error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		c.must(err)
		c.resp = append(c.resp, l.Addr().String())
		config := server.Config{
			HTTP: "127.0.0.1:0", Application: storeapi.Application, Routes: storehttp.Routes,
			RESP: l, NewRESP: storeresp.New,
			Node: node.Config{
				ID: m.ID, Dir: m.Dir, Cluster: m.Peers, PeerListen: m.Peer,
				Election: localcluster.StableElection, SegmentBytes: localcluster.SegmentBytes,
				Logger:  slog.New(slog.DiscardHandler),
				Machine: func() statemachine.Machine { return store.New() },
			},
		}
		if change != nil {
			change(&config)
		}
		return server.Start(config)
	}
	servers := localcluster.New(t, size, localcluster.Driver[*server.Server]{
		Start: start, Status: statusOf,
		// The context has ended before the cleanup. A graceful stop of all nodes would take seconds.
		Stop: func(s *server.Server) { s.Close(t.Context()) },
	})
	c.nodes = servers.StartAll()
	servers.AwaitVersion(api.ClusterVersion)
	return c
}

// withoutTimeouts lets large commands finish on a busy machine.
func withoutTimeouts(c *server.Config) { c.RESPWait = timeout }

func statusOf(s *server.Server) api.Status {
	status, _ := s.Gateway().LocalStatus()
	return status
}

func (c *cluster) must(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatal(err)
	}
}

// match fails unless got is want, in which … stands for anything.
func (c *cluster) match(request, got, want string) {
	c.t.Helper()
	pattern := strings.ReplaceAll(regexp.QuoteMeta(want), "…", ".*")
	if !regexp.MustCompile("(?s)^" + pattern + "$").MatchString(got) {
		c.t.Errorf("%.80s: got %.300s, want %s", request, got, want)
	}
}

// http sends "METHOD PATH BODY" to the first node, with an idempotency key unless that is "".
func (c *cluster) http(request, key, want string) {
	c.t.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequest(parts[0], "http://"+c.nodes[0].Address()+parts[1],
		strings.NewReader(parts[2]))
	c.must(err)
	if r.Close = true; key != "" {
		r.Header.Set("Idempotency-Key", key)
	}
	if strings.HasPrefix(parts[2], "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	reply, err := http.DefaultClient.Do(r)
	c.must(err)
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	c.must(err)
	c.match(request, fmt.Sprint(reply.StatusCode, " ", strings.TrimSpace(string(body))), want)
}

type client struct {
	*respclient.Conn
	cluster *cluster
}

// connect connects to a node, counted from 0.
func (c *cluster) connect(node int) client {
	conn, err := respclient.Dial(c.resp[node], timeout)
	c.must(err)
	c.t.Cleanup(func() { conn.Close() })
	return client{conn, c}
}

// send sends inline commands, which "; " separates, in one write.
func (c client) send(commands string) {
	c.cluster.t.Helper()
	_, err := io.WriteString(c, strings.ReplaceAll(commands, "; ", "\r\n")+"\r\n")
	c.cluster.must(err)
}

// expect receives one reply for each part of want, which "; " separates.
func (c client) expect(request, want string) {
	c.cluster.t.Helper()
	for one := range strings.SplitSeq(want, "; ") {
		reply, err := c.Receive()
		c.cluster.must(err)
		c.cluster.match(request, reply.String(), one)
	}
}

// run runs pairs of commands and their replies.
func (c client) run(script ...string) {
	c.cluster.t.Helper()
	for ; len(script) > 0; script = script[2:] {
		c.send(script[0])
		c.expect(script[0], script[1])
	}
}

func (c client) do(command ...string) respclient.Reply {
	c.cluster.t.Helper()
	reply, err := c.Do(command...)
	c.cluster.must(err)
	return reply
}

// awaitBlocked waits until so many clients of this client's node are blocked.
func (c client) awaitBlocked(count int) {
	c.cluster.t.Helper()
	poll.Eventually(c.cluster.t, "blocked clients", func() bool {
		return strings.Contains(c.do("INFO", "clients").Text, fmt.Sprintf("blocked_clients:%d\r", count))
	})
	c.do("TIME") // they have joined their queues by the end of a linearizable read
}

func (c client) expectClosed() {
	c.cluster.t.Helper()
	if reply, err := c.Receive(); err != io.EOF {
		c.cluster.t.Errorf("got %s, %v, and not the end of the connection", reply, err)
	}
}
