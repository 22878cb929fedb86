package membership

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// restarted returns node 1 of the founders 1 to 3, at their addresses "old:N", with its log open.
func restarted(c Config) *Membership {
	id := storage.Identity{Node: 1, Incarnation: who("1")}.Form([]storage.PeerIdentity{
		{Node: 1, Incarnation: who("1"), Peer: "old:1"}, {Node: 2, Incarnation: who("2"), Peer: "old:2"},
		{Node: 3, Incarnation: who("3"), Peer: "old:3"},
	})
	c.Hello.Knows = api.ClusterVersion
	m := start(id, c)
	follow(m, 1, members.ConfigurationOf(members.First(id)))
	return m
}

// helloOf returns the hello of a founder of restarted that advertises an address.
func helloOf(m *Membership, node uint64, address string) wire.Hello {
	return wire.Hello{
		Node: node, To: 1, Incarnation: who(fmt.Sprint(node)), Cluster: m.identity.Cluster, Peer: address,
		Knows: api.ClusterVersion,
	}
}

func inquired(m *Membership) (addresses []string) {
	for _, inquiry := range m.Effects().Inquire {
		addresses = append(addresses, inquiry.Address)
	}
	return addresses
}

func wantAt(t *testing.T, m *Membership, node uint64, want, when string) {
	t.Helper()
	if got := m.locate(node, m.search.Route(node)); got != want {
		t.Errorf("%s, node %d is dialed at %q, want %q", when, node, got, want)
	}
}

func TestLocateFollowsWhatAMemberAdvertises(t *testing.T) {
	m := restarted(Config{})
	wantAt(t, m, 2, "old:2", "at the start")
	c := members.ConfigurationOf(members.First(m.identity))
	c.Roster[1].Peer = "roster:2"
	follow(m, 2, c)
	wantAt(t, m, 2, "roster:2", "after the log has recorded a move")
	m.Met(3, helloOf(m, 2, "new:2"))
	wantAt(t, m, 2, "new:2", "after its handshake")
	c = members.ConfigurationOf(c.Members)
	c.Roster = slices.Insert(c.Roster, 2,
		members.Entry{Node: 2, Generation: 1, Incarnation: who("b"), Peer: "successor:2"})
	follow(m, 4, c)
	wantAt(t, m, 2, "successor:2", "after its replacement")
}

func TestSearchUsesAHintOnlyForAMember(t *testing.T) {
	m := restarted(Config{Hello: wire.Hello{Peer: "new:1"}, Hints: []string{"x", "new:1", "y"}})
	m.Effects()
	m.Missed(2, "old:2", wire.Hello{})
	m.Missed(3, "old:3", wire.Hello{})
	if got := inquired(m); !slices.Equal(got, []string{"x", "new:1", "y"}) {
		t.Errorf("the node asks %q", got)
	}
	otherCluster, emptied := helloOf(m, 2, "x"), helloOf(m, 2, "x")
	otherCluster.Cluster = who("f")
	emptied.Cluster = ""
	for _, stranger := range []wire.Hello{{}, otherCluster, emptied} {
		m.Inquired("x", stranger)
		wantAt(t, m, 2, "old:2", fmt.Sprintf("after the answer %+v", stranger))
	}
	m.Inquired("y", helloOf(m, 2, "y"))
	wantAt(t, m, 2, "y", "after its answer")
	if got := m.viewOf(1, 2).Peer; got != "old:2" {
		t.Errorf("the hint is reported, and would be granted: %s", got)
	}
	m.Missed(2, "y", otherCluster)
	m.Missed(2, "old:2", wire.Hello{})
	wantAt(t, m, 2, "old:2", "after a stranger has taken the hint's address")
}

func TestSearchIgnoresADismissedIncarnation(t *testing.T) {
	m := restarted(Config{})
	c := members.ConfigurationOf(members.First(m.identity))
	c.Voters = []raft.NodeID{1, 3}
	follow(m, 2, c)
	m.Inquired("x", helloOf(m, 2, "x"))
	wantAt(t, m, 2, "", "after its removal")
}

