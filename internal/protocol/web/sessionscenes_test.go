package web_test

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// openSession opens a session. Where that is the first thing that is done, its number is 2.
func openSession(f *apitest.Server) { f.Call("POST", "/v1/sessions", nil) }

// inSession pushes a value under a number.
func inSession(f *apitest.Server, seq, ack int, value string) apitest.Reply {
	return f.Curl("/v1/stacks/jobs/push", value, "Drystone-Session", "2", "Drystone-Seq",
		fmt.Sprint(seq),
		"Drystone-Ack", fmt.Sprint(ack))
}

func changeSettings(f *apitest.Server, change func(*api.Settings)) {
	settings := api.DefaultSettings()
	change(&settings)
	f.Service.Set(settings)
}

const request = "/v1/requests/"

// sessionScenes are those of sessions, and of requests that are asked for and settled.
var sessionScenes = []scene{
	{"session", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		inSession(f, 2, 0, "second")
		inSession(f, 1, 0, "first")
		inSession(f, 2, 0, "second")
		f.Call("POST", "/v1/sessions/2/keepalive", nil)
		return f.Call("DELETE", "/v1/sessions/2", nil)
	}},
	{"session_expired", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		inSession(f, 1, 0, "10")
		f.Service.With(func(s *webtest.Service) { s.LogTime += 3_600_000 })
		return inSession(f, 1, 0, "10")
	}},
	{"session_expired_keepalive", fine, asking("POST", "/v1/sessions/99/keepalive", "")},
	{"session_closed_twice", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		f.Call("DELETE", "/v1/sessions/2", nil)
		return f.Call("DELETE", "/v1/sessions/2", nil)
	}},
	{"session_number_reused", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		inSession(f, 1, 0, "10")
		return inSession(f, 1, 0, "20")
	}},
	{"reply_forgotten", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		inSession(f, 1, 0, "10")
		inSession(f, 2, 1, "20")
		return inSession(f, 1, 0, "10")
	}},
	{"window_full", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		return inSession(f, 1025, 0, "10")
	}},
	{"too_many_sessions", fine, func(f *apitest.Server) apitest.Reply {
		changeSettings(f, func(s *api.Settings) { s.MaxSessions = 1 })
		openSession(f)
		return f.Call("POST", "/v1/sessions", nil)
	}},
	{"session_opened_twice_under_a_key", fine, func(f *apitest.Server) apitest.Reply {
		f.Call("POST", "/v1/sessions", nil, apitest.KeyHeader, "k1")
		f.Call("POST", "/v1/sessions", nil, apitest.KeyHeader, "k1")
		return f.Call("GET", request+"k1", nil)
	}},
	{"session_and_key", fine, pushing("Drystone-Session", "2", "Drystone-Seq", "1", apitest.KeyHeader,
		"k1")},
	{"session_ack_of_itself", fine, pushing("Drystone-Session", "2", "Drystone-Seq", "1",
		"Drystone-Ack", "1")},
	{"session_within_a_session", fine, func(f *apitest.Server) apitest.Reply {
		return f.Call("POST", "/v1/sessions", nil, "Drystone-Session", "2", "Drystone-Seq", "1")
	}},
	{"session_bad_number", fine, asking("DELETE", "/v1/sessions/mine", "")},
	{"outcome_unknown_in_a_session", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		f.Service.With(losing)
		inSession(f, 1, 0, "10")
		f.Service.With(func(s *webtest.Service) { s.Lose = false })
		f.Call("GET", request+"2%2F1", nil)
		return inSession(f, 1, 0, "10")
	}},
	{"no_room_for_the_reply", func(*webtest.Service) {}, func(f *apitest.Server) apitest.Reply {
		changeSettings(f, func(s *api.Settings) { s.MaxRequestsBytes = 1 })
		return pushing(apitest.KeyHeader, "k1")(f)
	}},

	{"request_absent", fine, get(request + "k1")},
	{"request_pending", func(s *webtest.Service) { s.Pending = true }, get(request + "k1")},
	{"request_applied", fine, func(f *apitest.Server) apitest.Reply {
		pushing(apitest.KeyHeader, "k1")(f)
		f.Call("POST", "/v1/stacks/jobs/pop", nil, apitest.KeyHeader, "k2")
		f.Call("POST", "/v1/stacks/jobs/pop", nil, apitest.KeyHeader, "k3")
		f.Call("GET", request+"k1", nil)
		f.Call("GET", request+"k2", nil)
		return f.Call("GET", request+"k3", nil)
	}},
	{"request_applied_to_nothing", fine, func(f *apitest.Server) apitest.Reply {
		f.Call("POST", "/v1/stacks/jobs/pop", nil, apitest.KeyHeader, "k1")
		return f.Call("GET", request+"k1", nil)
	}},
	{"request_settled_by_a_fence", losing, func(f *apitest.Server) apitest.Reply {
		pushing()(f) // 1.1.2
		f.Service.With(func(s *webtest.Service) { s.Lose = false })
		return f.Call("POST", request+"1.1.2/fence", nil)
	}},
	{"request_settled_and_its_result_gone", fine, func(f *apitest.Server) apitest.Reply {
		changeSettings(f, func(s *api.Settings) { s.MaxRequestsBytes = 1 }) // no room to keep it
		called := pushing()(f).Header.Get("Drystone-Request-Id")
		return f.Call("POST", request+called+"/fence", nil)
	}},
	{"request_fenced", fine, func(f *apitest.Server) apitest.Reply {
		f.Call("POST", request+"k1/fence", nil)
		pushing(apitest.KeyHeader, "k1")(f)
		f.Call("GET", request+"k1", nil)
		return f.Call("DELETE", request+"k1", nil)
	}},
	{"request_fenced_in_a_session", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		f.Call("POST", request+"2%2F1/fence", nil)
		return inSession(f, 1, 0, "10")
	}},
	{"request_in_a_session_as_it_is_called", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		called := inSession(f, 1, 0, "10").Header.Get("Drystone-Request-Id")
		f.Call("GET", request+called, nil)
		f.Call("POST", request+called+"/fence", nil)
		return f.Call("DELETE", request+called, nil)
	}},
	{"request_key_with_a_slash", fine, get(request + "orders/17")},
	{"request_settled_after_its_answer", fine, func(f *apitest.Server) apitest.Reply {
		called := pushing()(f).Header.Get("Drystone-Request-Id")
		return f.Call("POST", request+called+"/fence", nil)
	}},
	{"request_forgotten", fine, func(f *apitest.Server) apitest.Reply {
		openSession(f)
		inSession(f, 1, 0, "10")
		inSession(f, 2, 1, "10")
		f.Call("GET", request+"2%2F1", nil)
		return f.Call("POST", request+"2%2F1/fence", nil)
	}},
	{"request_freed", fine, func(f *apitest.Server) apitest.Reply {
		pushing(apitest.KeyHeader, "k1")(f)
		f.Call("DELETE", request+"k1", nil)
		f.Call("DELETE", request+"k1", nil)
		return f.Call("GET", request+"k1", nil)
	}},
	{"request_key_like_an_id", fine, func(f *apitest.Server) apitest.Reply {
		pushing(apitest.KeyHeader, "1.1.9")(f)
		f.Call("GET", request+"1.1.9", nil)
		return f.Call("GET", request+"%221.1.9%22", nil)
	}},
	{"outcome_unknown_key_like_an_id", losing, func(f *apitest.Server) apitest.Reply {
		pushing(apitest.KeyHeader, `"\"1.1.9"`)(f)
		return pushing(apitest.KeyHeader, "1.1.9")(f)
	}},
	{"request_fences_itself", fine, func(f *apitest.Server) apitest.Reply {
		return f.Call("POST", request+"k1/fence", nil, apitest.KeyHeader, "k1")
	}},
	{"request_fenced_in_no_session", fine, asking("POST", request+"99%2F1/fence", "")},
	{"request_freed_in_a_session", fine, asking("DELETE", request+"2%2F1", "")},
	{"request_bad_id", fine, get(request + "two%20words")},
	{"request_no_leader", minority, get(request + "k1")},
	{"fence_unknown", losing, asking("POST", request+"k1/fence", "")},
	{"fence_table_full", apitest.Refusing(api.CodeTableFull), asking("POST", request+"k1/fence", "")},
	{"too_many_fences", apitest.Refusing(api.CodeTooManyFences),
		asking("POST", request+"1.1.9/fence", "")},
	{"open_unknown", losing, asking("POST", "/v1/sessions", "")},
}
