package generals

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/store"
)

// camp is where the generals are.
type camp struct {
	options Options
	network *network
	dir     string
	peers   [Count]net.Listener
	nodes   [Count]*server.Server
	lines   []*proxy.Line
	story   *story

	slowReportedAt time.Duration // since the story began; 0: no slowness was reported yet

	ctx  context.Context // ends with the caller's, or when a node fails
	stop context.CancelFunc
}

// patience is how long a general waits for the leader's messengers: several of them may be caught,
// and an answer takes two ways.
func (o *Options) patience() time.Duration { return 300*time.Millisecond + 6*o.Delay }

// heartbeat is how often the leader sends messengers. The more are caught, the more he sends, so
// that about two of each general come back within his patience. Otherwise he would keep losing his
// majority. The upper bound spares the processor.
func (o *Options) heartbeat() time.Duration {
	return o.patience() / time.Duration(min(max(5, 2/((1-o.Loss)*(1-o.Loss))), 50))
}

// pitch starts the nodes, with messengers between them. Strike the camp after an error, too.
func pitch(ctx context.Context, o Options) (c *camp, err error) {
	c = &camp{options: o, network: cmp.Or(o.network, loopback)}
	c.story = &story{to: o.Story, json: o.JSON, trace: o.Trace || o.JSON, began: time.Now()}
	c.ctx, c.stop = context.WithCancel(ctx)
	if c.dir, err = os.MkdirTemp("", "generals-"); err != nil {
		return c, fmt.Errorf("cannot create the nodes' data directory in %s: %s", os.TempDir(),
			words.Cause(err))
	}
	for i := range c.peers {
		if c.peers[i], err = c.network.listen(); err != nil {
			return c, fmt.Errorf("cannot find free ports for the nodes: %s", words.Cause(err))
		}
	}
	for i := range c.nodes {
		var refused *net.OpError
		switch err := c.start(i); {
		case errors.As(err, &refused) && refused.Addr != nil:
			return c, fmt.Errorf("general %d cannot listen on %s: %s", i+1, refused.Addr, words.Cause(err))
		case err != nil:
			return c, fmt.Errorf("the node of general %d cannot start: %s", i+1, words.Cause(err))
		}
	}
	return c, nil
}

// start starts a general's node, and his lines to the ports of the others.
func (c *camp) start(i int) error {
	o := &c.options
	cluster := map[uint64]string{}
	for j, peer := range c.peers {
		address := peer.Addr().String()
		if i != j {
			line, err := c.network.openLine(address)
			if err != nil {
				return err
			}
			line.TellLost(c.story.caught)
			line.Impose(proxy.Faults{Loss: o.Loss, Delay: o.Delay})
			c.lines, address = append(c.lines, line), line.Address()
		}
		cluster[uint64(j+1)] = address
	}
	started := make(chan struct{}) // a request may arrive before Start has returned
	defer close(started)
	n, err := server.Start(server.Config{
		HTTP: o.HTTP[i], Application: storeapi.Application,
		Routes: func(a *web.API) {
			storehttp.Routes(a)
			c.routes(a, i, func() *node.Node { <-started; return c.nodes[i].Node() })
		},
		Node: node.Config{
			ID: uint64(i + 1), Dir: filepath.Join(c.dir, fmt.Sprint(i+1)), Cluster: cluster,
			PeerListener: c.peers[i], Dial: c.network.dial, Logger: slog.New(slog.DiscardHandler),
			Machine:   func() statemachine.Machine { return store.New() },
			Heartbeat: o.heartbeat(), Election: o.patience(), Trace: c.story.decides,
		},
	})
	if err != nil {
		return err
	}
	c.nodes[i] = n
	go func() {
		if <-n.Done(); n.Err() != nil {
			c.stop() // or its general would ask for ever
		}
	}()
	return nil
}

// failure says why a node has ended by itself; nil: none has.
func (c *camp) failure() error {
	for i, n := range c.nodes {
		if err := n.Err(); err != nil {
			return fmt.Errorf("the node of general %d has failed: %s", i+1, words.Cause(err))
		}
	}
	return nil
}

// capture ends a general's node without a word.
func (c *camp) capture(i int) {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	_ = c.nodes[i].Close(now) // what he was about to say does not matter
}

// strike ends everything. The lines go first, or a node would wait for messengers who are slow.
func (c *camp) strike() {
	c.stop()
	for _, line := range c.lines {
		line.Close()
	}
	for i, n := range c.nodes {
		if n != nil {
			c.capture(i)
		} else if c.peers[i] != nil {
			c.peers[i].Close()
		}
	}
	_ = os.RemoveAll(c.dir) // it is below the system's directory for such files
}
