package membership

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

func who(c string) string { return strings.Repeat(c, 32) }

// pledged returns the identity of a founder that has met another founder, and keeps its
// incarnation.
func pledged(id storage.Identity) storage.Identity {
	id.Peers = []storage.PeerIdentity{{Node: id.Node, Incarnation: id.Incarnation}}
	return id
}

func start(id storage.Identity, c Config) *Membership {
	return New(storage.Startup{Identity: id}, c)
}

// follow gives a node a tick at which a configuration is in force and applied.
func follow(m *Membership, now uint64, c *members.Configuration) {
	m.follow(&Tick{
		Now: now, InForce: c, Applied: c, Raft: raft.Status{Hard: raft.HardState{CurrentTerm: m.term}},
	})
}

// founder is a node of a first start, whose cluster has so many nodes.
func founder(node uint64, nodes int) *Membership {
	c := Config{
		Hello:   wire.Hello{Peer: "told", Knows: api.ClusterVersion},
		Cluster: map[uint64]string{}, ElectionMs: 100, SkipsLineup: true,
	}
	for n := range uint64(nodes) {
		c.Cluster[n+1] = "given"
	}
	m := start(pledged(storage.Identity{Node: node, Incarnation: who("a"), Boot: 1}), c)
	m.Begin()
	return m
}

func hello(node uint64, incarnation string) wire.Hello {
	return wire.Hello{
		Node: node, To: 1, Incarnation: who(incarnation), Boot: 1, Peer: "told:" + incarnation,
		Knows: api.ClusterVersion,
	}
}

// TestIdentityBeforeUse: a node that has met all the others speaks as a member only once it cannot
// forget that it is one.
func TestIdentityBeforeUse(t *testing.T) {
	m := founder(1, 2)
	if fx := m.Effects(); fx.Save != nil || fx.Open || len(fx.Dial) != 1 {
		t.Fatalf("alone: %+v", fx)
	}
	m.Met(1, hello(2, "b"))
	fx := m.Effects()
	if fx.Save == nil || fx.Save.Cluster == "" || fx.Open || m.Hello().Cluster != "" {
		t.Fatalf("before it is durable: %+v, says %+v", fx, m.Hello())
	}
	m.Met(1, hello(2, "c")) // who was met is final
	m.Saved()
	if now := m.Effects(); !now.Open || now.Save != nil || m.Hello().Cluster != fx.Save.Cluster {
		t.Fatalf("since: %+v, says %+v", now, m.Hello())
	}
	h := hello(2, "b")
	if m.Accepts(1, &h) {
		t.Error("a handshake of before counts")
	}
}

// formed is node 1 of three, whose log says what the founders are.
func formed(t *testing.T) (*Membership, raft.Members) {
	t.Helper()
	m := founder(1, 3)
	m.Met(1, hello(2, "b"))
	m.Met(1, hello(3, "c"))
	m.Saved()
	first := members.First(m.Identity())
	c := members.ConfigurationOf(first)
	follow(m, 1, c)
	for _, h := range []wire.Hello{hello(2, "b"), hello(3, "c")} {
		h.Cluster = m.Identity().Cluster
		m.Met(1, h)
	}
	m.Effects()
	return m, first
}

// TestDismissedDirectory: from the moment that its removal is applied, a directory is not heard,
// and is told so when it comes again.
func TestDismissedDirectory(t *testing.T) {
	m, first := formed(t)
	h := hello(3, "c")
	if !m.Accepts(2, &h) {
		t.Fatal("a member is not heard")
	}
	first.Voters = []raft.NodeID{1, 2}
	c := members.ConfigurationOf(first)
	follow(m, 3, c)
	fx := m.Effects()
	if m.Accepts(4, &h) || len(fx.HangUp) != 1 || fx.HangUp[0] != 3 || len(fx.Dial) != 1 {
		t.Errorf("removed: %+v", fx)
	}
	if v := m.Check(1, h); v.Code != wire.HelloRemoved {
		t.Errorf("it comes again: %+v", v)
	}
	m.Met(5, h) // by a handshake that was judged before, and took long
	if fx := m.Effects(); m.Accepts(6, &h) || len(fx.HangUp) != 1 || fx.HangUp[0] != 3 {
		t.Errorf("it stays connected, and never hears that it was removed: %+v", fx)
	}
}

