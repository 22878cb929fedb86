package storeresp

import (
	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// sentinelReply writes the reply to a subcommand of SENTINEL, given its last argument.
type sentinelReply = func(v *sentinel.View, w *resp.Writer, name string) error

func sentinelCommands() []*redis.Command {
	public := func(name string, arity int, reply sentinelReply) *redis.Command {
		cmd := local("sentinel|"+name, arity, func(p *plan, a [][]byte) {
			p.conn.askedSentinel.Store(true)
			p.Fail(reply(p.conn.sentinelView(), p.local, redis.Excerpt(a[len(a)-1])))
		})
		cmd.Flags = redis.Public
		return cmd
	}
	// waiting makes a subcommand that looks up the master wait briefly for the end of an election.
	// Inside a transaction, the subcommand does not wait.
	waiting := func(cmd *redis.Command) *redis.Command {
		runners[cmd] = func(c *conn, a [][]byte) error {
			c.server.wasAsked.Store(true)
			c.awaitMaster()
			c.enqueue(cmd, a)
			return nil
		}
		return cmd
	}
	return []*redis.Command{
		redis.Container("sentinel",
			waiting(public("get-master-addr-by-name", 3, (*sentinel.View).MasterAddress)),
			waiting(public("master", 3, (*sentinel.View).Master)),
			waiting(public("masters", 2, (*sentinel.View).Masters)),
			public("sentinels", 3, (*sentinel.View).Sentinels),
			public("replicas", 3, (*sentinel.View).Replicas),
			public("slaves", 3, (*sentinel.View).Replicas)),
		local("role", 1, role),
		local("wait", 3, wait),
	}
}

// sentinelView returns the sentinel's current view of the cluster, as this connection's client may
// see it.
func (c *conn) sentinelView() *sentinel.View {
	return c.server.sentinel.View(sentinel.Client{
		Local: c.socket.LocalAddr(), AtSentinelPort: c.onlySentinel, HasRole: c.login.principal.Role != 0,
	})
}

// role plans ROLE. The replication offset is the applied index.
func role(p *plan, _ [][]byte) {
	if p.conn.onlySentinel {
		p.local.Array(2)
		p.local.String("sentinel")
		p.local.Array(len(sentinel.MasterNames))
		writeStrings(p.local, sentinel.MasterNames...)
		return
	}
	status, _ := p.conn.server.Gateway.LocalStatus()
	p.local.Array(3)
	p.local.String("master")
	p.local.Integer(int64(status.Applied))
	p.local.Array(0)
}

// wait plans WAIT replicas timeout. It does not block, because every acknowledged write is on a
// majority already.
func wait(p *plan, a [][]byte) {
	p.Integer(a[1])
	if timeout, ok := redis.ParseInteger(a[2]); !ok {
		p.Fail(redis.ReplyError("ERR timeout is not an integer or out of range"))
	} else if timeout < 0 {
		p.Fail(redis.ReplyError("ERR timeout is negative"))
	}
	status, _ := p.conn.server.Gateway.LocalStatus()
	p.local.Integer(int64(sentinel.Majority(&status) - 1))
}
