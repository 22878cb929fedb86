// Command dragonboat runs one node of the dragonboat library, as bench/node does for the other
// libraries. It is a module of its own, because dragonboat takes long to compile.
package main

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/bench/load"
)

func main() { library.Run(os.Args[1:], open) }

const (
	shard   = 1
	timeout = 10 * time.Second // for each request
)

// node is a library.Log on dragonboat, in that library's fastest setup: the log store named tan,
// and asynchronous proposals, which need no context for each call. Its client session does not
// deduplicate commands. KeyedCaller makes a copy of the node with a session that does.
type node struct {
	host    *dragonboat.NodeHost
	session *client.Session
	id      uint64
}

func open(c library.Config) (library.Log, error) {
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: c.Dir, RaftAddress: c.Peers[c.Index], RTTMillisecond: 100,
		Expert: config.ExpertConfig{LogDBFactory: tan.Factory},
	})
	if err != nil {
		return nil, err
	}
	members := map[uint64]string{}
	for i, peer := range c.Peers {
		members[uint64(i+1)] = peer
	}
	n := node{host, host.GetNoOPSession(shard), uint64(c.Index + 1)}
	create := func(_, _ uint64) statemachine.IStateMachine { return machine{library.State{}} }
	return n, host.StartReplica(members, false, create, config.Config{
		ShardID: shard, ReplicaID: n.id, HeartbeatRTT: 1, ElectionRTT: 10, CheckQuorum: true,
		// CompactionOverhead keeps enough log entries that a lagging follower needs no snapshot.
		SnapshotEntries: 200_000, CompactionOverhead: 100_000,
	})
}

func (n node) Leads(context.Context) bool {
	leader, _, known, err := n.host.GetLeaderID(shard)
	return err == nil && known && leader == n.id
}

func (n node) Propose(_ context.Context, command []byte) error {
	request, err := n.submit(command)
	if err != nil {
		return err
	}
	return awaitApplied(request)
}

// KeyedCaller registers a session, by which dragonboat deduplicates the commands of one caller.
func (n node) KeyedCaller(ctx context.Context) (library.Propose, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	session, err := n.host.SyncGetSession(ctx, shard)
	if err != nil {
		return nil, err
	}
	caller := node{n.host, session, n.id}
	return func(ctx context.Context, command []byte) error {
		if err := caller.Propose(ctx, command); err != nil {
			return err
		}
		session.ProposalCompleted()
		return nil
	}, nil
}

func (n node) Producer(size int) load.Call {
	return library.SlidingWindow(size, n.submit, awaitApplied)
}

func (n node) submit(command []byte) (*dragonboat.RequestState, error) {
	const backoff = time.Millisecond
	for {
		request, err := n.host.Propose(n.session, command, timeout)
		if !errors.Is(err, dragonboat.ErrSystemBusy) {
			return request, err
		}
		time.Sleep(backoff)
	}
}

func awaitApplied(request *dragonboat.RequestState) error {
	defer request.Release()
	if result := <-request.AppliedC(); !result.Completed() {
		return errors.New("a proposal was dropped or has timed out")
	}
	return nil
}

type machine struct{ state library.State }

func (m machine) Update(entry statemachine.Entry) (statemachine.Result, error) {
	m.state.Apply(entry.Cmd)
	return statemachine.Result{}, nil
}

func (m machine) SaveSnapshot(
	w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{},
) error {
	_, err := w.Write(m.state.Snapshot())
	return err
}

func (m machine) RecoverFromSnapshot(
	r io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{},
) error {
	return m.state.Restore(r)
}

func (machine) Lookup(any) (any, error) { return nil, errors.ErrUnsupported }

func (machine) Close() error { return nil }
