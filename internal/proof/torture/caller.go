package torture

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// Error codes of the caller itself; all others come from the node.
const (
	codeUnreachable = "unreachable" // no connection: nothing was sent
	codeNoAnswer    = "no_answer"   // it was sent, and no answer came
	codeStrange     = "strange"     // something came that is no answer
	codeAborted     = "aborted"     // a MULTI was not sent or not executed, because of its WATCH
)

// replyMax is how much of an answer is read, at most.
const replyMax = 16 << 20

// Caller sends single requests to single nodes. It repeats nothing: its user does that, and writes
// down each attempt. It is safe for concurrent use.
type Caller struct {
	addresses []string // by node
	resp      []string // the same for the Redis protocol; nil if the nodes have none
	http      *http.Client
	now       func() int64

	goClient *client.Client // for all nodes; may be nil
}

// NewCaller returns a Caller for nodes at these HTTP addresses; the first is node 1. now returns
// the time since the run began, in ns.
func NewCaller(addresses []string, now func() int64) *Caller {
	return &Caller{addresses: addresses, now: now, http: &http.Client{Transport: &http.Transport{
		MaxIdleConnsPerHost: 256, IdleConnTimeout: 10 * time.Second,
	}}}
}

// newCaller returns a Caller for the nodes of a cluster, through the proxies in front of them.
func newCaller(c *cluster, now func() int64) *Caller {
	var front []string
	behind := map[string]string{} // line to node
	for i, line := range c.front {
		front = append(front, line.Address())
		behind[line.Address()] = c.nodes[i].HTTP
	}
	caller := NewCaller(front, now)
	for _, line := range c.resp {
		caller.resp = append(caller.resp, line.Address())
	}
	var d net.Dialer
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		// The proxy accepts connections even if its node is down. A real client would see that
		// nothing listens, so this asks the node itself first.
		probe, err := d.DialContext(ctx, network, behind[address])
		if err != nil {
			return nil, err
		}
		probe.Close()
		return d.DialContext(ctx, network, address)
	}
	caller.http.Transport.(*http.Transport).DialContext = dial
	var err error
	caller.goClient, err = client.New(client.Options{
		Endpoints: front, Fixed: true, Timeout: attemptMax, KeepReplies: true,
	})
	assert(err == nil, "a proxy has no address")
	return caller
}

// Close closes all idle connections.
func (c *Caller) Close() {
	c.http.CloseIdleConnections()
	if c.goClient != nil {
		c.goClient.Close()
	}
}

// Do sends an operation to a node and fills in its outcome, which is unknown if ctx ends or
// patience is over before the answer. The node gets four fifths of patience as its deadline.
func (c *Caller) Do(
	ctx context.Context, op history.Op, node int, patience time.Duration,
) history.Op {
	op.Node, op.Outcome, op.Code, op.Result = node, "", "", nil
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { sent.Store(true) }}
	ctx, cancel := context.WithTimeout(httptrace.WithClientTrace(ctx, trace), patience)
	defer cancel()
	// The node must answer before the client stops waiting.
	r := c.request(ctx, &op, patience-patience/5)
	op.CallNs = c.now()
	reply, err := c.http.Do(r)
	var body []byte
	if err == nil {
		body, err = io.ReadAll(io.LimitReader(reply.Body, replyMax))
		reply.Body.Close()
	}
	op.ReturnNs = c.now()
	switch {
	case err != nil && !sent.Load():
		op.Outcome, op.Code = history.NotApplied, codeUnreachable
	case err != nil:
		op.Outcome, op.Code = history.Unknown, codeNoAnswer
	default:
		understand(&op, reply, body)
	}
	return op
}

// expected are the errors that faults of the cluster may cause. Any other is a bug.
var expected = map[string]bool{
	codeUnreachable: true, codeNoAnswer: true,
	"no_leader": true, "outcome_unknown": true, "deadline_passed": true, "draining": true,
	"bootstrapping": true, "overload": true, "body_timeout": true, "behind": true,
	"no_space":    true,
	"clusterdown": true, "tryagain": true, "loading": true, "oom": true, "unknown": true,
	codeAborted: true,
}

func assert(ok bool, words string) {
	if !ok {
		panic("torture: " + words)
	}
}
