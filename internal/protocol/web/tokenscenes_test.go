package web_test

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
)

// requireTokens makes the node accept only these grants. Each one's token is "secret-NAME".
func (f *front) requireTokens(grants ...auth.Grant) {
	tokens := auth.Tokens{}
	for _, g := range grants {
		tokens[auth.HashOf("secret-"+g.Name)] = g
	}
	f.api.Gateway().SetTokens(tokens, true)
}

// as returns the header that authenticates a token of requireTokens, followed by more headers.
func as(name string, more ...string) []string {
	return append([]string{"Authorization", "Bearer secret-" + name}, more...)
}

var (
	shopGrant = auth.Grant{Name: "shop", Role: operation.Writer, Prefix: "shop."}
	mailGrant = auth.Grant{Name: "mail", Role: operation.Writer}
	rootGrant = auth.Grant{Name: "root", Role: operation.Admin}
)

var tokenScenes = []scene{
	{"unauthenticated", fine, func(f *front) answer {
		f.requireTokens(shopGrant)
		f.call("GET", "/v1/status", nil)
		f.call("GET", "/v1/status", nil, "Authorization", "secret-shop")
		f.call("POST", "/sPop", nil)
		return f.call("GET", "/v1/status", nil, as("nobody")...)
	}},
	{"forbidden", fine, func(f *front) answer {
		f.requireTokens(shopGrant, mailGrant)
		f.call("GET", "/v1/events", nil, as("shop")...)
		f.call("GET", "/v1/kv/mail.1", nil, as("shop")...)
		id := f.curl("/v1/stacks/jobs/push", "1", as("mail")...).header.Get("Drystone-Request-Id")
		return f.call("GET", request+id, nil, as("shop")...)
	}},
}
