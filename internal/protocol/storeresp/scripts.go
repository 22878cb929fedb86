package storeresp

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// Access returns the role and the prefix that a script or a handler takes into the log.
func (p *plan) Access() redis.Access {
	c := p.conn
	access := redis.Access{Role: c.principal.Role, Prefix: c.principal.Prefix}
	if t := &c.multi; t.open && !slices.Contains(t.granted, access) {
		t.granted = append(t.granted, access)
	}
	return access
}

// checkGranted returns an error if a queued script may do more than the token allows by now.
func (c *conn) checkGranted() *gateway.Error {
	for _, access := range c.multi.granted {
		if !c.principal.Role.Includes(access.Role) ||
			!strings.HasPrefix(access.Prefix, c.principal.Prefix) {
			return gateway.NewError(api.CodeForbidden,
				"The token has been restricted since a command of this transaction was queued.")
		}
	}
	return nil
}

// countScripts returns the number of scripts in this node's state, or 0 if it cannot read that.
func countScripts(c *conn, s *api.Status) uint64 {
	if s.ClusterVersion < api.ScriptsSince {
		return 0
	}
	r, _ := c.readIn(0, scripting.FindScripts{}, operation.Monitor, api.Stale)
	return r.Size
}
