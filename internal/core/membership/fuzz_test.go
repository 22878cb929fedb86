package membership

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// FuzzGrant enters a cluster by any answer to a request to join: what a node makes durable it can
// start with, as the node that it was, at a later boot.
func FuzzGrant(f *testing.F) {
	good := grant{
		Peers:    founders,
		Admitted: 7, Boots: members.BootsPerGeneration, Addresses: map[uint64]string{1: "h:1"},
	}
	unsorted, short, strange, late, twice := good, good, good, good, good
	unsorted.Peers = []storage.PeerIdentity{good.Peers[1], good.Peers[0]}
	short.Peers = nil
	strange.Peers = []storage.PeerIdentity{{Node: 1, Incarnation: "é"}}
	late.Boots = 1<<64 - 1
	twice.Peers = append(slices.Clone(founders), founders[0])
	for _, g := range []grant{good, unsorted, short, strange, late, twice} {
		b, err := json.Marshal(g)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var g grant
		if json.Unmarshal(b, &g) != nil {
			return
		}
		was := storage.Identity{Version: 1, Node: 4, Incarnation: who("d"), Engine: "e", Boot: 3}
		g.Cluster = was.Form(g.Peers).Cluster // which nobody finds by trying
		id, err := g.apply(was)
		if err != nil {
			return
		}
		if id.Node != was.Node || id.Incarnation != was.Incarnation || id.Boot <= was.Boot {
			t.Errorf("%+v becomes %+v", was, id)
		}
		mem := simdisk.NewMem(1)
		if err := storage.SaveIdentity(mem.Dir(), id); err != nil {
			t.Fatal(err)
		}
		id.Version = 2 // what is written
		if again, err := storage.LoadIdentity(mem.Dir()); err != nil || !reflect.DeepEqual(again, id) {
			t.Errorf("%+v is read as %+v, %v", id, again, err)
		}
		if m := members.First(id); len(m.Voters) != len(g.Peers) || len(m.Voters) == 0 {
			t.Errorf("%+v begins with %v", id, m)
		}
		readable(t, members.First(id))
	})
}

// FuzzHello presents any peer to a node that forms a cluster and to one of a cluster. Who is let in
// can be counted for the first start, and stand in a roster.
func FuzzHello(f *testing.F) {
	for _, h := range []wire.Hello{
		{Node: 2, To: 1, Incarnation: who("b"), Peer: "h:2"},
		{Node: 2, To: 1, Incarnation: who("B"), Peer: strings.Repeat("h", 301)},
		{Node: 2, To: 1, Incarnation: "b"}, {Node: 9, To: 1, Incarnation: who("9"), Boot: 1},
		{Node: 4, To: 1, Incarnation: who("d"), Cluster: storage.Identity{}.Form(founders).Cluster},
		{Node: 3, To: 1, Incarnation: who("8"), Peer: "\n", HTTP: "h:1", RESP: "h:2"},
	} {
		h.Knows = api.ClusterVersion
		f.Add(wire.EncodeHello(nil, h))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := wire.DecodeHello(b)
		if err != nil {
			return
		}
		member, _ := formed(t)
		for _, n := range []*Membership{founder(1, 2), member} {
			v := n.Check(1, h)
			if (v.Code == wire.HelloOK) != (v.Detail == "") || v.Grant != "" {
				t.Errorf("%+v: %+v", h, v)
			}
			if v.Code != wire.HelloOK {
				continue
			}
			e := members.Entry{Node: h.Node, Incarnation: h.Incarnation, Peer: h.Peer}
			again, err := members.DecodeRoster(members.Roster{e}.Encode(nil))
			if err != nil || again[0] != e {
				t.Errorf("%+v is let in, and its entry is read as %+v, %v", h, again, err)
			}
			if n.identity.Cluster != "" {
				continue
			}
			met := storage.NewBootstrap(founders[0], n.listed())
			who := storage.PeerIdentity{Node: h.Node, Incarnation: h.Incarnation}
			if _, err := met.Meet(who); err != nil {
				t.Errorf("%+v is let in and cannot be counted: %v", h, err)
			} else if met.Complete() {
				readable(t, members.First(met.Form(n.identity)))
			}
		}
	})
}

// founders are the first members in these tests.
var founders = []storage.PeerIdentity{
	{Node: 1, Incarnation: who("a")}, {Node: 2, Incarnation: who("b")},
}

// readable checks that a configuration can be written into a log, and read back.
func readable(t *testing.T, m raft.Members) {
	t.Helper()
	if c, err := members.Read(raft.EncodeMembers(nil, m)); err != nil || !c.Equal(m) {
		t.Fatalf("%+v is read as %+v, %v", m, c, err)
	}
}
