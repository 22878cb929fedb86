package storeresp

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
)

// client is the part of a connection that other goroutines may use: to list it, to end it, or to
// wait until it is quiet.
type client struct {
	id           int64
	began        time.Time
	socket       *socket
	gate         *sentinel.Gate
	onlySentinel bool // it connected to the port of --sentinel

	shown         atomic.Pointer[clientInfo]
	received      atomic.Int64 // the number of commands received
	working       atomic.Bool  // a command or transaction has begun, and has no reply yet
	done          atomic.Bool  // it has written its last reply
	askedSentinel atomic.Bool
}

// clientInfo holds the fields that CLIENT LIST shows for a connection. It is immutable: a change
// replaces it with a copy.
type clientInfo struct {
	name, library, libraryVersion string
	user                          string // the name of its token
	protocol, database            int
	blocked                       bool
	channels, patterns            int // its subscriptions
}

// kind returns the connection's TYPE in CLIENT LIST.
func (i *clientInfo) kind() string {
	if i.channels+i.patterns > 0 {
		return "pubsub"
	}
	return "normal"
}

func (c *client) show(change func(*clientInfo)) {
	info := *c.shown.Load()
	change(&info)
	c.shown.Store(&info)
}

// describe returns the connection's line of CLIENT LIST.
func (c *client) describe() string {
	i := c.shown.Load()
	flags, user := "N", i.user
	if i.blocked {
		flags = "b"
	} else if i.kind() == "pubsub" {
		flags = "P"
	}
	if user == "" {
		user = "default"
	}
	return fmt.Sprintf("id=%d addr=%s laddr=%s name=%s age=%d flags=%s db=%d sub=%d psub=%d user=%s "+
		"resp=%d lib-name=%s lib-ver=%s\n", c.id, c.socket.RemoteAddr(), c.socket.LocalAddr(), i.name,
		int(time.Since(c.began).Seconds()), flags, i.database, i.channels, i.patterns, user, i.protocol,
		i.library, i.libraryVersion)
}

func (c *client) sender(command string) stats.Sender {
	return stats.Sender{
		Command: command, Address: c.socket.RemoteAddr().String(), ClientName: c.shown.Load().name,
	}
}
