package web_test

import (
	"strings"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

var keyScenes = []scene{
	{"no_such_key", fine, get("/v1/kv/color")},
	{"no_such_key_in_the_log", fine, func(f *apitest.Server) apitest.Reply {
		return f.Call("DELETE", "/v1/kv/color", nil)
	}},
	{"no_such_job", fine, get("/v1/stacks/mails/job?unique=receipt-17")},
	{"undecided", fine, get("/v1/decide/leader")},
	{"revision_mismatch", fine, func(f *apitest.Server) apitest.Reply {
		return f.Call("PUT", "/v1/kv/color", []byte("red"), "If-Match", `"r7"`)
	}},
	{"not_a_number", fine, func(f *apitest.Server) apitest.Reply {
		f.Call("PUT", "/v1/kv/count", []byte("7\n"))
		return f.Call("POST", "/v1/kv/count/incr", nil)
	}},
	{"overflow", fine, func(f *apitest.Server) apitest.Reply {
		f.Call("PUT", "/v1/kv/count", []byte("9223372036854775807"))
		return f.Call("POST", "/v1/kv/count/incr", nil)
	}},
	{"wrong_type_of_a_key", fine, func(f *apitest.Server) apitest.Reply {
		f.Curl("/v1/stacks/jobs/push", "1")
		return f.Call("PUT", "/v1/kv/jobs", []byte("red"))
	}},
	{"compacted", func(*webtest.Service) {}, get("/v1/watch?from=99")},
	{"json_as_a_value", fine, func(f *apitest.Server) apitest.Reply {
		return f.JSON("PUT", "/v1/kv/color", `{"red":255}`)
	}},
}

var leaseScenes = []scene{
	{"lease_lost", fine, func(f *apitest.Server) apitest.Reply {
		f.Curl("/v1/stacks/jobs/push", "1")
		f.JSON("POST", "/v1/stacks/jobs/reserve", `{"lease_ms":1000}`)
		f.Service.With(func(s *webtest.Service) { s.LogTime = 1000 })
		return f.JSON("POST", "/v1/stacks/jobs/ack", `{"lease":3}`, "Idempotency-Key", "k")
	}},
}

var txnScenes = []scene{
	{"results_too_large", fine, func(f *apitest.Server) apitest.Reply {
		f.Call("PUT", "/v1/kv/big", []byte(strings.Repeat("x", 1<<20)))
		const get = `{"do":"get","key":"big"}`
		return f.JSON("POST", "/v1/txn", `{"then":[`+strings.Repeat(get+",", 16)+get+`]}`)
	}},
	{"results_withheld", func(s *webtest.Service) {
		s.Reply = store.New().WithheldReply(byte(native.KindTxn))
	}, func(f *apitest.Server) apitest.Reply {
		return f.JSON("POST", "/v1/txn", `{"then":[{"do":"listKeys"}]}`)
	}},
}
