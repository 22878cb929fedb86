package web_test

import "github.com/drystone-store/drystone/internal/testkit/apitest"

var tokenScenes = []scene{
	{"unauthenticated", fine, func(f *apitest.Server) apitest.Reply {
		f.RequireTokens(apitest.ShopGrant)
		f.Call("GET", "/v1/status", nil)
		f.Call("GET", "/v1/status", nil, "Authorization", "secret-shop")
		f.Call("POST", "/sPop", nil)
		return f.Call("GET", "/v1/status", nil, apitest.As("nobody")...)
	}},
	{"forbidden", fine, func(f *apitest.Server) apitest.Reply {
		f.RequireTokens(apitest.ShopGrant, apitest.MailGrant)
		f.Call("GET", "/v1/events", nil, apitest.As("shop")...)
		f.Call("GET", "/v1/kv/mail.1", nil, apitest.As("shop")...)
		id := f.Curl("/v1/stacks/jobs/push", "1", apitest.As("mail")...).Header.Get("Drystone-Request-Id")
		return f.Call("GET", request+id, nil, apitest.As("shop")...)
	}},
}
