package apitest

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
)

// ShopGrant is limited to a prefix, MailGrant may write any name, and RootGrant is an
// administrator.
var (
	ShopGrant = auth.Grant{Name: "shop", Role: operation.Writer, Prefix: "shop."}
	MailGrant = auth.Grant{Name: "mail", Role: operation.Writer}
	RootGrant = auth.Grant{Name: "root", Role: operation.Admin}
)

// RequireTokens makes the node accept only these grants. Each one's token is "secret-NAME".
func (f *Server) RequireTokens(grants ...auth.Grant) {
	tokens := auth.Tokens{}
	for _, g := range grants {
		tokens[auth.HashOf("secret-"+g.Name)] = g
	}
	f.API.Gateway().SetTokens(tokens, true)
}

// As returns header names and values for Server.Call that authenticate as the named grant of
// RequireTokens. It appends the further headers in more.
func As(name string, more ...string) []string {
	return append([]string{"Authorization", "Bearer secret-" + name}, more...)
}
