package storeresp

import (
	"fmt"
	"net"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Sentinel is how Redis clients take several addresses, so each node is a sentinel too. Clients
// send no token to sentinels by default. Without one, they learn no address but the master's.

var masterNames = []string{"drystone", "mymaster"}

const errNoSuchMaster = redis.ReplyError("ERR No such master with that name")

func sentinelCommands() []*redis.Command {
	public := func(name string, arity int, reply func(*sentinel, string)) *redis.Command {
		cmd := local("sentinel|"+name, arity, func(p *plan, a [][]byte) {
			p.conn.askedSentinel.Store(true)
			reply(newSentinel(p), redis.Excerpt(a[len(a)-1]))
		})
		cmd.Flags = redis.Public
		return cmd
	}
	// Outside a transaction, a question about the master waits for an election.
	waiting := func(cmd *redis.Command) *redis.Command {
		runners[cmd] = func(c *conn, a [][]byte) error {
			c.server.master.wasAsked.Store(true)
			c.awaitMaster()
			c.enqueue(cmd, a)
			return nil
		}
		return cmd
	}
	return []*redis.Command{
		redis.Container("sentinel",
			waiting(public("get-master-addr-by-name", 3, (*sentinel).masterAddress)),
			waiting(public("master", 3, (*sentinel).master)),
			waiting(public("masters", 2, (*sentinel).masters)),
			public("sentinels", 3, (*sentinel).sentinels),
			public("replicas", 3, (*sentinel).replicas),
			public("slaves", 3, (*sentinel).replicas)),
		local("role", 1, role),
		local("wait", 3, wait),
	}
}

// sentinel answers one command from the node's status.
type sentinel struct {
	*plan
	status api.Status
	named  *api.MemberStatus // the master, or nil
	others []api.MemberStatus
}

func newSentinel(p *plan) *sentinel {
	c := p.conn
	status, _ := c.server.Gateway.LocalStatus()
	return &sentinel{p, status, c.server.namedMaster(status.NodeID), c.otherSentinels(&status)}
}

// otherSentinels returns the other members that have the connection's kind of port, with its
// address in RESP.
func (c *conn) otherSentinels(status *api.Status) (others []api.MemberStatus) {
	for _, m := range status.Members {
		if c.onlySentinel {
			m.RESP = m.Sentinel
		}
		if m.RESP != "" && m.ID != status.NodeID {
			others = append(others, m)
		}
	}
	return others
}

// splitAddress splits an advertised address. If that stands for all interfaces, as it can at a
// single node, the host is the one that the client has reached.
func (c *conn) splitAddress(address string) (host, port string) {
	if host, port, _ = net.SplitHostPort(address); host == "" || net.ParseIP(host).IsUnspecified() {
		host, _, _ = net.SplitHostPort(c.socket.LocalAddr().String())
	}
	return host, port
}

func majorityOf(status *api.Status) int {
	voters := 0
	for _, m := range status.Members {
		if m.Voter {
			voters++
		}
	}
	return voters/2 + 1
}

func (s *sentinel) checkName(name string) {
	if !slices.Contains(masterNames, name) {
		s.Fail(errNoSuchMaster)
	}
}

func (s *sentinel) masterAddress(name string) {
	if s.named == nil || !slices.Contains(masterNames, name) {
		s.local.NullArray()
		return
	}
	host, port := s.conn.splitAddress(s.named.RESP)
	s.local.Array(2)
	writeStrings(s.local, host, port)
}

func (s *sentinel) master(name string) {
	if s.checkName(name); s.named == nil {
		s.Fail(errNoSuchMaster + ": this node has no leader; ask another one")
		return
	}
	s.writeInstance(name, *s.named, "flags", "master", "role-reported", "master",
		"num-slaves", 0, "num-other-sentinels", len(s.others), "quorum", majorityOf(&s.status),
		"down-after-milliseconds", s.status.SilentMs, "config-epoch", s.status.Term)
}

func (s *sentinel) masters(string) {
	if s.named == nil {
		s.local.Array(0)
		return
	}
	s.local.Array(len(masterNames))
	for _, name := range masterNames {
		s.master(name)
	}
}

func (s *sentinel) sentinels(name string) {
	if s.checkName(name); s.conn.principal.Role == 0 {
		s.others = nil
	}
	s.local.Array(len(s.others))
	for _, m := range s.others {
		flags := "sentinel"
		if !m.Responding {
			flags = "s_down,sentinel,disconnected"
		}
		s.writeInstance(runID(m), m, "flags", flags)
	}
}

// replicas lists none, because clients check that a replica does not have the role of a master.
func (s *sentinel) replicas(name string) {
	s.checkName(name)
	s.local.Array(0)
}

func runID(m api.MemberStatus) string { return fmt.Sprintf("%040x", m.ID) }

// writeInstance writes a member as Sentinel describes a server. more has names and values in turn.
func (s *sentinel) writeInstance(name string, m api.MemberStatus, more ...any) {
	host, port := s.conn.splitAddress(m.RESP)
	fields := append([]any{"name", name, "ip", host, "port", port, "runid", runID(m)}, more...)
	s.local.Map(len(fields) / 2)
	for _, field := range fields {
		s.local.String(fmt.Sprint(field))
	}
}

// role plans ROLE. The replication offset is the applied index.
func role(p *plan, _ [][]byte) {
	if p.conn.onlySentinel {
		p.local.Array(2)
		p.local.String("sentinel")
		p.local.Array(len(masterNames))
		writeStrings(p.local, masterNames...)
		return
	}
	status, _ := p.conn.server.Gateway.LocalStatus()
	p.local.Array(3)
	p.local.String("master")
	p.local.Integer(int64(status.Applied))
	p.local.Array(0)
}

// wait plans WAIT replicas timeout. Every acknowledged write is on a majority already.
func wait(p *plan, a [][]byte) {
	p.Integer(a[1])
	if timeout, ok := redis.ParseInteger(a[2]); !ok {
		p.Fail(redis.ReplyError("ERR timeout is not an integer or out of range"))
	} else if timeout < 0 {
		p.Fail(redis.ReplyError("ERR timeout is negative"))
	}
	status, _ := p.conn.server.Gateway.LocalStatus()
	p.local.Integer(int64(majorityOf(&status) - 1))
}
