package transport

import (
	"context"
	"testing"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// A node may ask who answers at an address. It gets an answer, but does not count as connected.
func TestWhoIs(t *testing.T) {
	h := newHost(t, 2).start(func(c *Config) {
		c.Join = func(context.Context, wire.Hello) wire.HelloReply {
			t.Error("a question was taken for a request to join")
			return wire.HelloReply{}
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	got, err := (*Security)(nil).WhoIs(ctx, h.address())
	if err != nil || got.Node != 2 || got.HTTP != h.hello.HTTP || got.Cluster != h.hello.Cluster {
		t.Errorf("%+v, %v", got, err)
	}
	if told := h.told(); len(told.met) > 0 || len(told.refused) > 0 {
		t.Errorf("the node was met: %+v", told)
	}
}
