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

var oldData = storage.Origin{Cluster: who("f"), Index: 7, Term: 2}

// oldMember returns the hello of node 4 of another cluster.
func oldMember() wire.Hello {
	h := hello(4, "d")
	h.Cluster = oldData.Cluster
	h.Knows = api.ClusterVersion
	return h
}

// exposedFounder starts node 1 of a new cluster, at an address that other machines can reach.
func exposedFounder(origin storage.Origin, nodes int) *Membership {
	c := Config{
		Hello:   wire.Hello{Peer: "own", Knows: api.ClusterVersion},
		Cluster: map[uint64]string{}, IsExposed: true, SkipsLineup: true,
	}
	for n := range uint64(nodes) {
		c.Cluster[n+1] = "given"
	}
	m := start(pledged(storage.Identity{Node: 1, Incarnation: who("a"), Origin: origin}), c)
	m.Begin()
	return m
}

func TestCallersDelayAFounder(t *testing.T) {
	misdirected := oldMember()
	misdirected.To = 2
	for name, c := range map[string]struct {
		caller  wire.Hello
		callsMs []uint64
		formsMs uint64
	}{
		"no call":                {oldMember(), nil, 2500},
		"one call":               {oldMember(), []uint64{2000}, 7000},
		"repeated calls":         {oldMember(), []uint64{0, 4000, 8000}, 13_000},
		"a call for another ID":  {misdirected, []uint64{2000}, 2500},
		"a node with no cluster": {hello(4, "d"), []uint64{2000}, 2500},
	} {
		m := exposedFounder(storage.Origin{}, 1)
		var now, wakeAt uint64
		for fx := m.Effects(); fx.Save == nil && now < 60_000; fx = m.Effects() {
			if fx.WakeMs > 0 {
				wakeAt = now + fx.WakeMs
			}
			if len(c.callsMs) > 0 && c.callsMs[0] < wakeAt {
				now = c.callsMs[0]
				c.callsMs = c.callsMs[1:]
				m.Check(now, c.caller)
				continue
			}
			now = max(wakeAt, now+1)
			m.Woken(now)
		}
		if now != c.formsMs {
			t.Errorf("%s: the cluster forms after %d ms, want %d", name, now, c.formsMs)
		}
	}
}

// The founders' names lead to them only after they have listened, as with a stale DNS cache.
func TestFounderListensAgainOnceItHasMetAll(t *testing.T) {
	m := exposedFounder(storage.Origin{}, 2)
	m.Woken(m.Effects().WakeMs)
	m.Met(6000, hello(2, "b"))
	fx := m.Effects()
	if fx.Save != nil || fx.WakeMs != founderListenMs {
		t.Fatalf("after the meeting: %+v", fx)
	}
	m.Met(7000, hello(2, "b"))
	m.Woken(6000 + fx.WakeMs)
	if m.Effects().Save == nil {
		t.Errorf("a further handshake delays the cluster: %s", m.Obstacle())
	}
}

func TestCallersNeverDelayARestore(t *testing.T) {
	if exposedFounder(oldData, 1).Effects().Save == nil {
		t.Error("a restored node listens for callers")
	}
	empty := exposedFounder(storage.Origin{}, 2)
	empty.Check(1, oldMember())
	restored := hello(2, "b")
	restored.Knows = api.ClusterVersion
	restored.Origin = oldData.Cluster
	restored.OriginIndex = uint64(oldData.Index)
	restored.OriginTerm = uint64(oldData.Term)
	empty.Met(2, restored)
	if empty.Effects().Save == nil || empty.LockedOut() {
		t.Errorf("the empty node of a restore waits: %s", empty.Obstacle())
	}
}

func TestCallersNeverDelayALateFounder(t *testing.T) {
	m := exposedFounder(storage.Origin{}, 2)
	peer := hello(2, "b")
	m.Met(1, peer)
	m.Check(2, oldMember())
	if m.Effects().Save != nil || !m.LockedOut() {
		t.Fatalf("the founder ignores a caller: %s", m.Obstacle())
	}
	formed, _ := m.founderIdentity()
	peer.Cluster = formed.Cluster
	m.Met(3, peer)
	m.Check(4, oldMember())
	if m.Effects().Save == nil || m.LockedOut() {
		t.Errorf("the founder stays out of a cluster that has formed: %s", m.Obstacle())
	}
}

func TestCallersVerdictChoosesTheAdvice(t *testing.T) {
	member, _ := formed(t)
	enough := member.refuseWiped(hello(2, "e"))
	member.Lost(2)
	member.Lost(3)
	tooFew := member.refuseWiped(hello(3, "e"))

	m := exposedFounder(storage.Origin{}, 1)
	for _, node := range []uint64{4, 5} {
		h := oldMember()
		h.Node = node
		if verdict := m.Check(1, h); verdict.Code != wire.HelloOK {
			t.Fatalf("the caller cannot send its verdict: %+v", verdict)
		}
	}
	for i, step := range []struct {
		by      raft.NodeID
		verdict wire.HelloReply
		advice  string
	}{{4, tooFew, "member replace"}, {5, tooFew, "recover"}, {4, enough, "member replace"}} {
		m.Refused(step.by, step.verdict)
		if log := m.Effects().Log; len(log) != 1 || !strings.Contains(log[0].Text, step.advice) ||
			!strings.Contains(log[0].Text, `node 4 at "told:d" and node 5`) {
			t.Errorf("step %d logs %v", i, log)
		}
		m.Refused(step.by, step.verdict)
		if log := m.Effects().Log; len(log) > 0 || m.View(1, raft.Status{}).Refusal != "" {
			t.Errorf("step %d repeats its log line, or shows the caller's advice: %v", i, log)
		}
	}
}

