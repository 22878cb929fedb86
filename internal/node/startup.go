package node

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/storage"
)

// checkWait is how long a peer's handshake waits for the check of the data directory, or for a
// founder to store its identity. A node usually finishes within that time, and so refuses no peer
// while it starts.
const checkWait = time.Second

// newIdentity returns the identity that an empty directory gets.
func (n *Node) newIdentity() storage.Identity {
	return storage.Identity{
		Node: n.ID(), Engine: n.config.Engine.Name,
		Incarnation: members.NewIncarnation(rand.Uint64()),
	}
}

// takeStep carries out one step of a start or a repair, reports its result to the membership, and
// returns the membership's next effects.
func (n *Node) takeStep(step *membership.Step) (fx membership.Effects, err error) {
	var then func(*membership.Membership)
	var opened storage.Startup
	started := func(m *membership.Membership) { m.Started(opened) }
	switch {
	case step.Check:
		var found storage.Finding
		found, err = storage.PrecheckAnd(n.dir, n.precheckDatabase)
		then = func(m *membership.Membership) { m.Checked(found) }
	case step.Probe != nil:
		answer := n.request(*step.Probe)
		then = func(m *membership.Membership) { m.JoinAnswered(step.Probe.Address, answer) }
	case step.Open:
		opened, err = storage.Start(n.dir, n.newIdentity(), false)
		then = started
	case step.Reset != nil:
		opened, err = storage.BeginRepair(n.dir, *step.Reset, n.newIdentity())
		then = started
	case step.Finish:
		return fx, storage.EndRepair(n.dir)
	case errors.Is(step.Stop, membership.ErrWouldErase):
		// Before stopping, let the other founders finish their handshakes with this node, so that they
		// stop with ErrWouldErase too.
		select {
		case <-time.After(checkWait / 4):
		case <-n.ending:
		}
		fallthrough
	default:
		return fx, step.Stop
	}
	if err != nil {
		return fx, err
	}
	return n.decide(then), nil
}

// decide calls f with the membership, under the lock. Unlike withMembership, it returns the
// resulting effects, which the caller must pass to Node.enter. If the node is closing, decide does
// not call f.
func (n *Node) decide(f func(*membership.Membership)) membership.Effects {
	n.mu.Lock()
	defer n.mu.Unlock()
	select {
	case <-n.closing: // leave the directory as it is
		return membership.Effects{}
	default:
	}
	f(n.membership)
	n.wakeHandshakes()
	return n.carryOut()
}

// quarantineAfter handles an error of openMember. If the error is damage that the earlier check of
// the data directory missed, and self-repair is on, it quarantines the node. The node has not taken
// part in the cluster yet at this point. Any other error is returned.
func (n *Node) quarantineAfter(failure error) error {
	if failure == nil || !n.config.SelfRepair {
		return failure
	}
	found, err := storage.Diagnose(n.dir, failure)
	if err != nil {
		return err
	}
	n.loading.snapshot.Store(0)
	return n.enter(n.decide(func(m *membership.Membership) { m.Checked(found) }))
}

// awaitDisk delays a handshake, for up to checkWait, while the node would refuse the peer only
// because an operation on its data directory is unfinished.
func (n *Node) awaitDisk() {
	timeout := time.After(checkWait)
	for {
		n.mu.Lock()
		waits, done := n.membership.AwaitsDisk(), n.diskDone
		n.mu.Unlock()
		if !waits {
			return
		}
		select {
		case <-done:
		case <-n.closing:
			return
		case <-timeout:
			return
		}
	}
}

// wakeHandshakes wakes the callers of awaitDisk, so that they check their condition again. The
// caller holds mu.
func (n *Node) wakeHandshakes() {
	close(n.diskDone)
	n.diskDone = make(chan struct{})
}

// Repairs returns how often this process has repaired its data directory.
func (n *Node) Repairs() (count uint64) {
	n.withMembership(func(m *membership.Membership) { count = m.Repairs() })
	if m := n.joined(); m != nil {
		count += m.rewrites.Load()
	}
	return count
}
