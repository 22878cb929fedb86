package storeresp_test

import (
	"io"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/poll"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeresp"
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
	leaves.expectClosed()
	reader.run("EXISTS leaves", ":0")
}

func TestHandoverWaitsForWritesInFlight(t *testing.T) {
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
