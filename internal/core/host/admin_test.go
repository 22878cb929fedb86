package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// A leader's reply to a question of an earlier boot is not taken for the reply to a later one.
func TestRepliesToEarlierBootsAreIgnored(t *testing.T) {
	x := &relay{id: 8<<32 | 1}
	h := Host{admin: admin{relays: []*relay{x}}}
	reply := func(id uint64, body string) {
		h.receiveAdmin(3, api.AdminAnswer{ID: id, Body: []byte(body)})
		for _, f := range h.out.Background {
			f()()
		}
	}
	reply(7<<32|1, `{"code": "member_exists"}`)
	if x.reply != nil || x.id == 0 {
		t.Error("the reply to an earlier boot is taken")
	}
	reply(8<<32|1, `{"index": 5}`)
	if x.reply == nil || x.reply.Index != 5 {
		t.Error("the reply to this boot is not taken")
	}
}

// A removed node names an index only if it has applied its removal. Before its admission, it is no
// member either.
func TestRemovedNodeReportsNoEarlyIndex(t *testing.T) {
	m := NewMembership(pledged(storage.Identity{Node: 2, Incarnation: who("a")}), MembershipConfig{})
	for want, roster := range map[uint64]members.Roster{0: nil,
		9: {{Node: 2, Incarnation: who("a")}}} {
		h := Host{
			applied: &members.Configuration{Members: raft.Members{Voters: []raft.NodeID{1}}, Roster: roster},
			config:  Config{Membership: func(f func(*Membership)) { f(m) }},
		}
		x := &relay{adminCall: adminCall{request: api.AdminRequest{Op: api.AdminRemove, Node: 2}}}
		if got := h.replyOfRemoved(x, &raft.Status{ID: 2, Commit: 9}).Index; got != want {
			t.Errorf("with the roster %v, the index is %d, want %d", roster, got, want)
		}
	}
}
