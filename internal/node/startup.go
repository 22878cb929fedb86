package node

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/storage"
)

// checkWait is how long a peer's handshake waits for the check of the data directory. A usual start
// is done by then, and refuses no peer.
const checkWait = time.Second

// newIdentity returns the identity that an empty directory gets.
func (n *Node) newIdentity() storage.Identity {
	return storage.Identity{
		Node: n.ID(), Engine: n.config.Engine.Name,
		Incarnation: members.NewIncarnation(rand.Uint64()),
	}
}

// takeStep carries out one step of a start or a repair, and returns what follows from it.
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
		select { // the peers must finish their handshakes with this node, to stop for the same reason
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

// decide calls f like withMembership, but leaves it to the caller to call enter.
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

// quarantineAfter handles an error of openMember. Damage that the check did not see quarantines the
// node, because it has not taken part yet. Any other error is returned.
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

// awaitDisk waits up to checkWait while the node refuses peers only because of a step on its disk.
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

// wakeHandshakes makes the callers of awaitDisk look again. The caller holds mu.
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
