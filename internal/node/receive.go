package node

import (
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// A snapshot comes in two steps (Figure 13): its bytes, onto the disk, and then an InstallSnapshot.
// If the consensus makes it the log's beginning, the applier restores it once that is durable.

// accept decides on a snapshot that a peer offers.
func (n *Node) accept(from raft.NodeID, meta raft.SnapshotMeta, size int64) (
	transport.Incoming, error,
) {
	c := n.joined()
	if c == nil {
		return nil, &transport.ShipError{Code: wire.ShipNotNow,
			Detail: fmt.Sprintf("node %d has not joined its cluster yet", n.ID())}
	}
	if !host.NeedsSnapshot(meta, c.seen.Load().status.Commit, c.store) {
		return nil, nil
	}
	in, err := c.store.Receive(meta, size)
	if err != nil {
		return nil, c.refuse(err)
	}
	c.config.Logger.Info("receiving a snapshot", "peer", from, "index", meta.LastIncludedIndex,
		"bytes", size)
	return &incoming{member: c, to: in, from: from, meta: meta, size: size, began: time.Now()}, nil
}

// incoming is a snapshot on its way in, with its errors as the sender is told them.
type incoming struct {
	member *member
	to     *storage.Incoming
	from   raft.NodeID
	meta   raft.SnapshotMeta
	size   int64
	began  time.Time
}

func (i *incoming) Have() (int64, uint32, error) {
	have, sum, err := i.to.Have()
	return have, sum, i.member.refuse(err)
}

func (i *incoming) Restart() error       { return i.member.refuse(i.to.Restart()) }
func (i *incoming) Write(b []byte) error { return i.member.refuse(i.to.Write(b)) }
func (i *incoming) Close() error         { return i.member.refuse(i.to.Close()) }

func (i *incoming) Commit(sum uint32) error {
	err := i.member.refuse(i.to.Commit(sum))
	if err == nil {
		i.member.learnSpace(host.ForShipment, nil)
		i.member.config.Logger.Info("received a snapshot", "peer", i.from, "index",
			i.meta.LastIncludedIndex, "bytes", i.size, "ms", time.Since(i.began).Milliseconds())
	}
	return err
}

// refuse tells the sender of an error. Any but a full disk or a damaged snapshot stops this node.
func (c *member) refuse(err error) error {
	var damage *disk.DamageError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &damage):
		return &transport.ShipError{Code: wire.ShipDamaged, Detail: err.Error()}
	case disk.IsFull(err):
		c.learnSpace(host.ForShipment, err)
	default:
		c.fail(err)
	}
	return &transport.ShipError{Code: wire.ShipDiskError, Detail: err.Error()}
}
