package drystone

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/gateway"
)

// Members returns the membership according to the leader. [Node.Status] has this node's own view.
//
// Members and the methods that change the membership or the leader work at any node, and need a
// majority but no token. They wait as long as ctx allows, but at most 10 seconds. A non-nil error
// is an [*Error], whose Outcome says whether the change was made.
func (n *Node) Members(ctx context.Context) (client.Members, error) {
	return n.calls.Members(ctx, client.ReadOptions{})
}

// AddMember adds the node that waits at the address peer: one that was started with [Options.Join]
// and an empty Cluster. It is a learner when the call returns, and votes once it has caught up. If
// id is 0, the node keeps its own ID, or gets one if it has only a name; the result's Added has the
// ID. A call for a node that is a member changes nothing. The code is "member_exists" if another
// data directory has the ID or the name.
//
// For any other node, AddMember only reserves the ID. Such a node also joins without this call, and
// the code is then "member_exists". peer must be reachable, or "" if the node does not run yet.
//
// Timeout and other errors are those of [Node.Members].
func (n *Node) AddMember(ctx context.Context, id uint64, peer string) (client.Members, error) {
	return n.calls.AddMember(ctx, id, peer)
}

// PromoteMember makes a learner or non-voter that has caught up a voter. Timeout and errors are
// those of [Node.Members].
func (n *Node) PromoteMember(ctx context.Context, id uint64) (client.Members, error) {
	return n.calls.PromoteMember(ctx, id)
}

// ReplaceMember removes a member whose data directory is lost, and lets a node with an empty
// directory join under the same ID, or under the same name. A node that waits at the member's
// address needs no [Node.AddMember]. Timeout and errors are those of [Node.Members].
func (n *Node) ReplaceMember(ctx context.Context, id uint64) (client.Members, error) {
	return n.calls.ReplaceMember(ctx, id)
}

// RemoveMember removes a member permanently; its ID is never reused. Call it at a node that stays,
// because the removed node stops, and its [Node.Wait] returns an error. Timeout and errors are
// those of [Node.Members].
func (n *Node) RemoveMember(ctx context.Context, id uint64) (client.Members, error) {
	return n.calls.RemoveMember(ctx, id)
}

// TransferLeadership makes the voter with the ID to the leader, or, if to is 0, the other voter
// with the most up-to-date log. Timeout and errors are those of [Node.Members].
func (n *Node) TransferLeadership(ctx context.Context, to uint64) (client.Members, error) {
	return n.calls.TransferLeadership(ctx, to)
}

// Backup streams a full backup to w, for [Restore] or the command restore. It has every write that
// was acknowledged before the call, and writes go on meanwhile. It needs a majority to begin,
// within 10 seconds, and a node makes at most four at a time; otherwise the error is an [*Error].
//
// Backup also fails if w does, if ctx ends, or if the node stops. The error then wraps that cause,
// and w has an incomplete backup, which restore refuses. A blocked w.Write is not interrupted.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	call := n.acquireCall(time.Now())
	call.Operation = gateway.Backup
	defer finish(call)
	backup, release, refusal := call.FreezeBackup(ctx)
	if refusal != nil {
		call.Fail(refusal)
		return errorOf(call)
	}
	defer release()
	if _, err := backup.WriteTo(backupWriter{w, ctx, n.running}); err != nil {
		return fmt.Errorf("the backup is incomplete; discard it and make another: %w", err)
	}
	n.server.Handler().RecordBackup()
	return nil
}

// backupWriter fails once the caller has given up, or the node has stopped.
type backupWriter struct {
	to           io.Writer
	caller, node context.Context
}

func (w backupWriter) Write(b []byte) (int, error) {
	if err := w.caller.Err(); err != nil {
		return 0, err
	} else if w.node.Err() != nil {
		return 0, errors.New("the node has stopped")
	}
	return w.to.Write(b)
}
