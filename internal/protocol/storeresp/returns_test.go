package storeresp_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// abandon sends a pop, and leaves after the first byte of its reply. The items that the socket's
// buffers have taken count as delivered.
func (c *cluster) abandon(pop string) {
	c.t.Helper()
	left := c.connect(0)
	tcp := left.Conn.Conn.(*net.TCPConn)
	c.must(tcp.SetReadBuffer(64 << 10))
	left.send(pop)
	_, err := io.ReadFull(tcp, make([]byte, 1))
	c.must(err)
	tcp.Close()
}

// fillList pushes items of 1 MiB that begin with their number.
func (c client) fillList(name string, items int) {
	for i := range items {
		c.do("RPUSH", name, fmt.Sprintf("%03d", i)+strings.Repeat("x", 1<<20-3))
	}
}

// awaitRefilled waits until an emptied list of fillList has its last items again, and all returns
// are done. The list must have those items once and in order.
func (c client) awaitRefilled(name string, items int) {
	c.cluster.t.Helper()
	poll.Eventually(c.cluster.t, "the return", func() bool { return c.do("LLEN", name).Text != "0" })
	c.cluster.awaitMetric("undelivered_items_waiting 0")
	back := c.do("LRANGE", name, "0", "-1").Texts()
	for i, item := range back {
		if want := fmt.Sprintf("%03d", items-len(back)+i); item[:3] != want {
			c.cluster.t.Fatalf("item %d of %d begins with %s, not %s", i, len(back), item[:3], want)
		}
	}
	c.cluster.awaitUndelivered("dropped", 0)
}

func TestReturnOfAPopAboveTheRequestLimit(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	c.http(`PUT /v1/settings {"max_script_bytes":268435456}`, "", "200 …")
	r := c.connect(0)
	r.fillList("l", 36)
	c.abandon("LPOP l 36")
	r.awaitRefilled("l", 36)
}

// refusingStore refuses, as at the quota, the large writes that name the key "stuck".
type refusingStore struct {
	*store.Store
	refuses atomic.Bool
}

func (s *refusingStore) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	if s.refuses.Load() && len(command) > 1<<20 && bytes.Contains(command[:64], []byte("stuck")) {
		return statemachine.Outcome{Refusal: statemachine.OverQuota}
	}
	return s.Store.Apply(ctx, command)
}

func TestReturnThatIsRefusedBlocksNoOther(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	var log warningtest.Log
	s := &refusingStore{Store: store.New()}
	c := startCluster(t, 1, func(c *server.Config) {
		withoutTimeouts(c)
		c.Node.Logger = log.Logger()
		c.Node.Machine = func() statemachine.Machine { return s }
	})
	r, node := c.connect(0), warningtest.InProcess(c.nodes[0].Handler(), "", &log)
	r.fillList("stuck", 15)
	r.fillList("other", 15)
	s.refuses.Store(true)
	c.abandon("LPOP stuck 15")
	c.match("the warning", warningtest.Expect(t, warning.ReturnsRefused, node), "…no_space…")
	c.abandon("LPOP other 15")
	poll.Eventually(t, "the other return", func() bool { return r.do("LLEN", "other").Text != "0" })
	r.run("LLEN stuck; RPUSH small a; LPOP small", `:0; :1; "a"`)

	s.refuses.Store(false)
	r.awaitRefilled("stuck", 15)
	r.awaitRefilled("other", 15)
	warningtest.ExpectGone(t, warning.ReturnsRefused, node)
}
