package membership

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

func TestIncarnationDiffersAtEachStartAndCopy(t *testing.T) {
	for name, c := range map[string]Config{
		"a joiner":  {Join: []string{"x"}},
		"a founder": {Cluster: map[uint64]string{1: "a", 2: "b"}},
	} {
		presents := func(boot uint64, random uint32) string {
			c.Random = random
			id := storage.Identity{Node: 1, Incarnation: who("a"), Boot: boot}
			return start(id, c).Hello().Incarnation
		}
		first, copied, restarted := presents(1, 9), presents(1, 5), presents(2, 1)
		if first == who("a") || first == copied || restarted <= first {
			t.Errorf("%s presents %s, its copy %s, and its next start %s", name, first, copied, restarted)
		}
	}
}

func TestIncarnationOfAWaitingNode(t *testing.T) {
	presents := func(stored string) string {
		id := storage.Identity{Node: 1, Incarnation: stored, Boot: 1}
		c := Config{Hello: wire.Hello{Features: wire.FeatureWaiting}, Random: 9}
		return start(id, c).Hello().Incarnation
	}
	if stem := members.NewIncarnation(7); !members.Supersedes(presents(stem), stem) {
		t.Errorf("a new directory presents %s", presents(stem))
	}
	if got := presents(who("a")); got != who("a") {
		t.Errorf("a directory of release 0.6 presents %s", got)
	}
}

func TestIncarnationIsPledgedBeforeAFounderIsAccepted(t *testing.T) {
	c := Config{Cluster: map[uint64]string{1: "a", 2: "b", 3: "c"}}
	m := start(storage.Identity{Node: 1, Incarnation: who("a"), Boot: 1}, c)
	presented := m.Hello().Incarnation
	verdict := m.Check(1, hello(2, "b"))
	saved := m.Effects().Save
	if verdict.Code != wire.HelloNotNow || saved == nil || !m.AwaitsDisk() {
		t.Fatalf("the verdict is %+v, and the node saves %+v", verdict, saved)
	}
	m.Saved()
	if verdict := m.Check(1, hello(2, "b")); verdict.Code != wire.HelloOK || m.Effects().Open {
		t.Errorf("after the pledge: %+v", verdict)
	}
	saved.Boot++
	if again := start(*saved, c).Hello().Incarnation; again != presented {
		t.Errorf("it presented %s, and after a restart %s", presented, again)
	}
}

func TestIncarnationOfALateFounder(t *testing.T) {
	for name, c := range map[string]struct {
		boot     uint64
		term     raft.Term
		tookPart bool
		want     wire.HelloCode
	}{
		"the process that was met":      {boot: 1, term: 1, want: wire.HelloOK},
		"a restart before any election": {boot: 2, want: wire.HelloOK},
		"a restart after an election":   {boot: 2, term: 1, want: wire.HelloVacant},
		"an overtaken hello":            {boot: 1, tookPart: true, want: wire.HelloOK},
		"a copy of a member":            {boot: 2, tookPart: true, want: wire.HelloWiped},
	} {
		m := founder(1, 2)
		h := hello(2, "b")
		m.Met(1, h)
		m.Saved()
		first := members.ConfigurationOf(members.First(m.Identity()))
		m.term = c.term
		follow(m, 1, first)
		if c.tookPart {
			member := h
			member.Cluster = m.Identity().Cluster
			m.Met(2, member)
		}
		h.Boot = c.boot
		if got := m.Check(1, h); got.Code != c.want {
			t.Errorf("%s: %+v, want %q", name, got, c.want)
		}
	}
}

// Up to release 0.6, a copy asks under the incarnation of its original.
func TestIncarnationOfAMemberCannotJoinAgain(t *testing.T) {
	m, _ := formed(t)
	copied := hello(2, "b")
	if _, verdict := m.JoinRequest(copied); verdict.Code != wire.HelloWiped {
		t.Errorf("a copy: %+v", verdict)
	}
	if _, refusal := m.joinRequestFor(api.AdminRequest{Peer: "x"}, copied); refusal == nil {
		t.Error("an operator can add a copy")
	}
	copied.Cluster = m.Identity().Cluster
	if _, verdict := m.JoinRequest(copied); verdict.Code != wire.HelloOK {
		t.Errorf("the member itself, which asks after a torn write: %+v", verdict)
	}
}

// A wiped node pledges its incarnation as a founder, and is then admitted under a later one. If it
// crashes before it has stored the grant, it starts with the pledged incarnation again.
func TestIncarnationOfAPledgeMayJoinAgain(t *testing.T) {
	m, first := formed(t)
	first.Voters = []raft.NodeID{1, 3}
	first.Learners = []raft.NodeID{2}
	follow(m, 2, members.ConfigurationOf(first))
	admitted := who("b")
	for name, c := range map[string]struct {
		incarnation string
		want        wire.HelloCode
	}{
		"the pledge":        {admitted[:31] + "a", wire.HelloVacant},
		"a later start":     {admitted[:31] + "c", wire.HelloVacant},
		"another directory": {who("a"), wire.HelloWiped},
	} {
		h := hello(2, "b")
		h.Incarnation = c.incarnation
		if got := m.Check(3, h); got.Code != c.want {
			t.Errorf("%s: %+v, want %q", name, got, c.want)
		}
	}
	confirmed := members.Entry{Node: 2, Incarnation: admitted, Confirmed: true}
	if mayBeRestartOf(confirmed, wire.Hello{Incarnation: admitted[:31] + "a"}) {
		t.Error("a pledge may take the place of a member that has stored its grant")
	}
}
