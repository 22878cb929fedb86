package node

import (
	"github.com/drystone-store/drystone/raft"
)

// Leadership is who leads, as far as this node knows.
type Leadership struct {
	Leader, Term uint64 // both are 0 if no leader is known

	// Token is not 0 if this node leads, and has applied all entries of earlier terms. It is then the
	// sum of the term and of an op in that term. A later leader has a higher term and no lower op, and
	// a restored cluster raises its op by much more than its term may have fallen behind.
	Token uint64
}

// leadership is the current Leadership, and a channel that is closed when it changes.
type leadership struct {
	Leadership
	changed chan struct{}
}

// Leadership returns who leads, and a channel that is closed when that has changed.
func (n *Node) Leadership() (Leadership, <-chan struct{}) {
	l := n.leadership.Load()
	return l.Leadership, l.changed
}

// observeLeadership is called by the loop.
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