// loneNode returns a node that has formed its cluster alone, and has begun to ask one listed node.
func loneNode(origin storage.Origin) *Membership {
	self := storage.PeerIdentity{Node: 1, Incarnation: who("a")}
	id := storage.Identity{Node: 1, Incarnation: who("a"), Origin: origin}
	id = id.Form([]storage.PeerIdentity{self})
	m := start(id, Config{
		Hello:   wire.Hello{Peer: "own", Knows: api.ClusterVersion},
		Hints:   []string{"listed", "own"},
		Cluster: map[uint64]string{1: "listed", 2: "own"}, // the entry of its ID is not its own
	})
	m.AskListed(1000, members.ConfigurationOf(members.First(id)))
	return m
}

func TestListedAnswers(t *testing.T) {
	quarantined := oldMember()
	quarantined.Features = wire.FeatureRepair
	older, sibling := oldMember(), oldMember()
	older.Cluster = who("e")
	lone := older
	lone.Routes = loneNode(storage.Origin{}).Routes()
	older.Routes = `{"5":"e:1"}`
	sibling.Routes = older.Routes
	sibling.Cluster = who("c")
	sibling.Origin = oldData.Cluster
	for name, c := range map[string]struct {
		origin storage.Origin
		answer wire.Hello
		serves bool
	}{
		"another cluster":              {storage.Origin{}, oldMember(), false},
		"an empty node":                {storage.Origin{}, hello(2, "b"), true},
		"a quarantined node":           {storage.Origin{}, quarantined, true},
		"the old cluster of a restore": {oldData, oldMember(), true},
		"the cluster before that one":  {oldData, older, true},
		"a lone node beside a restore": {oldData, lone, false},
		"another restore of the data":  {oldData, sibling, false},
	} {
		m := loneNode(c.origin)
		m.Inquired("listed", c.answer)
		isMarked := m.Hello().Features&wire.FeatureRepair != 0
		if m.IsAskingListed() || m.LockedOut() == c.serves || isMarked == c.serves {
			t.Errorf("%s: the obstacle is %q, and the hello %+v", name, m.Obstacle(), m.Hello())
		}
	}
}

// Behind NAT, a node may not reach itself at its own entry.
func TestListedOnlyEntryIsNotAsked(t *testing.T) {
	id := loneNode(storage.Origin{}).Identity()
	m := start(id, Config{Hello: wire.Hello{Peer: "private"}, Hints: []string{"public"}})
	m.AskListed(0, members.ConfigurationOf(members.First(id)))
	if m.IsAskingListed() {
		t.Error("the node waits for itself")
	}
}

func TestListedSilenceCountsLate(t *testing.T) {
	m := loneNode(storage.Origin{})
	fx := m.Effects()
	if len(fx.Inquire) != 1 || fx.Inquire[0].Address != "listed" {
		t.Fatalf("the node asks %v", fx.Inquire)
	}
	m.Inquired("listed", wire.Hello{})
	if !m.IsAskingListed() || len(m.Effects().Inquire) != 1 {
		t.Fatal("one failed inquiry counts as absence")
	}
	m.Woken(1000 + fx.WakeMs)
	if !m.IsAskingListed() {
		t.Fatal("the node does not await its last inquiry")
	}
	m.Inquired("listed", wire.Hello{})
	if m.Obstacle() != "" || m.LockedOut() {
		t.Errorf("the obstacle is %q", m.Obstacle())
	}
}

func TestSuccessorCountsWhileItAnswers(t *testing.T) {
	m, first := formed(t)
	recovered := oldMember()
	successor := func() string { return m.View(1, raft.Status{}).Successor }
	m.Missed(3, "a:3", recovered)
	if successor() != "" {
		t.Error("an unrelated cluster counts as a successor")
	}
	recovered.Origin = who("e") // it was recovered twice
	m.Missed(3, "a:3", recovered)
	if successor() != recovered.Cluster {
		t.Error("the second recovery does not count as a successor")
	}
	recovered.Origin = m.Identity().Cluster
	m.Missed(3, "a:3", recovered)
	m.Missed(3, "b:3", wire.Hello{})
	if successor() != recovered.Cluster {
		t.Error("a miss at another address ends the warning")
	}
	m.Missed(3, "a:3", wire.Hello{})
	if successor() != "" {
		t.Error("the warning outlasts the successor")
	}
	m.Lost(3)
	m.Missed(3, "a:3", recovered)
	first.Voters = []raft.NodeID{1, 2}
	follow(m, 3, members.ConfigurationOf(first))
	if successor() != "" {
		t.Error("the warning outlasts the member's removal")
	}
}