func TestSearchTriesTheSourceAddress(t *testing.T) {
	m := restarted(Config{Hints: []string{"old:2", "old:3"}})
	m.Met(2, helloOf(m, 2, "old:2"))
	m.Met(2, helloOf(m, 3, "old:3"))
	m.CalledFrom(2, "source:2")
	m.Missed(2, "old:2", wire.Hello{})
	if got := inquired(m); !slices.Equal(got, []string{"old:3", "source:2"}) {
		t.Errorf("the node asks %q", got)
	}
	m.Inquired("source:2", helloOf(m, 2, "old:2"))
	wantAt(t, m, 2, "source:2", "after its answer")
	m.Missed(2, "source:2", wire.Hello{})
	wantAt(t, m, 2, "old:2", "after a miss there")
	m.Missed(2, "old:2", wire.Hello{})
	wantAt(t, m, 2, "source:2", "after a miss at both")
}

func TestSearchAsksPeersWhereTheyReachAMember(t *testing.T) {
	m := restarted(Config{})
	m.Met(2, helloOf(m, 3, "old:3"))
	m.Reached(3, "ip:3")
	if got := m.Routes(); got != `{"3":"ip:3"}` {
		t.Errorf("the node tells %s", got)
	}
	m.Missed(2, "old:2", wire.Hello{})
	if got := inquired(m); !slices.Equal(got, []string{"ip:3"}) {
		t.Errorf("the node asks %q", got)
	}
	third := helloOf(m, 3, "old:3")
	third.Routes = `{"1":"ip:1","2":"ip:2"}`
	stranger := third
	stranger.Cluster = who("f")
	for _, answer := range []wire.Hello{stranger, third} {
		m.Inquired("ip:3", answer)
		if got := inquired(m); len(got) > 0 {
			t.Errorf("before another miss, the node asks %q", got)
		}
		m.Missed(2, "old:2", wire.Hello{})
		if got := inquired(m); slices.Contains(got, "ip:2") != (answer == third) {
			t.Errorf("after the answer %+v, the node asks %q", answer, got)
		}
	}
	wantAt(t, m, 2, "old:2", "before it has answered")
	m.Inquired("ip:2", helloOf(m, 2, "old:2"))
	wantAt(t, m, 2, "ip:2", "after its answer")
}

func TestSearchForgetsARoute(t *testing.T) {
	found := func() *Membership {
		m := restarted(Config{})
		m.Inquired("route:2", helloOf(m, 2, "old:2"))
		m.Met(2, helloOf(m, 2, "old:2"))
		wantAt(t, m, 2, "route:2", "after its answer")
		return m
	}
	m := found()
	m.Met(3, helloOf(m, 2, "new:2"))
	wantAt(t, m, 2, "new:2", "after it has advertised another address")

	m = found()
	c := members.ConfigurationOf(members.First(m.identity))
	c.Roster = slices.Insert(c.Roster, 2,
		members.Entry{Node: 2, Generation: 1, Incarnation: who("b"), Peer: "successor:2"})
	follow(m, 3, c)
	wantAt(t, m, 2, "successor:2", "after its replacement")
}

func TestSearchReportsNoRouteToALostPeer(t *testing.T) {
	m := restarted(Config{})
	m.Met(2, helloOf(m, 3, "old:3"))
	m.Reached(3, "ip:3")
	m.Lost(3)
	if got := m.Routes(); got != "{}" {
		t.Errorf("the node reports %s", got)
	}
}

func TestOwnAddressFollowsTheAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		source        AddressSource
		isOtherAtOwn  bool
		want, wantURL string
	}{
		"a guess without an answer":    {AddressGuessed, false, "b:1", "https://b:2"},
		"a swap with another member":   {AddressRecorded, true, "b:1", "https://b:2"},
		"a recorded name that is dead": {AddressRecorded, false, "a:1", "https://a:2"},
		"a stated address":             {AddressStated, true, "a:1", "https://a:2"},
	} {
		m := restarted(Config{
			Hello: wire.Hello{Peer: "a:1", HTTP: "https://a:2", RESP: "aa:3"}, Hints: []string{"a:1", "b:1"},
			AddressSource: c.source,
		})
		var atOwn wire.Hello
		if c.isOtherAtOwn {
			atOwn = helloOf(m, 2, "b:1")
		}
		m.Inquired("b:1", m.Hello())
		m.Inquired("a:1", atOwn)
		if h := m.Hello(); h.Peer != c.want || h.HTTP != c.wantURL || h.RESP != "aa:3" {
			t.Errorf("%s: the node advertises %s, %s and %s", name, h.Peer, h.HTTP, h.RESP)
		}
	}
}

