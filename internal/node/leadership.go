package node

import (
	"github.com/drystone-store/drystone/raft"
)

// Leadership identifies the current leader, as far as this node knows it.
type Leadership struct {
	Leader, Term uint64 // both are 0 if no leader is known

	// Token is a fencing token. It is nonzero if this node leads, and has applied all entries of
	// earlier terms. It is the term plus the state's op (a number that rises with each executed
	// request) at that moment.
	//
	// Tokens increase, because a later leader has a higher term, and its op is not lower. A restored
	// cluster may have a lower term, but the restore raises the op by much more than the difference.
	Token uint64
}

// leadership is the current Leadership, and a channel that is closed when it changes.
type leadership struct {
	Leadership
	changed chan struct{}
}

// Leadership returns the current leadership, and a channel that is closed when it changes.
func (n *Node) Leadership() (Leadership, <-chan struct{}) {
	l := n.leadership.Load()
	return l.Leadership, l.changed
}

// observeLeadership updates the node's Leadership from the Raft status s, and notifies the waiters
// if it has changed. A leader's token, once set, does not change within its term. The loop calls
// observeLeadership.
func (n *member) observeLeadership(s *raft.Status) {
	var now Leadership
	if s.Leader != 0 && n.ctx.Err() == nil {
		now = Leadership{Leader: uint64(s.Leader), Term: uint64(s.Hard.CurrentTerm)}
	}
	before, at := n.leadership.Load(), &n.point.Load().Point
	switch {
	case s.Role != raft.Leader || now.Leader == 0:
	case before.Term == now.Term && before.Token != 0:
		now.Token = before.Token
	case at.Term == now.Term && at.Lineage == n.lineage:
		now.Token = at.Term + at.Op
	}
	if now != before.Leadership {
		n.leadership.Store(&leadership{now, make(chan struct{})})
		close(before.changed)
	}
}
