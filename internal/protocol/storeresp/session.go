package storeresp

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// redisVersion is the release of Redis whose commands and options this package follows.
const redisVersion = "7.0.0"

func (c *conn) setBlocked(blocked bool) {
	if c.show(func(i *clientInfo) { i.blocked = blocked }); blocked {
		c.server.blocked.Add(1)
	} else {
		c.server.blocked.Add(-1)
	}
}

// logIn checks a token, and makes it the connection's token. user must be the token's name, or
// "default", which clients send if they have no user name.
func (c *conn) logIn(user, token []byte) error {
	p := c.server.Gateway.Authenticate(string(token))
	if p.Role == 0 || p.Name != "" && string(user) != p.Name && string(user) != "default" {
		return redis.ReplyError("WRONGPASS invalid username-password pair or user is disabled.")
	}
	changesToken := string(token) != c.login.token && p.Name+c.login.principal.Name != ""
	if changesToken && c.subscribed.usesHub() {
		return redis.ReplyError("ERR a subscriber cannot change its token; unsubscribe first")
	}
	c.login.authenticate(string(token))
	return nil
}

func auth(c *conn, a [][]byte) error {
	user := []byte("default")
	if len(a) > 3 {
		return redis.ErrSyntax
	} else if len(a) == 3 {
		user = a[1]
	}
	err := c.logIn(user, a[len(a)-1])
	if err == nil {
		c.out.Status("OK")
	}
	return err
}

// hello runs HELLO [protocol [AUTH user token] [SETNAME name]].
func hello(c *conn, a [][]byte) error {
	info := *c.shown.Load()
	if len(a) > 1 {
		protocol, ok := redis.ParseInteger(a[1])
		if !ok {
			return redis.ReplyError("ERR Protocol version is not an integer or out of range")
		} else if protocol != 2 && protocol != 3 {
			return redis.ReplyError("NOPROTO unsupported protocol version")
		}
		info.protocol = int(protocol)
	}
	for a = a[min(2, len(a)):]; len(a) > 0; {
		var err error
		switch {
		case redis.Is(a[0], "auth") && len(a) >= 3:
			err, a = c.logIn(a[1], a[2]), a[3:]
		case redis.Is(a[0], "setname") && len(a) >= 2:
			info.name, err, a = string(a[1]), checkLabel("Client names", a[1]), a[2:]
		default:
			err = redis.ReplyError("ERR Syntax error in HELLO option '" + redis.Excerpt(a[0]) + "'")
		}
		if err != nil {
			return err
		}
	}
	if c.login.principal.Role == 0 {
		// ioredis falls back to RESP2 for its sentinels only if this error contains the word NOPROTO.
		return redis.ReplyError("NOAUTH HELLO must be called with the client already authenticated, " +
			"otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and " +
			"select the RESP protocol version at the same time. To ask SENTINEL without a token, " +
			"go on in RESP2, as after NOPROTO")
	}
	c.show(func(i *clientInfo) { i.name, i.protocol = info.name, info.protocol })
	w := &c.out.Writer
	w.RESP3 = info.protocol == 3
	kind := []string{"mode", c.mode(), "role", "master", "modules"}
	if c.onlySentinel {
		kind = slices.Delete(kind, 2, 4)
	}
	w.Map(5 + len(kind)/2)
	writeStrings(w, "server", "redis", "version", redisVersion, "proto")
	w.Integer(int64(info.protocol))
	w.String("id")
	w.Integer(c.id)
	writeStrings(w, kind...)
	w.Array(0)
	return nil
}

func writeStrings(w *resp.Writer, all ...string) {
	for _, s := range all {
		w.String(s)
	}
}

func reset(c *conn, _ [][]byte) error {
	// Deliver the queued messages first, because PUBLISH has counted them as received. If that fails,
	// the connection closes.
	c.subscribed.deliver()
	c.subscribed.endAll()
	c.endTransaction()
	c.out.RESP3 = false
	c.login.authenticate("")
	c.show(func(i *clientInfo) { i.name, i.protocol, i.database = "", 2, 0 })
	c.out.Status("RESET")
	return nil
}

