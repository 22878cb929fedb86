package etcdraft

import (
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// trimProbe removes the entries from a probe (an AppendEntries to a peer whose match index the
// leader is still searching for) if they were sent before, or if the first entry is large. Package
// raft does the same. etcd resends a probe, with its entries, at each reply to a heartbeat, and on
// a slow link the copies would pile up.
//
// etcd does not count the entries of a probe as sent, so it sends them once the peer has answered.
func (e *Engine) trimProbe(m raft.Message) raft.Message {
	a, p := m.Body.(raft.AppendEntries), e.peer(m.To)
	if p == nil || len(a.Entries) == 0 {
		return m
	}
	first := &a.Entries[0]
	isRepeat := first.Index == p.sentFrom
	p.sentFrom = first.Index
	if (isRepeat || len(first.Data) > 2*e.config.MaxAppendBytes) && e.isProbing(m.To) {
		a.Entries = nil
		m.Body = a
	}
	return m
}

func (e *Engine) isProbing(id raft.NodeID) bool {
	return slices.ContainsFunc(e.progress(), func(p raft.Progress) bool {
		return p.ID == id && p.State == raft.ProgressProbe
	})
}
