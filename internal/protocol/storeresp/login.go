package storeresp

import (
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
)

// login is a connection's token, and the permissions that it has now.
type login struct {
	server *Server
	client *client
	in     *resp.Reader // limited to a few KiB (Frugal) until the client has a role

	token     string
	tokens    uint64 // the gateway's TokensVersion when token was looked up
	principal gateway.Principal
}

// authenticate sets the connection's token, and looks up its permissions. If the token is unknown,
// the client has no role, unless the node does not require tokens.
func (l *login) authenticate(token string) {
	l.tokens = l.server.Gateway.TokensVersion()
	l.token = token
	l.principal = l.server.Gateway.Authenticate(token)
	// A node without tokens accepts any token, however long. Do not keep a long one in memory.
	if l.principal.Name == "" && len(token) > maxLabelBytes {
		l.token = ""
	}
	l.in.Frugal = l.principal.Role == 0
	if !l.in.Frugal {
		l.client.socket.loginBy = time.Time{}
	} else if l.client.socket.loginBy.IsZero() {
		l.client.socket.loginBy = time.Now().Add(loginTimeout)
	}
	if l.principal.Name != l.client.shown.Load().user {
		l.client.show(func(i *clientInfo) { i.user = l.principal.Name })
		l.client.socket.SetAuthenticated()
	}
}

// followTokens looks the connection's token up again if the node's tokens have changed.
func (l *login) followTokens() {
	if l.tokens != l.server.Gateway.TokensVersion() {
		l.authenticate(l.token)
	}
}

// visibleConnections returns the connections that this client may list and kill. An admin gets all
// connections, and any other client gets the connections that use its token.
func (l *login) visibleConnections() []*client {
	return slices.DeleteFunc(l.server.connections(), func(other *client) bool {
		return other.socket.killed.Load() || other.done.Load() ||
			l.principal.Role != operation.Admin && other.shown.Load().user != l.principal.Name
	})
}
