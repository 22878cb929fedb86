package storeresp

import (
	"cmp"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/store/redis"
)

// clientKill runs CLIENT KILL address, and CLIENT KILL filter value [filter value...].
func clientKill(c *conn, a [][]byte) error {
	isOldForm, filters := len(a) == 3, a[2:]
	if isOldForm {
		filters = [][]byte{[]byte("addr"), a[2], []byte("skipme"), []byte("no")}
	}
	matches, err := c.parseKillFilters(filters)
	if err != nil {
		return err
	}
	killed := int64(0)
	for _, other := range c.login.visibleConnections() {
		switch {
		case !matches(other):
		case other == c.client:
			c.closing = true
			killed++
		case other.socket.kill():
			killed++
		}
	}
	switch {
	case !isOldForm:
		c.out.Integer(killed)
	case killed == 0:
		return redis.ReplyError("ERR No such client")
	default:
		c.out.Status("OK")
	}
	return nil
}

var clientTypes = []string{"normal", "pubsub", "master", "replica", "slave"}

// parseKillFilters returns a function that reports whether a connection passes all filters. If a
// filter is given twice, the last value counts.
func (c *client) parseKillFilters(a [][]byte) (func(*client) bool, error) {
	isOther := func(o *client) bool { return o != c }
	filters := map[string]func(*client) bool{"skipme": isOther}
	for ; len(a) >= 2; a = a[2:] {
		switch name, value := redis.Lowered(a[0]), a[1]; {
		case name == "id":
			id, ok := redis.ParseInteger(value)
			if !ok || id < 1 {
				return nil, redis.ReplyError("ERR client-id should be greater than 0")
			}
			filters[name] = func(o *client) bool { return o.id == id }
		case name == "type":
			if !slices.Contains(clientTypes, redis.Lowered(value)) {
				return nil, redis.ReplyError("ERR Unknown client type '" + redis.Excerpt(value) + "'")
			}
			filters[name] = func(o *client) bool { return redis.Is(value, o.shown.Load().kind()) }
		case name == "addr":
			filters[name] = func(o *client) bool { return o.socket.RemoteAddr().String() == string(value) }
		case name == "laddr":
			filters[name] = func(o *client) bool { return o.socket.LocalAddr().String() == string(value) }
		case name == "user":
			filters[name] = func(o *client) bool {
				return cmp.Or(o.shown.Load().user, "default") == string(value)
			}
		case name == "skipme" && redis.Is(value, "yes"):
			filters[name] = isOther
		case name == "skipme" && redis.Is(value, "no"):
			delete(filters, name)
		default:
			return nil, redis.ErrSyntax
		}
	}
	if len(a) > 0 {
		return nil, redis.ErrSyntax
	}
	return func(o *client) bool {
		for _, passes := range filters {
			if !passes(o) {
				return false
			}
		}
		return true
	}, nil
}

// kill ends the connection as if its client had left. A blocked pop then takes no item, or the node
// puts the item back. The socket stays open for up to drainTimeout, so that a request in flight can
// still send its reply. kill returns false if the connection was already killed. Any goroutine may
// call it.
func (s *socket) kill() bool {
	if s.killed.Swap(true) {
		return false
	}
	s.interrupt()
	tcp := s.Conn
	time.AfterFunc(drainTimeout, func() { tcp.Close() })
	return true
}
