package web_test

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

var contact = webtest.Contact

func leaderless(members []api.MemberStatus) func(*webtest.Service) {
	return func(s *webtest.Service) {
		s.Refuse, s.View.LeaderID, s.View.Members = api.CodeNoLeader, 0, members
		s.View.Health = api.HealthNoLeader
	}
}

func get(path string, headers ...string) func(*apitest.Server) apitest.Reply {
	return func(f *apitest.Server) apitest.Reply { return f.Call("GET", path, nil, headers...) }
}

func pushing(headers ...string) func(*apitest.Server) apitest.Reply {
	return func(f *apitest.Server) apitest.Reply {
		return f.Curl("/v1/stacks/jobs/push", "10", headers...)
	}
}

func pushingJSON(body string) func(*apitest.Server) apitest.Reply {
	return func(f *apitest.Server) apitest.Reply {
		return f.JSON("POST", "/v1/stacks/jobs/push", body)
	}
}

func curling(path, body string) func(*apitest.Server) apitest.Reply {
	return func(f *apitest.Server) apitest.Reply { return f.Curl(path, body) }
}

func fine(*webtest.Service) {}

var wrongType = execution.EncodeReply(nil, execution.Reply{Code: execution.WrongType})

// refusals are one scene, or some, for each code.
var refusals = []scene{
	{"bad_request", fine, pushingJSON(`{"values":[]}`)},
	{"bad_request_count", fine, func(f *apitest.Server) apitest.Reply {
		return f.JSON("POST", "/v1/stacks/jobs/pop", `{"count":-1}`)
	}},
	{"bad_request_wait", fine, func(f *apitest.Server) apitest.Reply {
		return f.JSON("POST", "/v1/stacks/jobs/pop", `{"wait_ms":86400001}`)
	}},
	{"bad_request_session", fine, pushing("Drystone-Session", "12")},
	{"bad_name", fine, get("/v1/stacks/-?name=")},
	{"bad_name_long", fine, get("/v1/stacks/" + strings.Repeat("n", 600))},
	{"bad_json", fine, pushingJSON(`{"values":["1"}`)},
	{"bad_json_number", fine, pushingJSON(`{"values":[10]}`)},
	{"unknown_field", fine, pushingJSON(`{"value":["1"]}`)},
	{"bad_parameter", fine, get("/v1/stacks/jobs?consistancy=stale")},
	{"bad_parameter_limit", fine, get("/v1/stacks?limit=0")},
	{"empty_body", fine, curling("/v1/stacks/jobs/push", "")},
	{"bad_idempotency_key", fine, pushing("Idempotency-Key", "two words")},
	{"bad_timeout", fine, pushing("Drystone-Timeout", "1h")},
	{"bad_command", apitest.Refusing(api.CodeBadCommand), pushing()},
	{"foreign_host", fine, get("/v1/stacks", "Host", "evil.example:80")},
	{"tls_required", fine, plainToTLSPort},
	{"cross_origin", fine, pushing("Origin", "http://evil.example", "Sec-Fetch-Site", "cross-site")},
	{"not_found", fine, get("/v1/stacks/a/b/top")},
	{"no_such_stack", fine, get("/v1/stacks/jobs/top")},
	{"no_such_stack_in_the_log", fine, func(f *apitest.Server) apitest.Reply {
		return f.Call("POST", "/v1/stacks/jobs/pop", nil)
	}},
	{"method_not_allowed", fine, get("/v1/stacks/jobs/push")},
	{"body_timeout", fine, func(f *apitest.Server) apitest.Reply {
		return f.Raw("POST /v1/stacks/jobs/push HTTP/1.1\r\nHost: localhost\r\n" +
			"Drystone-Timeout: 60ms\r\nContent-Length: 100\r\n\r\nslow")
	}},
	{"outcome_unknown_keyed", func(s *webtest.Service) { s.Lose = true },
		pushing("Idempotency-Key", "k1")},
	{"outcome_unknown_unkeyed", func(s *webtest.Service) {
		s.Lose = true
		s.View.LeaderID, s.View.Members = 0, contact(0, -1, 9000)
	}, pushing()},
	{"wrong_type", func(s *webtest.Service) {
		s.Reply = wrongType
	}, pushing()},
	{"value_too_large", fine, curling("/v1/stacks/jobs/push", strings.Repeat("x", 1<<20+1))},
	{"unsupported_media_type", fine, func(f *apitest.Server) apitest.Reply {
		return f.Curl("/v1/stacks/jobs/pop", `{"count":2}`)
	}},
	{"key_reused", fine, func(f *apitest.Server) apitest.Reply {
		f.Curl("/v1/stacks/jobs/push", "1", "Idempotency-Key", "k1")
		return f.Curl("/v1/stacks/jobs/push", "2", "Idempotency-Key", "k1")
	}},
	{"overload", apitest.Refusing(api.CodeOverload), pushing()},
	{"table_full", apitest.Refusing(api.CodeTableFull), pushing("Idempotency-Key", "k1")},
	{"internal", fine, get("/panic")},
	{"no_leader_alone", leaderless(contact(0, -1, -1)), pushing()},
	{"no_leader_elects", leaderless(contact(0, 20, 5)), pushing()},
	{"no_leader_just_silent", func(s *webtest.Service) {
		leaderless(contact(0, 20, 700))(s)
		s.View.SilentMs = 600
	}, pushing()},
	{"no_leader_one_silent", leaderless(contact(0, 20, 5_000)), pushing()},
	{"no_leader_silent_majority", leaderless(contact(0, 5_000, 3_000, -1, 10)), get("/v1/stacks")},
	{"no_leader_answer", func(s *webtest.Service) {
		s.Refuse, s.View.LeaderID, s.View.Members = api.CodeNoLeader, 2, contact(0, 10, 60_000)
	}, get("/v1/stacks/jobs")},
	{"no_leader_too_stale", leaderless(contact(0, -1, -1)),
		get("/v1/stacks/jobs?consistency=stale&max_stale=500ms")},
	{"deadline_passed", apitest.Refusing(api.CodeExpired), pushing()},
	{"draining", apitest.Refusing(api.CodeDraining), pushing()},
	{"draining_status", func(s *webtest.Service) { s.Hasty = true },
		func(f *apitest.Server) apitest.Reply {
			f.API.Gateway().Drain()
			return f.Call("GET", "/v1/status?applied=99", nil)
		}},
	{"draining_outcome_unknown", func(s *webtest.Service) { s.Lose = true },
		func(f *apitest.Server) apitest.Reply {
			f.API.Gateway().Drain()
			return pushing("Idempotency-Key", "k1")(f)
		}},
	{"bootstrapping", func(s *webtest.Service) {
		s.Refuse = api.CodeBootstrapping
		s.View.Reason = "bootstrap is waiting for node 2, node 3"
	}, pushing()},
	{"quarantined", func(s *webtest.Service) {
		s.Refuse, s.View.Reason = api.CodeQuarantined, "segment 4 is damaged at byte 4096"
	}, get("/v1/stacks/jobs")},
	{"needs_upgrade", apitest.Refusing(api.CodeNeedsUpgrade), pushing()},
	{"behind", fine, get("/v1/stacks/jobs?min_index=99")},
	{"behind_stale", func(s *webtest.Service) {
		s.View.LeaderID, s.View.Members = 0, contact(0, -1, -1)
	},
		get("/v1/stacks/jobs?consistency=stale&min_index=99")},
	{"behind_status", fine, get("/v1/status?applied=99", "Drystone-Timeout", "20ms")},
	{"unnamed_code", apitest.Refusing("made_up"), pushing()},
	{"no_leader_status_fails", func(s *webtest.Service) {
		s.Refuse, s.StatusErr = api.CodeNoLeader, fmt.Errorf("down")
	}, pushing()},
	{"status_fails", func(s *webtest.Service) { s.StatusErr = fmt.Errorf("the node has stopped") },
		get("/v1/status")},
	{"line_no_such_stack", fine, curling("/sPop", "1")},
	{"line_bad_request", fine, curling("/sPush", "1")},
	{"line_no_leader", leaderless(contact(0, -1, -1)), curling("/sPush", "1,10")},
	{"line_outcome_unknown", func(s *webtest.Service) { s.Lose = true }, curling("/sPush", "1,10")},
	{"line_method_not_allowed", fine, get("/sPop")},
	{"line_cross_origin", fine, func(f *apitest.Server) apitest.Reply {
		return f.Curl("/sPush", "1,10", "Origin", "null")
	}},
}
