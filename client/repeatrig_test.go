package client_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/datadir"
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

const (
	runStack   = "reports"
	rigAddress = "127.0.0.1:1" // on pipes
)

// repeatRig is the real store as one node in virtual time, for the tests of Repeat.
type repeatRig struct {
	*testing.T
	network pipenet.Network
	dir     string
	server  *server.Server
	web     *http.Server
	admin   *client.Client
	skipped atomic.Int64 // how far the store's clock is ahead of time.Now
}

func withRepeatRig(t *testing.T, test func(*repeatRig)) {
	localcluster.InBubble(t, func(t *testing.T) {
		r := &repeatRig{T: t, dir: t.TempDir()}
		r.startNode()
		t.Cleanup(r.stopNode)
		test(r)
	})
}

func (r *repeatRig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *repeatRig) now() time.Time { return time.Now().Add(time.Duration(r.skipped.Load())).UTC() }

// startNode serves HTTP by itself. With a listener, Server.Close may wait for a timer while it
// holds a mutex that another goroutine wants, which stops the bubble's clock.
func (r *repeatRig) startNode() {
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

func (r *repeatRig) stopNode() {
	r.web.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = r.server.Close(ctx) // it only reports the requests that were cut off
}

func (r *repeatRig) newHTTP() *http.Client {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return r.network.Dial(ctx, address)
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial}}
}

func (r *repeatRig) newClient(skew time.Duration) *client.Client {
	c, err := client.New(client.Options{
		Endpoints: []string{rigAddress}, Fixed: true, HTTP: r.newHTTP(),
		Now: func() time.Time { return r.now().Add(skew).In(time.FixedZone("host", 5*3600)) },
	})
	r.check(err)
	r.Cleanup(c.Close)
	return c
}

// skip moves the clocks of the store and of all hosts in one jump.
func (r *repeatRig) skip(d time.Duration) {
	_, err := r.server.Node().SkipTime(r.Context(), d, func(uint64) bool { return true })
	r.check(err)
	r.skipped.Add(int64(d))
}

func (r *repeatRig) backUp() []byte {
	response, err := r.newHTTP().Get("http://" + rigAddress + "/v1/backup")
	r.check(err)
	defer response.Body.Close()
	backup, err := io.ReadAll(response.Body)
	r.check(err)
	return backup
}

// restore replaces the cluster by one with a new ID, at the same address.
func (r *repeatRig) restore(backup []byte) {
	r.stopNode()
	r.dir += "-restored"
	r.check(datadir.RestoreStream(r.dir, bytes.NewReader(backup)))
	r.startNode()
}

// fillQuota makes the store refuse pushes until free is called.
func (r *repeatRig) fillQuota() (free func()) {
	setQuota := func(limit uint64) {
		change := client.Settings{"max_data_bytes": limit}
		_, _, err := r.admin.ChangeSettings(r.Context(), change, client.WriteOptions{})
		r.check(err)
	}
	_, err := r.admin.Put(r.Context(), "ballast", make([]byte, 1<<20), client.PutOptions{})
	r.check(err)
	setQuota(1 << 20)
	return func() { setQuota(1 << 30) }
}

// delayed returns the delayed runs, the earliest first.
func (r *repeatRig) delayed() []client.DelayedItem {
	list, err := r.admin.ListDelayed(r.Context(), runStack, client.ListDelayedOptions{})
	r.check(err)
	return list.Items
}

func (r *repeatRig) runNow(run client.DelayedItem) {
	_, err := r.admin.RequeueJob(r.Context(), runStack, run.Job, client.WriteOptions{})
	r.check(err)
}

func (r *repeatRig) cancelRun(run client.DelayedItem) {
	_, err := r.admin.CancelJob(r.Context(), runStack, run.Job, client.WriteOptions{})
	r.check(err)
}

func (r *repeatRig) deleteStack() {
	_, err := r.admin.DeleteStack(r.Context(), runStack, client.WriteOptions{})
	r.check(err)
}

// startHost calls Repeat with a new client. It fails the test if Repeat returns before stop is
// called or the test ends.
func (r *repeatRig) startHost(
	skew time.Duration, s client.Schedule, do func(context.Context, time.Time, *client.Job) error,
	o client.WorkOptions,
) (stop func()) {
	if o.OnError == nil {
		o.OnError = func(error) {}
	}
	c := r.newClient(skew)
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer c.Close()
		if err := c.Repeat(ctx, runStack, s, do, o); err != nil || ctx.Err() == nil {
			r.Errorf("at %v, Repeat returned %v", r.now(), err)
		}
	}()
	stop = func() {
		cancel()
		<-done
	}
	r.Cleanup(stop)
	return stop
}
