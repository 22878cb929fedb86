package storeresp

import (
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Sentinel is how Redis clients take several addresses, so each node is a sentinel too. Every node
// takes writes: one that has a leader names itself as the master, and one without names none, so
// that the client asks the next. Clients send no token to sentinels by default. Without one, they
// learn no address but that of the node which they have reached.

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
	return []*redis.Command{
		redis.Container("sentinel",
			public("get-master-addr-by-name", 3, (*sentinel).masterAddress),
			public("master", 3, (*sentinel).master),
			public("masters", 2, (*sentinel).masters),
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
	status   api.Status
	isMaster bool
	self     api.MemberStatus
	others   []api.MemberStatus // whose Redis address is known from their handshakes
	majority int
}

func newSentinel(p *plan) *sentinel {
	g := p.conn.server.Gateway
	status, _ := g.LocalStatus()
	s := &sentinel{plan: p, status: status}
	s.isMaster = status.LeaderID != 0 && status.StaleMs <= status.SilentMs && !g.IsDraining()
	s.self = api.MemberStatus{ID: status.NodeID, RESP: p.conn.socket.LocalAddr().String()}
	voters := 0
	for _, m := range status.Members {
		if m.Voter {
			voters++
		}
		switch host, _, _ := net.SplitHostPort(m.RESP); {
		case host == "" || net.ParseIP(host).IsUnspecified():
		case m.ID == status.NodeID:
			s.self = m
		default:
			s.others = append(s.others, m)
		}
	}
	s.majority = voters/2 + 1
	return s
}

func (s *sentinel) checkName(name string) {
	if !slices.Contains(masterNames, name) {
		s.Fail(errNoSuchMaster)
	}
}

func (s *sentinel) masterAddress(name string) {
	if !s.isMaster || !slices.Contains(masterNames, name) {
		s.local.NullArray()
		return
	}
	s.conn.server.namedItself.Store(true)
	host, port, _ := net.SplitHostPort(s.self.RESP)
	s.local.Array(2)
	writeStrings(s.local, host, port)
}

func (s *sentinel) master(name string) {
	if s.checkName(name); !s.isMaster {
		s.Fail(errNoSuchMaster + ": this node has no leader; ask another one")
		return
	}
	s.conn.server.namedItself.Store(true)
	writeInstance(s.local, name, s.self, "flags", "master", "role-reported", "master",
		"num-slaves", 0, "num-other-sentinels", len(s.others), "quorum", s.majority,
		"down-after-milliseconds", s.status.SilentMs, "config-epoch", 0)
}

func (s *sentinel) masters(string) {
	if !s.isMaster {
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
		writeInstance(s.local, runID(m), m, "flags", flags)
	}
}

// replicas lists none, because clients check that a replica does not have the role of a master.
func (s *sentinel) replicas(name string) {
	s.checkName(name)
	s.local.Array(0)
}

func runID(m api.MemberStatus) string { return fmt.Sprintf("%040x", m.ID) }

// writeInstance writes a member as Sentinel describes a server. more has names and values in turn.
func writeInstance(w *resp.Writer, name string, m api.MemberStatus, more ...any) {
	host, port, _ := net.SplitHostPort(m.RESP)
	fields := append([]any{"name", name, "ip", host, "port", port, "runid", runID(m)}, more...)
	w.Map(len(fields) / 2)
	for _, field := range fields {
		w.String(fmt.Sprint(field))
	}
}

// failOver reports whether the node is cut off, and has clients of Sentinel. It then closes the
// idle connections from before the cut, as Sentinel does at a failover. A pool asks for the master
// only when it has none left, and would wait for a refusal on each.
func (s *Server) failOver() bool {
	if !s.namedItself.Load() || !s.isCutOff() {
		return false
	}
	now, last := time.Now().UnixNano(), s.failedOverAt.Load()
	if now-last > int64(cutOffEvery) && s.failedOverAt.CompareAndSwap(last, now) {
		for _, c := range s.connections() {
			if c.socket.IsIdle() && time.Since(c.began) > cutOffMs*time.Millisecond &&
				!c.askedSentinel.Load() && c.shown.Load().channels == 0 {
				c.socket.interrupt()
			}
		}
	}
	return true
}

// role plans ROLE. The replication offset is the applied index.
func role(p *plan, _ [][]byte) {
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
	p.local.Integer(int64(newSentinel(p).majority - 1))
}
