package client_test

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

const rigAddress = "127.0.0.1:1" // on pipes

// storeRig is the real store as one node in virtual time.
type storeRig struct {
	*testing.T
	network pipenet.Network
	dir     string
	server  *server.Server
	web     *http.Server
	admin   *client.Client
	skipped atomic.Int64 // how far the store's clock is ahead of time.Now
}

func withStoreRig(t *testing.T, test func(*storeRig)) {
	localcluster.InBubble(t, func(t *testing.T) {
		r := &storeRig{T: t, dir: t.TempDir()}
		r.startNode()
		t.Cleanup(r.stopNode)
		test(r)
	})
}

func (r *storeRig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *storeRig) now() time.Time { return time.Now().Add(time.Duration(r.skipped.Load())).UTC() }

// startNode serves HTTP by itself. With a listener, Server.Close may wait for a timer while it
// holds a mutex that another goroutine wants, which stops the bubble's clock.
func (r *storeRig) startNode() {
	started, err := server.Start(server.Config{
		Application: storeapi.Application, Routes: storehttp.Routes, Embedded: true,
		Node: node.Config{
			ID: 1, Cluster: map[uint64]string{1: "peer"}, PeerListener: r.network.Listen("peer"),
			Dial: r.network.Dial, Dir: r.dir, UnsafeNoFsync: true, SegmentBytes: 1 << 20,
			Heartbeat: 2 * time.Second, Election: 10 * time.Second, // few ticks, to save CPU time
			WallClockError: time.Duration(r.skipped.Load()),
			Machine:        func() statemachine.Machine { return store.New() },
		},
	})
	r.check(err)
	r.server = started
	r.web = &http.Server{Handler: started.Handler()}
	go r.web.Serve(r.network.Listen(rigAddress))
	r.admin = r.newClient(0)
	poll.Eventually(r, "the node leads at this release's version", func() bool {
		s, _ := started.Node().Status(r.Context(), 0)
		return s.ClusterVersion == api.ClusterVersion && s.LeaderID == 1
	}, poll.Every(100*time.Millisecond))
}

func (r *storeRig) stopNode() {
	r.web.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = r.server.Close(ctx) // it only reports the requests that were cut off
}

func (r *storeRig) newHTTP() *http.Client {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return r.network.Dial(ctx, address)
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial}}
}

func (r *storeRig) newClient(skew time.Duration) *client.Client {
	c, err := client.New(client.Options{
		Endpoints: []string{rigAddress}, Fixed: true, HTTP: r.newHTTP(),
		Now: func() time.Time { return r.now().Add(skew).In(time.FixedZone("host", 5*3600)) },
	})
	r.check(err)
	r.Cleanup(c.Close)
	return c
}

// skip moves the clocks of the store and of all hosts in one jump.
func (r *storeRig) skip(d time.Duration) {
	_, err := r.server.Node().SkipTime(r.Context(), d, func(uint64) bool { return true })
	r.check(err)
	r.skipped.Add(int64(d))
}
