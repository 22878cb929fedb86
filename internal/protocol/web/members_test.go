package web_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

func adminRefuses(code api.Code, detail string) func(*webtest.Service) {
	return func(s *webtest.Service) {
		s.Admin = api.AdminReply{Code: code, Detail: detail, Outcome: api.NotApplied}
	}
}

func asking(method, path, body string) func(*apitest.Server) apitest.Reply {
	return func(f *apitest.Server) apitest.Reply {
		if body == "" {
			return f.Call(method, path, nil)
		}
		return f.JSON(method, path, body)
	}
}

var memberScenes = []scene{
	{"no_such_member", adminRefuses(api.CodeNoSuchMember, "node 9 is not a member"),
		asking("DELETE", "/v1/members/9", "")},
	{"member_exists", adminRefuses(api.CodeMemberExists, "node 2 is already a member"),
		asking("POST", "/v1/members", `{"id":2,"peer":"127.0.0.1:22379"}`)},
	{"number_used", adminRefuses(api.CodeNumberUsed, "node 4 was removed, and node IDs are "+
		"never reused: choose another ID"), asking("POST", "/v1/members", `{"id":4}`)},
	{"member_unreachable", adminRefuses(api.CodeMemberUnreachable, "the leader, node 1, cannot "+
		"connect to node 6 at 127.0.0.1:1"),
		asking("POST", "/v1/members", `{"id":6,"peer":"127.0.0.1:1"}`)},
	{"learner_behind", adminRefuses(api.CodeLearnerBehind, "node 4 has not caught up with the log"),
		asking("POST", "/v1/members/4/promote", "")},
	{"unsafe_change", adminRefuses(api.CodeUnsafeChange, "without node 2 there would be "+
		"2 voters, 1 of them responding, but a quorum needs 2"), asking("DELETE", "/v1/members/2", "")},
	{"not_a_voter", adminRefuses(api.CodeNotVoter, "node 4 is not a voter in this cluster"),
		asking("POST", "/v1/leader/transfer", `{"to":4}`)},
	{"transfer_failed", adminRefuses(api.CodeTransferFailed, "node 2 did not take over"),
		asking("POST", "/v1/leader/transfer", `{"to":2}`)},
	{"outcome_unknown_member", func(s *webtest.Service) {
		s.Admin = api.AdminReply{Code: api.CodeOutcomeUnknown, Outcome: api.Unknown,
			Detail: "the membership change has started, but a majority has not confirmed it yet"}
	}, asking("POST", "/v1/members/2/replace", "")},
	{"outcome_unknown_transfer", func(s *webtest.Service) {
		s.Admin = api.AdminReply{Code: api.CodeOutcomeUnknown, Outcome: api.Unknown,
			Detail: "the leadership transfer has started, but there is no leader yet"}
	}, func(f *apitest.Server) apitest.Reply {
		f.JSON("POST", "/v1/leader/transfer", `{"to":2}`, apitest.KeyHeader, "k1")
		return f.JSON("POST", "/v1/leader/transfer", `{}`, apitest.KeyHeader, "k2")
	}},
	{"bad_name_member", fine, asking("DELETE", "/v1/members/two", "")},
	{"bad_request_member", fine, asking("POST", "/v1/members", `{"peer":"127.0.0.1:1"}`)},
}

// TestMembers: each route asks for what it says, and answers with the members.
func TestMembers(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) {
		s.Admin = api.AdminReply{Outcome: api.Applied, Index: 7, Commit: 9, Term: 3, Leader: 1,
			Members: []api.MemberStatus{{ID: 1, Peer: "p:1", Voter: true}}, Removed: []uint64{4}}
	})
	for _, c := range []struct {
		method, path, body string
		want               api.AdminRequest
	}{
		{"GET", "/v1/members", "", api.AdminRequest{Op: api.AdminList}},
		{"GET", "/v1/members?consistency=stale", "", api.AdminRequest{Op: api.AdminList, Stale: true}},
		{"POST", "/v1/members", `{"id":4,"peer":"http://h:1/"}`,
			api.AdminRequest{Op: api.AdminAdd, Node: 4, Peer: "h:1"}},
		{"POST", "/v1/members", `{"id":4,"peer":" HTTP://h:1"}`,
			api.AdminRequest{Op: api.AdminAdd, Node: 4, Peer: "h:1"}},
		{"POST", "/v1/members", `{"id":0,"peer":"h:1"}`,
			api.AdminRequest{Op: api.AdminAdd, Peer: "h:1"}},
		{"POST", "/v1/members", `{"id":0,"name":"a","peer":"h:1"}`,
			api.AdminRequest{Op: api.AdminAdd, Name: "a", Peer: "h:1"}},
		{"POST", "/v1/members/4/promote", "", api.AdminRequest{Op: api.AdminPromote, Node: 4}},
		{"POST", "/v1/members/4/replace", "", api.AdminRequest{Op: api.AdminReplace, Node: 4}},
		{"DELETE", "/v1/members/4", "", api.AdminRequest{Op: api.AdminRemove, Node: 4}},
		{"POST", "/v1/leader/transfer", `{"to":2}`,
			api.AdminRequest{Op: api.AdminTransfer, Node: 2}},
		{"POST", "/v1/leader/transfer", "", api.AdminRequest{Op: api.AdminTransfer}},
	} {
		got := asking(c.method, c.path, c.body)(f)
		got.Want(t, 200, `{"members":[{"id":1,"peer":"p:1","http":"","resp":"","voter":true,`+
			`"match":null,"lag":null,"contact_ms":null}],"leader_id":1,"joint":false,"invited":[],`+
			`"removed":[4],"index":9}`+"\n")
		if at := got.Header.Get("Drystone-Index"); at != "9" {
			t.Errorf("%s %s reflects %s", c.method, c.path, at)
		}
		f.Service.With(func(s *webtest.Service) {
			if last := s.Admins[len(s.Admins)-1]; last != c.want {
				t.Errorf("%s %s asks for %+v", c.method, c.path, last)
			}
		})
	}
	for _, bad := range []string{
		`{"id":0}`, `{"name":"a"}`, `{"name":"4","peer":"h:1"}`, `{"id":4,"name":"a","peer":"h:1"}`,
	} {
		f.JSON("POST", "/v1/members", bad).WantProblem(t, 400, "bad_request", "not_applied")
	}
	for _, bad := range []string{"h", "h:", "h:0", "h:65536", "https://h:1", "h:1/x"} {
		f.JSON("POST", "/v1/members", `{"id":4,"peer":"`+bad+`"}`).
			WantProblem(t, 400, "bad_request", "not_applied")
	}
}
