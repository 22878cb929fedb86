package transport

import (
	"bytes"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// While the receiver does not read, a direct write fills the socket in the middle of a frame. The
// rest of it, and all later messages, must follow in order.
func TestDirectWriteFillsTheSocket(t *testing.T) {
	slow.Long(t)
	for name, security := range map[string]*Security{"plain": nil, "TLS": newSecurity(t)} {
		t.Run(name, func(t *testing.T) {
			reading := make(chan struct{})
			resume := sync.OnceFunc(func() { close(reading) })
			a := newHost(t, 1).start(with(security))
			b := newHost(t, 2).start(with(security), func(c *Config) { c.Borrow = func() { <-reading } })
			t.Cleanup(resume)
			meet(a, b)
			const count, size = 300, 100_003 // more than the buffers of both sockets hold
			batch := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, size) }
			for i := range count {
				a.tr.Send(2, []wire.Message{{Peer: api.Forward{Batch: batch(i)}}})
			}
			resume()
			b.await("all messages", func() bool { return len(b.received[1]) == count })
			for i, m := range b.told().received[1] {
				if !bytes.Equal(m.Peer.(api.Forward).Batch, batch(i)) {
					t.Fatalf("message %d is not the one that was sent", i)
				}
			}
		})
	}
}

func TestReclaimReplacesABorrowedReader(t *testing.T) {
	borrowed, end := make(chan struct{}, 3), make(chan struct{})
	a := newHost(t, 1).start()
	b := newHost(t, 2).start(func(c *Config) {
		c.Borrow = func() {
			borrowed <- struct{}{}
			<-end
		}
	})
	t.Cleanup(func() { close(end) })
	meet(a, b)
	for i := range uint64(cap(borrowed)) {
		a.tr.Send(2, []wire.Message{beat(1, 2, i)})
		<-borrowed
		if got := b.told().received[1]; number(got[len(got)-1]) != i || len(got) != int(i+1) {
			t.Fatalf("after message %d, %d have arrived", i, len(got))
		}
		b.tr.Reclaim()
		b.tr.Reclaim()
	}
	if lost := b.told().lost; len(lost) > 0 {
		t.Errorf("lost peers: %v", lost)
	}
}
