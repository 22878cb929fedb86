package node

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/raft"
)

// TestMembershipOfALaterVersion: the node stops before it acknowledges what it cannot read.
func TestMembershipOfALaterVersion(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := alone(t, simdisk.NewMem(1))
		last := do(t, n, "last").Index
		poll.Eventually(t, "the status shows it", func() bool { return n.status().LastIndex == last })
		before := n.status()
		config := raft.Entry{Kind: raft.EntryConfig, Data: raft.EncodeMembers(nil, raft.Members{
			Voters: []raft.NodeID{1, 2}, Directory: []byte{99},
		})}
		config.Index, config.Term = raft.Index(before.LastIndex+1), 99
		n.inbox.receive(host.Received{From: 2, Messages: []wire.Message{{Raft: &raft.Message{
			From: 2, To: 1, Term: 99, Body: raft.AppendEntries{
				PrevLogIndex: raft.Index(before.LastIndex), PrevLogTerm: raft.Term(before.Term),
				Entries: []raft.Entry{config},
			},
		}}}})
		<-n.Done()
		s := n.status()
		if s.Health != api.HealthNeedsUpgrade || s.LastIndex != before.LastIndex {
			t.Errorf("%s at %d, was at %d: %s", s.Health, s.LastIndex, before.LastIndex, s.Reason)
		}
	})
}
