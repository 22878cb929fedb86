package framework

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
)

// bubble runs nodes over pipes in a testing/synctest bubble, so that waiting takes no real time.
type bubble struct {
	*testing.T
	network pipenet.Network

	mu       sync.Mutex
	isolated string // the address that has no connections
	conns    []net.Conn
}

func inBubble(t *testing.T, test func(*bubble)) {
	localcluster.InBubble(t, func(t *testing.T) { test(&bubble{T: t}) })
}

// options returns the options of one member of a cluster, with a new directory.
func (b *bubble) options(id, size int, flags ...string) drystone.Options {
	o := drystone.Options{ID: uint64(id), Dir: b.TempDir()}
	o.Flags = append([]string{"--segment-bytes=1MiB"}, flags...)
	for i := range size {
		o.Cluster = append(o.Cluster, fmt.Sprint("node", i+1))
	}
	return o
}

// connect gives a node a new place on the network, unless it has a listener or a Dial of its own.
func (b *bubble) connect(o drystone.Options) drystone.Options {
	from := o.Cluster[o.ID-1]
	o.Listener = cmp.Or[net.Listener](o.Listener, b.network.Listen(from))
	if o.Dial != nil {
		return o
	}
	o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		conn, err := b.network.Dial(ctx, to)
		if err != nil {
			return nil, err
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.isolated == from || b.isolated == to {
			conn.Close()
		}
		b.conns = append(b.conns, conn)
		return conn, nil
	}
	return o
}

// isolate breaks all connections, and lets all but those of one address be opened again.
func (b *bubble) isolate(address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isolated = address
	for _, conn := range b.conns {
		conn.Close()
	}
	b.conns = nil
}

// open opens a Log, whose loop the caller must start.
func (b *bubble) open(o drystone.Options) *drystone.Log {
	b.Helper()
	log, err := drystone.OpenLog(b.connect(o))
	b.must(err)
	b.Cleanup(func() { log.Close() })
	return log
}

// openDisk is like open, for a state on disk.
func (b *bubble) openDisk(o drystone.Options, position []byte) *drystone.Log {
	b.Helper()
	log, err := drystone.OpenDiskLog(b.connect(o), position)
	b.must(err)
	b.Cleanup(func() { log.Close() })
	return log
}

// follow starts the loop of a log, and returns the log.
func follow(log *drystone.Log, body func(*drystone.Entry)) *drystone.Log {
	go func() {
		for e := range log.Committed() {
			body(e)
		}
	}()
	return log
}

func ignoreEntry(*drystone.Entry) {}

func (b *bubble) propose(log *drystone.Log, command string, times int) {
	b.Helper()
	for range times {
		_, err := log.Propose(b.Context(), []byte(command))
		b.must(err)
	}
}

func (b *bubble) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// takes checks for how long f runs on the bubble's clock.
func (b *bubble) takes(least, most time.Duration, f func()) {
	b.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took < least || took > most {
		b.Errorf("it took %v, want %v to %v", took, least, most)
	}
}

// blockUntilEnd returns a function that blocks until the test has ended.
func (b *bubble) blockUntilEnd() func() { return func() { <-b.Context().Done() } }