// TestOwnRemoval: a node that was removed notes that, speaks for an election timeout still, and
// then takes part no more.
func TestOwnRemoval(t *testing.T) {
	m, first := formed(t)
	first.Voters = []raft.NodeID{2, 3}
	c := members.ConfigurationOf(first)
	follow(m, 10, c)
	fx := m.Effects()
	if fx.Save == nil || fx.Save.Removed == "" || fx.Leave || m.Identity().Removed != "" {
		t.Fatalf("noticed: %+v", fx)
	}
	m.Saved()
	for now, leaves := range map[uint64]bool{20: false, 119: false} {
		follow(m, 20, c)
		follow(m, now, c)
		if fx := m.Effects(); fx.Leave != leaves {
			t.Errorf("at %d: %+v", now, fx)
		}
	}
	follow(m, 120, c)
	if fx := m.Effects(); !fx.Leave || fx.Dial == nil || len(fx.Dial) > 0 {
		t.Errorf("in the end: %+v", fx)
	}
	if v := m.Check(1, hello(2, "b")); v.Code != wire.HelloNotMember {
		t.Errorf("it still takes part: %+v", v)
	}
}

// A leader that has removed itself does not raise the cluster to a version that it does not know.
func TestAFormerMemberKnowsTooLittle(t *testing.T) {
	m, inForce := formed(t)
	for node, incarnation := range map[uint64]string{2: "b", 3: "c"} {
		h := hello(node, incarnation)
		h.Cluster = m.Identity().Cluster
		m.Met(2, h)
	}
	inForce.Voters = []raft.NodeID{2, 3}
	m.inForce = members.ConfigurationOf(inForce)
	for _, knows := range []uint64{api.ClusterVersion - 1, api.ClusterVersion} {
		m.config.Hello.Knows = knows
		if got := m.agreedVersion(); got != knows {
			t.Errorf("it knows %d, and all know %d", knows, got)
		}
	}
}

// TestAsksInTurn: a node that is not let in asks the next one, for ever, and pauses between rounds.
func TestAsksInTurn(t *testing.T) {
	m := start(storage.Identity{Node: 4, Incarnation: who("d"), Boot: 1},
		Config{Join: []string{"x", "y"}})
	m.Begin()
	for i, want := range []JoinAttempt{
		{"x", 0, 0}, {"y", 0, 0}, {"x", joinBackoffMs, 0}, {"y", 0, 0},
	} {
		fx := m.Effects()
		if fx.Join == nil || *fx.Join != want || fx.Open {
			t.Fatalf("question %d: %+v", i, fx)
		}
		m.JoinAnswered(fx.Join.Address, nil)
	}
	m.Effects()
	member, _ := formed(t)
	verdict := member.JoinReply(hello(4, "d"), member.describe(1, &raft.Status{}, raft.Members{}, 7))
	m.JoinAnswered("x", &verdict)
	fx := m.Effects()
	id := member.Identity()
	if fx.Save == nil || fx.Save.Cluster != id.Cluster || fx.Save.Admitted != 7 || fx.Open {
		t.Fatalf("let in: %+v", fx)
	}
	m.Saved()
	if !m.Effects().Open {
		t.Error("it does not take part")
	}
}

// TestLateHandshakeIsNoConnection: the transport reports no loss of a connection that this node has
// closed itself. If the peer counted as connected, a leader would refuse its repair for ever.
func TestLateHandshakeIsNoConnection(t *testing.T) {
	m, _ := formed(t)
	late := hello(3, "d") // another directory of a member, judged before this node had a cluster
	m.Met(2, late)
	if fx := m.Effects(); len(fx.HangUp) != 1 || fx.HangUp[0] != 3 {
		t.Fatalf("the connection stays open: %+v", fx)
	}
	if two, three := m.announcement(2), m.announcement(3); three.Connected || !two.Connected {
		t.Errorf("node 2 is connected: %v, and node 3: %v", two.Connected, three.Connected)
	}
}
