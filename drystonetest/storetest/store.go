package storetest

import (
	"context"
	"fmt"
	"net"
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
	"github.com/drystone-store/drystone/internal/protocol/storeresp"
	"github.com/drystone-store/drystone/internal/store"
)

const (
	// waitTimeout is how long New, Advance and WaitIdle wait before they fail the test.
	waitTimeout = 30 * time.Second
	// pollInterval is how often New, Advance and WaitIdle check the store.
	pollInterval = time.Millisecond
	// stallTimeout is the node's disk timeout. It is long, so that the node keeps leading while a busy
	// machine or a debugger stalls the process.
	stallTimeout = 24 * time.Hour
	// segmentBytes is small, because a node reserves a whole log segment on disk.
	segmentBytes = 1 << 20
)

// Store is a drystone store in the test's process. It is safe for concurrent use, but Advance and
// WaitIdle may call t.Fatal, so only the test's own goroutine should call these two.
type Store struct {
	t         testing.TB
	server    *server.Server
	client    *client.Client
	redisAddr string
	advanced  atomic.Int64 // the sum of all calls of Advance, as a time.Duration

	idleTimeout, jobGrace time.Duration // fields, so that this package's tests can change them
}

// New starts an empty store with the default settings, and returns when it takes writes. The store
// ends with the test, after the cleanup functions that the test registers later. New fails the test
// if the store cannot start.
//
// The store has no tokens and no TLS, and does not sync its disk.
func New(t testing.TB) *Store {
	t.Helper()
	dir := t.TempDir() // first, so that it is removed after the store has ended
	peers, http, redis := listen(t), listen(t), listen(t)
	started, err := server.Start(server.Config{
		Listener: http, Application: storeapi.Application, Routes: storehttp.Routes,
		RESP: redis, NewRESP: storeresp.New, RESPWait: server.DefaultRESPWait, RESPRepliesEarly: true,
		Embedded: true,
		Node: node.Config{
			ID: 1, Cluster: map[uint64]string{1: peers.Addr().String()}, PeerListener: peers,
			Dir: dir, UnsafeNoFsync: true, SegmentBytes: segmentBytes, DiskTimeout: stallTimeout,
			Machine: func() statemachine.Machine { return store.New() },
		},
	})
	if err != nil {
		t.Fatalf("storetest: cannot start the store: %v", err)
	}
	s := &Store{
		t: t, server: started, redisAddr: redis.Addr().String(),
		idleTimeout: waitTimeout, jobGrace: jobGrace,
	}
	t.Cleanup(s.stop)
	s.client, err = client.New(s.Options())
	if err != nil {
		t.Fatalf("storetest: cannot create the client: %v", err)
	}
	t.Cleanup(s.client.Close)
	if err := s.awaitReady(); err != nil {
		t.Fatalf("storetest: the store did not become ready: %v", err)
	}
	return s
}

// listen returns a listener on a free loopback port, which is closed when the test ends.
func listen(t testing.TB) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("storetest: the store needs a port on 127.0.0.1: %v", err)
	}
	t.Cleanup(func() { listener.Close() })
	return listener
}

// awaitReady waits until the new cluster has reached the cluster version of this release. Before
// that, the store would refuse unique jobs.
func (s *Store) awaitReady() error {
	deadline := time.Now().Add(waitTimeout)
	for s.server.Err() == nil {
		status, _ := s.server.Node().Status(context.Background(), 0) // index 0 is always applied
		if status.ClusterVersion == api.ClusterVersion {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("after %v, it is %s: %s", waitTimeout, status.Health, status.Reason)
		}
		time.Sleep(pollInterval)
	}
	return s.server.Err()
}

// stop ends the store without waiting for the requests of workers that still run.
func (s *Store) stop() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.server.Close(ctx) // it only reports the requests that were cut off
	if err := s.server.Err(); err != nil {
		s.t.Errorf("storetest: the store failed during the test: %v", err)
	}
}

// Client returns a client of the store. Every call returns the same client, which is closed when
// the test ends.
func (s *Store) Client() *client.Client { return s.client }

// Options returns the options with which Client was created, for a test that needs another client,
// for example a client with a Logger. Their field Now is the store's clock, so Client.Repeat
// follows Advance.
func (s *Store) Options() client.Options {
	return client.Options{Endpoints: []string{s.HTTPAddr()}, Fixed: true, Now: s.Now}
}

// HTTPAddr returns the host:port of the store's HTTP API and dashboard.
func (s *Store) HTTPAddr() string { return s.server.Address() }

// RedisAddr returns the host:port at which the store speaks the Redis protocol.
func (s *Store) RedisAddr() string { return s.redisAddr }
