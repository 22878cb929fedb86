package drystone

import (
	"context"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Members returns the membership according to the leader. [Node.Status] has this node's own view.
//
// Members and the methods that change the membership or the leader work at any node, and need a
// majority but no token. They wait until the deadline of ctx, or for 10 seconds if ctx has none. A
// non-nil error is an [*Error], whose Outcome says whether the change was made.
func (n *Node) Members(ctx context.Context) (client.Members, error) {
	return n.calls.Members(ctx, client.ReadOptions{})
}

// AddMember adds the node that is waiting at the address peer. A node waits if it was started with
// [Options.Join] and an empty Cluster. The node is a learner when the call returns, and votes once
// it has caught up. If id is 0, the node keeps its own ID, or is assigned an ID if it has only a
// name; the result's Added field has the ID. A call for a node that is already a member changes
// nothing. The error code is "member_exists" ([client.CodeMemberExists]) if another data directory
// has the ID or the name.
//
// For a node that is not waiting, AddMember only reserves the ID. Such a node also joins without
// this call, and if it has done so, the error code is "member_exists". peer must be reachable, or
// be "" if the node does not run yet.
//
// Timeout and other errors are those of [Node.Members].
func (n *Node) AddMember(ctx context.Context, id uint64, peer string) (client.Members, error) {
	return n.calls.AddMember(ctx, id, peer)
}

// PromoteMember promotes a learner or non-voter to a voter. The member must have caught up. Timeout
// and errors are those of [Node.Members].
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

// TransferLeadership transfers the leadership to the voter with the given ID. If the ID is 0, it
// picks the other voter with the most up-to-date log. Timeout and errors are those of
// [Node.Members].
func (n *Node) TransferLeadership(ctx context.Context, to uint64) (client.Members, error) {
	return n.calls.TransferLeadership(ctx, to)
}

// AcceptReplay accepts the state of an [App] whose nodes refuse calls, because their replay of the
// log differs from the state that they had before (the warning states_differ). Any acknowledged
// writes that this state lacks are then lost, so call it only at an operator's request, and never at
// every start. A call at one node counts for all nodes.
//
// A node with other members first waits for 75 seconds, in case one of them has the earlier state.
// So give ctx a deadline of three minutes. The error code is "nothing_to_accept" if a member has
// that state, or if this node's replay does not differ. Other errors are those of [Node.Members].
func (n *Node) AcceptReplay(ctx context.Context) error {
	return n.calls.Write(ctx, application.AcceptReplayName, nil, nil)
}
