package storeresp

import (
	"net"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/store/redis"
)

// StackExchange.Redis decides from a server's INFO whether it is a sentinel or a master, and never
// treats it as both. The port of --sentinel is for such clients. It has the same TLS, tokens and
// limits as the Redis port.

// ServeSentinel is like Serve, for a port that is only a sentinel. Serve must run too.
func (s *Server) ServeSentinel(l net.Listener) error { return s.accept(l, true) }

var sentinelPortCommands = strings.Fields(`sentinel subscribe unsubscribe psubscribe punsubscribe
	auth hello client command info role ping quit reset`)

func isOfSentinel(cmd *redis.Command) bool {
	name, _, _ := strings.Cut(cmd.Name, "|")
	return slices.Contains(sentinelPortCommands, name)
}

func notOfSentinel(cmd *redis.Command) error {
	return redis.ReplyError("ERR unknown command '" + cmd.Name + "': this port is only a sentinel; " +
		"SENTINEL GET-MASTER-ADDR-BY-NAME drystone gives the address for data")
}

// mode returns the kind of server that INFO and HELLO report.
func (c *client) mode() string {
	if c.onlySentinel {
		return "sentinel"
	}
	return "standalone"
}
