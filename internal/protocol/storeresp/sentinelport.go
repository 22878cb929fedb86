package storeresp

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// StackExchange.Redis takes a server for either a sentinel or a master, by its INFO. The port of
// --sentinel is for such clients. It has the TLS, the tokens and the limits of the Redis port.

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
func (c *conn) mode() string {
	if c.onlySentinel {
		return "sentinel"
	}
	return "standalone"
}

var sentinelSections = append(slices.DeleteFunc(slices.Clone(infoSections), isAboutData),
	infoSection{"Sentinel", sentinelLines})

func isAboutData(s infoSection) bool {
	return !slices.Contains([]string{"Server", "Clients", "Stats", "Raft"}, s.title)
}

func sentinelLines(c *conn, status *api.Status) []any {
	master := c.server.namedMaster(status.NodeID)
	if master == nil {
		return []any{"sentinel_masters", 0, "sentinel_tilt", 0}
	}
	lines := []any{"sentinel_masters", len(masterNames), "sentinel_tilt", 0}
	host, port := c.splitAddress(master.RESP)
	for i, name := range masterNames {
		lines = append(lines, fmt.Sprint("master", i), fmt.Sprintf("name=%s,status=ok,address=%s:%s,"+
			"slaves=0,sentinels=%d", name, host, port, len(c.otherSentinels(status))+1))
	}
	return lines
}
