package drystone

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/command/nodeconfig"
)

// bootstrapTimeout is how long Bootstrap waits if its context has no deadline.
const bootstrapTimeout = 10 * time.Second

// Bootstrap makes a waiting node a founder of a new cluster. It is for programs that discover each
// other after their start: a waiting node has [Options.Join] and an empty Cluster.
//
// Every founder calls Bootstrap with the same peer addresses, in any order. They are the addresses
// that the founders advertise, this node's among them, and take at most 4 KiB. The founders keep
// their names, and get their IDs in the order of the sorted addresses, so set [Options.Name] and
// leave ID at 0. All of them must run a release that has Bootstrap.
//
// Bootstrap returns nil when the node is a member; the cluster may have no leader yet. If the node
// is a member already, Bootstrap returns at once, and uses the addresses as hints for finding the
// other members, like [Options.Cluster]. So if a member calls Bootstrap with the nodes that it has
// discovered, all members may change their addresses at once.
//
// The call waits until the deadline of ctx, or for 10 seconds if there is none, and the error then
// wraps the context's error. The call fails earlier if another founder has a different list, or if
// a listed node belongs to a cluster already. The error says what to do, and a retry is always
// safe.
//
// Until all listed nodes have the same list of addresses, a later call may replace this node's
// list. Without such a call, the node keeps offering a list that another founder shares, for as
// long as the node runs. Once all listed nodes have the list, the node stores it. From then on the
// node accepts no other list and no [Node.AddMember], and it goes on to form that cluster even
// after the call has failed, or after a restart. So two lists that share a node form at most one
// cluster.
func (n *Node) Bootstrap(ctx context.Context, peers []string) error {
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, bootstrapTimeout)
		defer cancel()
	}
	err := n.bootstrap(ctx, peers)
	if (inProcess{n}).HasStopped() && !errors.Is(err, ErrRemoved) {
		err = ErrClosed
	}
	if err != nil {
		return fmt.Errorf("cannot bootstrap: %w", err)
	}
	return nil
}

func (n *Node) bootstrap(ctx context.Context, peers []string) error {
	self := n.server.Node()
	addresses, err := nodeconfig.Founders(peers, self.HasDial())
	if err != nil && !self.IsMember() {
		return err
	}
	return self.Bootstrap(ctx, addresses)
}
