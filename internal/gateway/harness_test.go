package gateway_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// spy is a real node that shows each call to a test before it is submitted.
type spy struct {
	*node.Node
	before func(*node.Attempt) // may be nil
}

func (s *spy) Submit(ctx context.Context, call *node.Attempt) {
	if s.before != nil {
		s.before(call)
	}
	s.Node.Submit(ctx, call)
}

// peer is one node of a cluster that runs the store, with its gateway.
type peer struct {
	*gateway.Gateway
	t    *testing.T
	node *spy
}

// startCluster starts n nodes, and returns once they have a leader and the latest cluster version.
func startCluster(t *testing.T, n int) (peers []*peer) {
	t.Helper()
	c := localcluster.New(t, n, localcluster.Driver[*peer]{
		Start: func(m localcluster.Member) (*peer, error) { return startPeer(t, m) },
		Stop:  func(p *peer) { p.node.Close(t.Context()) },
		Status: func(p *peer) api.Status {
			s, _ := p.node.Status(t.Context(), 0)
			return s
		},
	})
	peers = c.StartAll()
	c.AwaitVersion(api.ClusterVersion)
	return peers
}

func startPeer(t *testing.T, m localcluster.Member) (*peer, error) {
	n, err := node.Open(node.Config{
		ID: m.ID, Cluster: m.Peers, Dir: m.Dir, PeerListen: m.Peer, UnsafeNoFsync: true,
		Election: localcluster.StableElection, SegmentBytes: localcluster.SegmentBytes,
		Logger:  slog.New(slog.DiscardHandler),
		Machine: func() statemachine.Machine { return store.New() },
	})
	if err != nil {
		return nil, err
	}
	if err := n.Load(); err != nil {
		n.Close(t.Context())
		return nil, err
	}
	p := &peer{t: t, node: &spy{Node: n}}
	p.Gateway = gateway.New(p.node, gateway.Config{Application: storeapi.Application})
	return p, nil
}

// call returns a call of the store for a command or a query.
func (p *peer) call(argument any) *gateway.Call { return p.callAs(gateway.Trusted, argument) }

func (p *peer) callAs(principal gateway.Principal, argument any) *gateway.Call {
	c := p.NewCall(gateway.Caller{Principal: principal})
	c.SetTimeout(gateway.MaxTimeout) // the machine may be busy
	c.Encoded = native.Operations.Encode(nil, argument)
	op := native.Operations.Read(c.Encoded)
	if _, isWrite := argument.(native.Command); isWrite {
		op = native.Operations.Write(c.Encoded)
	}
	c.Operation = &op.Description
	return &c
}

func (p *peer) push(stack, value string) *gateway.Call {
	return p.call(native.Push{Stack: stack, Values: [][]byte{[]byte(value)}})
}

func (p *peer) pop(stack string) *gateway.Call { return p.call(native.Pop{Stack: stack, Count: 1}) }

func (p *peer) top(stack string) *gateway.Call {
	return p.call(native.GetStack{Stack: stack, WithTop: true})
}

// waitingPop returns a pop that blocks for at most d.
func (p *peer) waitingPop(stack string, d time.Duration) *gateway.Call {
	c := p.pop(stack)
	c.Wait = d
	return c
}

// run executes calls one after another, and returns their summaries.
func (p *peer) run(calls ...*gateway.Call) (summaries []string) {
	for _, c := range calls {
		c.Do(p.t.Context())
		summaries = append(summaries, summarize(c))
		c.Finish()
	}
	return summaries
}

// summarize returns a call's error code, or its value and the size of its stack, as in "a/2". A
// value is cut to its first 8 bytes.
func summarize(c *gateway.Call) string {
	if c.Err != nil {
		return string(c.Err.Code)
	}
	reply, e := storeapi.Reply(c)
	if e != nil {
		return string(e.Code)
	}
	return fmt.Sprintf("%.8s/%d", bytes.Join(reply.Values, nil), reply.Size)
}

func expect[T comparable](t *testing.T, what string, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// large returns a value that starts with prefix, and whose reply needs the byte budget.
func large(prefix string) string { return prefix + strings.Repeat(".", 2*api.SmallReply) }
