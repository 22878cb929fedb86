package host

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// A leader's reply to a question of an earlier boot is not taken for the reply to a later one.
func TestRepliesToEarlierBootsAreIgnored(t *testing.T) {
	x := &adminRelay{relayState: relayState{callID: 8<<32 | 1}}
	h := Host{calls: calls{relays: []relay{x}}}
	reply := func(id uint64, body string) {
		h.onCallReply(3, api.CallReply{ID: id, Body: []byte(body)})
		for _, f := range h.out.Background {
			f()()
		}
	}
	reply(7<<32|1, `{"code": "member_exists"}`)
	if x.reply != nil || x.callID == 0 {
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
	for want, roster := range map[uint64]members.Roster{0: nil,
		9: {{Node: 2, Incarnation: who("a")}}} {
		h := Host{
			applied: &members.Configuration{Members: raft.Members{Voters: []raft.NodeID{1}}, Roster: roster},
			config:  Config{Membership: guarded(2, who("a"))},
		}
		x := &adminRelay{request: api.AdminRequest{Op: api.AdminRemove, Node: 2}}
		if got := x.replyOfRemoved(&h, &raft.Status{ID: 2, Commit: 9}).Index; got != want {
			t.Errorf("with the roster %v, the index is %d, want %d", roster, got, want)
		}
	}
}

// Nodes of the previous release read and write the same bodies.
func TestCallBodiesKeepTheirJSON(t *testing.T) {
	applied := callStatus{Outcome: api.Applied}
	outcome := string(encode(api.Applied))
	for want, body := range map[string]any{
		`{"op":"read","timeout_ms":1,"query":"cQ==","kind":2,"min_index":3,"max_reply":4}`: readCall{
			opRead, 1, []byte("q"), 2, 3, 4,
		},
		`{"outcome":O,"index":1,"term":2,"op":3,"answer":"YQ==","log_time":4,"calendar":5}`: readReply{
			applied, 1, 2, 3, []byte("a"), 4, 5,
		},
		`{"op":"hash","timeout_ms":1,"min_index":2}`: hashCall{opHash, 1, 2},
		`{"outcome":O,"index":1,"hash":2}`:           hashReply{applied, 1, 2},
	} {
		if got := string(encode(body)); got != strings.Replace(want, "O", outcome, 1) {
			t.Errorf("%T is %s, want %s", body, got, want)
		}
	}
}

// FuzzCall sends any body to a leader as a call, and as the reply to each kind of relay. No body
// may make the node panic, or leave a task behind that has no deadline.
func FuzzCall(f *testing.F) {
	for _, body := range []string{
		`{"op":"read","timeout_ms":50,"query":"cQ=="}`, `{"op":"hash","min_index":99}`, `{"op":"list"}`,
		`{"op":"remove","node":9,"timeout_ms":18446744073709551615}`, `{"code":"no_leader"}`, `[`,
	} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		a := newAlone(t)
		a.host.onCall(2, api.Call{ID: 1, Body: body})
		a.now += maxCallMs
		a.tick()
		if a.host.HasCalls() {
			t.Errorf("the call %q has not ended", body)
		}
		admin, read := &adminRelay{}, &readRelay{}
		admin.deliver = func(api.AdminReply) {}
		read.deliver = func(readReply) {}
		admin.decodeReply(a.host, 2, body)()
		read.decodeReply(a.host, 2, body)()
		a.host.comparison.reported = map[raft.NodeID]uint64{}
		a.host.comparison.decodeReply(a.host, 2, body)()
	})
}
