package storeresp_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeresp"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// failingHandover is how long a single node holds back writes, since no other node takes over.
const failingHandover = 3 * time.Second

func startHandingOver(t *testing.T) (*cluster, *stallingStore, server.Protocol) {
	var port server.Protocol
	c, s := startStalling(t, func(c *server.Config) {
		c.Node.Election = failingHandover / 2
		c.RESPWait = timeout
		c.NewRESP = func(p server.Port) server.Protocol {
			port = storeresp.New(p)
			return port
		}
	})
	return c, s, port
}

func TestHandoverHoldsBackWrites(t *testing.T) {
	slow.Long(t)
	c, _, port := startHandingOver(t)
	reader, stays, leaves, worker := c.connect(0), c.connect(0), c.connect(0), c.connect(0)
	leaves.run("PING", "+PONG")
	worker.send("BLPOP l 0")
	reader.awaitBlocked(1)

	began := time.Now()
	poll.Eventually(t, "the handover", port.PrepareTransfer)
	stays.send("INCR stays")
	leaves.send("INCR leaves")
	leaves.halfClose()
	c.http("POST /v1/stacks/l/push a", "", "200 …")
	written := reader.do("EXISTS", "stays", "leaves").String()
	waiting := reader.do("LLEN", "l").String()
	if time.Since(began) > failingHandover {
		t.Log("the handover may have ended before the writes arrived")
		return
	}
	if written != ":0" || waiting != ":1" {
		t.Errorf("during the handover, %s keys were written, and %s items wait", written, waiting)
	}

	stays.expect("the held write", ":1")
	worker.expect("the sleeping pop", `["l" "a"]`)
	leaves.expect("the dropped write", "-TRYAGAIN …were not run…")
	leaves.expectClosed()
	reader.run("EXISTS leaves", ":0")
}

func TestHandoverWaitsForWritesInFlight(t *testing.T) {
	slow.Long(t)
	c, s, port := startHandingOver(t)
	r := c.connect(0)
	s.stall(t)
	r.send("INCR n")
	poll.Eventually(t, "the write", s.stalled.Load)
	began := time.Now()
	poll.Eventually(t, "the handover", port.PrepareTransfer)
	if waited := time.Since(began); waited < 2*time.Second {
		t.Errorf("the master may change after %v, with a write in flight", waited)
	}
}

func TestHandoverLetsAPipelineFinish(t *testing.T) {
	c, _, port := startHandingOver(t)
	reader, r := c.connect(0), c.connect(0)
	_, err := io.WriteString(r, "INCR n\r\nINCR")
	c.must(err)
	r.expect("the first part", ":1")

	began := time.Now()
	port.PrepareTransfer()
	time.Sleep(100 * time.Millisecond) // a new pipeline would be held back by now
	r.send(" n")
	poll.Eventually(t, "the handover", port.PrepareTransfer)
	pipelinesMayGoOn := time.Since(began) < time.Second
	if n := reader.do("GET", "n").String(); n != `"2"` && pipelinesMayGoOn {
		t.Errorf("the master may change after %s of the pipeline's 2 writes", n)
	}
	r.expect("the rest", ":2")
}

// A client that half-closes gets a reply to each command that has run, and an error for the rest.
func TestHalfClosedLoadAtAChangeOfTheMaster(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const pushes = 1000 // they arrive in several reads
	c := startCluster(t, 2, func(c *server.Config) { advertiseNames(c); c.RESPWait = timeout })
	c.elect(0, 0, 0, 1)
	older := c.connect(1)
	older.run("PING", "+PONG")
	c.elect(1, 1, 0, 1)
	newer := c.connect(1)
	newer.run("SET k v", "+OK") // a write waits until the handover has ended for this connection

	load := func(r client, list string) (replies int, last string) {
		r.send(strings.Repeat("RPUSH "+list+" x; ", pushes) + "PING")
		r.halfClose()
		for reply, err := r.Receive(); err == nil; reply, err = r.Receive() {
			replies++
			last = reply.String()
		}
		return replies - 1, last
	}
	if replies, last := load(newer, "newer"); replies != pushes || last != "+PONG" {
		t.Errorf("a connection from after the change gets %d replies, and then %s", replies, last)
	}
	replies, last := load(older, "older")
	if replies < pushes {
		c.match("the last reply", last, "-… The client closed its sending side during a change…")
	}
	if !strings.HasPrefix(last, "-UNKNOWN") {
		c.connect(1).run("LLEN older", fmt.Sprint(":", replies))
	}
}
