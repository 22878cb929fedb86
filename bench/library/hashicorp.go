package library

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/drystone-store/drystone/bench/load"
)

// hashicorpLog is hashicorp/raft with raft-wal, its fastest durable log store.
type hashicorpLog struct{ *raft.Raft }

// openHashicorp starts a node with the library's defaults, or tuned for many callers: larger
// batches, more of them in flight, and a cache from which a lagging follower is served.
func openHashicorp(c Config, tuned bool) (Log, error) {
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(c.Peers[c.Index]), "error"
	cacheEntries, inFlight := 2048, raft.DefaultMaxRPCsInFlight
	var fsm raft.FSM = hashicorpFSM{State{}}
	if tuned {
		config.MaxAppendEntries, config.BatchApplyCh = 1024, true
		cacheEntries, inFlight = 32768, 16
		fsm = batchingFSM{fsm}
	}
	store, err := wal.Open(c.Dir)
	if err != nil {
		return nil, err
	}
	cache, err := raft.NewLogCache(cacheEntries, store)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(c.Dir, 1, os.Stderr)
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransportWithConfig(c.Peers[c.Index], nil,
		&raft.NetworkTransportConfig{MaxPool: 3, MaxRPCsInFlight: inFlight, Timeout: 10 * time.Second})
	if err != nil {
		return nil, err
	}
	node, err := raft.NewRaft(config, fsm, cache, store, snapshots, transport)
	if err != nil {
		return nil, err
	}
	var members raft.Configuration
	for _, peer := range c.Peers {
		members.Servers = append(members.Servers,
			raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	if c.Index == 0 {
		err = node.BootstrapCluster(members).Error()
	}
	return hashicorpLog{node}, err
}

func (l hashicorpLog) Propose(_ context.Context, command []byte) error {
	return l.Apply(command, 0).Error()
}

func (l hashicorpLog) Producer(size int) load.Call {
	propose := func(command []byte) (raft.Future, error) { return l.Apply(command, 0), nil }
	return SlidingWindow(size, propose, raft.Future.Error)
}

func (l hashicorpLog) Leads(context.Context) bool { return l.State() == raft.Leader }

type hashicorpFSM struct{ state State }

func (f hashicorpFSM) Apply(entry *raft.Log) any {
	f.state.Apply(entry.Data)
	return nil
}

func (f hashicorpFSM) Snapshot() (raft.FSMSnapshot, error) {
	return hashicorpSnapshot(f.state.Snapshot()), nil
}

func (f hashicorpFSM) Restore(snapshot io.ReadCloser) error { return f.state.Restore(snapshot) }

type batchingFSM struct{ raft.FSM }

func (f batchingFSM) ApplyBatch(entries []*raft.Log) []any {
	for _, entry := range entries {
		if entry.Type == raft.LogCommand {
			f.Apply(entry)
		}
	}
	return make([]any, len(entries))
}

type hashicorpSnapshot []byte

func (s hashicorpSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (hashicorpSnapshot) Release() {}
