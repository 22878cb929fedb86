package transport

import (
	"context"
	"net"
	"runtime"
	"testing"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// jammed returns a host that is connected to node 2 by pipes, which have no buffer. Node 2 accepts
// no message until free is called.
func jammed(t *testing.T) (from *host, free func()) {
	here, there := newPipes(), newPipes()
	gate := make(chan struct{})
	from, to := newHost(t, 1), newHost(t, 2)
	to.receive = func(raft.NodeID, []wire.Message) { <-gate }
	dialling := func(own, other *pipes) func(*Config) {
		return func(c *Config) {
			c.Listener = own
			c.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return other.dial(ctx) }
		}
	}
	from.start(dialling(here, there))
	to.start(dialling(there, here))
	meet(from, to)
	return from, func() { close(gate) }
}

func entries(n, bytes int) (all []wire.Message) {
	for range n {
		all = append(all, wire.Message{Raft: &raft.Message{From: 1, To: 2, Term: 1,
			Body: raft.AppendEntries{Entries: []raft.Entry{{Index: 1, Data: make([]byte, bytes)}}},
		}})
	}
	return all
}

// Send is called by the loop that also sends heartbeats. So it must not encode messages, which
// takes time.
func TestSendEncodesNothing(t *testing.T) {
	from, free := jammed(t)
	const size = 16 << 20
	load := entries(size/burstBytes, burstBytes)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	from.tr.Send(2, load)
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > size/8 {
		t.Errorf("sending %d bytes allocates %d", size, took)
	}
	free()
}