func TestLateHandshakeKeepsACorrectedAddress(t *testing.T) {
	m := restarted(Config{})
	corrected := helloOf(m, 2, "right:2")
	corrected.Features = wire.FeatureCorrected
	m.Met(2, corrected)
	guessed := helloOf(m, 2, "wrong:2")
	m.Met(3, guessed)
	wantAt(t, m, 2, "right:2", "after a late handshake")
	guessed.Boot++
	m.Met(4, guessed)
	wantAt(t, m, 2, "wrong:2", "after its restart")
}

// A tunnel in --cluster is used although the recorded address may be reachable too.
func TestListedAddressIsAskedBeforeTheFirstDial(t *testing.T) {
	m := restarted(Config{Cluster: map[uint64]string{1: "old:1", 2: "tunnel", 3: "stranger"}})
	if fx := m.Effects(); len(fx.Dial) > 0 || len(fx.Inquire) != 2 {
		t.Errorf("at the start: %+v", fx)
	}
	m.Inquired("tunnel", helloOf(m, 2, "old:2"))
	m.Inquired("stranger", wire.Hello{})
	wantAt(t, m, 2, "tunnel", "after its answer")
	wantAt(t, m, 3, "old:3", "after no answer")
}

func TestForeignCallsWarnOnlyWhileTheyLast(t *testing.T) {
	alone := storage.Identity{Node: 1, Incarnation: who("a")}.Form(founders[:1])
	caller := hello(2, "b")
	caller.Cluster = who("f")
	for name, c := range map[string]struct {
		m     *Membership
		calls []uint64
		now   uint64
		warns bool
	}{
		"repeated calls":        {start(alone, Config{}), []uint64{0, 1500, 3000}, 3000, true},
		"a single call":         {start(alone, Config{}), []uint64{5000}, 8000, false},
		"calls far apart":       {start(alone, Config{}), []uint64{0, 60_000}, 60_000, false},
		"calls that have ended": {start(alone, Config{}), []uint64{0, 3000}, 60_000, false},
		"one of three founders": {restarted(Config{}), []uint64{0, 3000}, 3000, true},
	} {
		for _, at := range c.calls {
			c.m.Check(at, caller)
		}
		v := c.m.View(c.now, raft.Status{})
		v.Applied.Room = 1000
		s := v.Status()
		warns := strings.Contains(s.Warning, "`drystone member replace 1`") &&
			strings.Contains(s.Warning, "--join") && !s.WarningAdvisory
		if warns != c.warns {
			t.Errorf("%s: the warning is %q", name, s.Warning)
		}
	}
}

// A repaired directory waits at the member's former address, and another machine has taken its ID.
func TestSearchLeavesANodeThatIsNotTheHolder(t *testing.T) {
	m := restarted(Config{})
	repaired := helloOf(m, 2, "former:2")
	repaired.Incarnation = who("b")
	m.Inquired("former:2", repaired)
	wantAt(t, m, 2, "former:2", "while it may have been admitted")
	m.Missed(2, "former:2", repaired)
	wantAt(t, m, 2, "old:2", "after it has refused the connection")
}

func TestSearchLogsOnlyAnotherAddress(t *testing.T) {
	m := restarted(Config{})
	m.Effects()
	for _, address := range []string{"x", "old:2"} {
		m.Inquired(address, helloOf(m, 2, "old:2"))
		if lines := m.Effects().Log; (len(lines) > 0) != (address == "x") {
			t.Errorf("after an answer at %s, the log has %v", address, lines)
		}
	}
}

// A new member's log does not show yet that a founder was replaced, and the founder still answers.
func TestSearchLeavesAReplacedHolder(t *testing.T) {
	m := restarted(Config{})
	replaced := helloOf(m, 2, "old:2")
	m.Inquired("old:2", replaced)
	successor := helloOf(m, 2, "new:2")
	successor.Incarnation = strings.Repeat("e", 32)
	m.Met(0, successor)
	m.Missed(2, "old:2", replaced)
	wantAt(t, m, 2, "new:2", "after its successor has called")
}
