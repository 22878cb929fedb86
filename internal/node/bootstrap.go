package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/core/membership"
)

const (
	// conflictGrace is how long Bootstrap keeps proposing its list of addresses after it has found a
	// conflict with another founder. That gives the other founders time to find the conflict too, so
	// that their calls of Bootstrap fail with the same error.
	conflictGrace = 2 * time.Second

	bootstrapPollEvery = 20 * time.Millisecond
)

// Bootstrap forms a new cluster from the nodes at the given peer addresses, with this node as a
// founder. The node must still be waiting for a cluster. Bootstrap returns once the node is a
// member. Calls run one at a time.
func (n *Node) Bootstrap(ctx context.Context, addresses []string) (err error) {
	select {
	case n.bootstrapping <- struct{}{}:
	default:
		if err := n.awaitOtherBootstrap(ctx); err != nil {
			return err
		}
	}
	defer func() { <-n.bootstrapping }()

	n.withMembership(func(m *membership.Membership) { err = m.Propose(addresses) })
	if err != nil {
		return err
	}
	defer n.withMembership((*membership.Membership).EndCall)
	return n.awaitFounding(ctx)
}

// awaitOtherBootstrap waits until a concurrent call of Bootstrap has ended, and then acquires
// n.bootstrapping. It fails if ctx ends first.
func (n *Node) awaitOtherBootstrap(ctx context.Context) error {
	select {
	case n.bootstrapping <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("an earlier call of Bootstrap is still waiting: %w", ctx.Err())
	}
}

// awaitFounding waits until the node is a member, or the proposal has failed.
func (n *Node) awaitFounding(ctx context.Context) error {
	poll := time.NewTicker(bootstrapPollEvery)
	defer poll.Stop()
	lastWithoutConflict := time.Now()
	for {
		var obstacle membership.Finding
		var isMember bool
		n.withMembership(func(m *membership.Membership) {
			obstacle = m.FoundingObstacle()
			isMember = m.Identity().Cluster != ""
		})
		if obstacle.Kind < membership.Conflicts {
			lastWithoutConflict = time.Now()
		}
		switch {
		case isMember:
			return n.Removal()
		case obstacle.Kind == membership.OtherCluster, time.Since(lastWithoutConflict) > conflictGrace:
			return errors.New(obstacle.Detail)
		case ctx.Err() != nil && obstacle.Kind == membership.Conflicts:
			return fmt.Errorf("%s: %w", obstacle.Detail, ctx.Err())
		case ctx.Err() != nil:
			return fmt.Errorf("%s. Call Bootstrap again with the same list: %w", n.obstacle(), ctx.Err())
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
		case <-n.done:
			return n.Err()
		case <-n.closing:
			return errClosed
		}
	}
}

// obstacle returns why this node has no cluster yet.
func (n *Node) obstacle() (text string) {
	n.withMembership(func(m *membership.Membership) { text = m.Obstacle() })
	return text
}

// HasDial reports whether the program has set Config.Dial, and so opens the connections to the
// peers itself. A peer address may then be any string.
func (n *Node) HasDial() bool { return n.config.Dial != nil }

// IsMember reports whether the node belongs to a cluster, or has been removed from one.
func (n *Node) IsMember() bool { return n.identity().Cluster != "" }