func quit(c *conn, _ [][]byte) error {
	c.out.Status("OK")
	c.closing = true
	return nil
}

func ping(p *plan, a [][]byte) {
	switch {
	case len(a) <= 2 && p.conn.subscribed.isListening():
		p.local.Array(2)
		p.local.String("pong")
		p.local.Bulk(bytes.Join(a[1:], nil))
	case len(a) == 1:
		p.local.Status("PONG")
	case len(a) == 2:
		p.local.Bulk(a[1])
	default:
		p.Fail(redis.ReplyError(redis.WrongArity(p.Name).Error()))
	}
}

func echo(p *plan, a [][]byte) { p.local.Bulk(a[1]) }

func replyOK(p *plan, _ [][]byte) { p.local.Status("OK") }

// maxLabelBytes bounds the name of a client or of its library.
const maxLabelBytes = 256

func checkLabel(what string, label []byte) error {
	if bytes.ContainsFunc(label, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return redis.ReplyError("ERR " + what + " cannot contain spaces, newlines or special characters.")
	} else if len(label) > maxLabelBytes {
		return redis.ReplyError(fmt.Sprintf("ERR %s may have at most %d bytes.", what, maxLabelBytes))
	}
	return nil
}

func clientID(p *plan, _ [][]byte) { p.local.Integer(p.conn.id) }

func clientGetName(p *plan, _ [][]byte) {
	if name := p.conn.labels().name; name == "" {
		p.local.Null()
	} else {
		p.local.String(name)
	}
}

func clientSetName(p *plan, a [][]byte) {
	p.setLabel("Client names", a[2], func(i *clientInfo) *string { return &i.name })
}

func clientSetInfo(p *plan, a [][]byte) {
	switch {
	case redis.Is(a[2], "lib-name"):
		p.setLabel("lib-name", a[3], func(i *clientInfo) *string { return &i.library })
	case redis.Is(a[2], "lib-ver"):
		p.setLabel("lib-ver", a[3], func(i *clientInfo) *string { return &i.libraryVersion })
	default:
		p.Fail(redis.ReplyError("ERR Unrecognized option '" + redis.Excerpt(a[2]) + "'"))
	}
}

func (p *plan) setLabel(what string, label []byte, field func(*clientInfo) *string) {
	if p.Fail(checkLabel(what, label)); p.Err != nil {
		return
	}
	info := *p.conn.labels()
	if *field(&info) = string(label); p.conn.multi.open {
		p.conn.multi.labels = &info
	} else {
		p.conn.shown.Store(&info)
	}
	p.local.Status("OK")
}

// labels returns the connection's clientInfo, including the changes that a transaction has queued.
func (c *conn) labels() *clientInfo { return cmp.Or(c.multi.labels, c.shown.Load()) }

func clientInfoLine(p *plan, _ [][]byte) { p.local.Text(p.conn.describe()) }

// clientLineBytes is the approximate maximum size of a line of CLIENT LIST.
const clientLineBytes = 1024

// clientList plans CLIENT LIST [TYPE type | ID id...]. Only an admin sees the connections of other
// tokens.
func clientList(p *plan, a [][]byte) {
	c, all := p.conn, p.conn.login.visibleConnections()
	switch {
	case len(a) == 4 && redis.Is(a[2], "type"):
		all = slices.DeleteFunc(all, func(other *client) bool {
			return !redis.Is(a[3], other.shown.Load().kind())
		})
	case len(a) > 3 && redis.Is(a[2], "id"):
		ids := map[int64]bool{}
		for _, id := range a[3:] {
			ids[p.IntegerAtLeast(1, id, "ERR Invalid client ID")] = true
		}
		all = slices.DeleteFunc(all, func(other *client) bool { return !ids[other.id] })
	case len(a) != 2:
		p.Fail(redis.ErrSyntax)
	}
	if bytes := len(all) * clientLineBytes; bytes > resp.FreeBytes {
		if p.Fail(c.admit(resp.Size{Held: bytes / commandCopies})); p.Err != nil {
			return
		}
	}
	var list strings.Builder
	for _, other := range all {
		list.WriteString(other.describe())
	}
	p.local.Text(list.String())
}
