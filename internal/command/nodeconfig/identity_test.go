package nodeconfig

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// history is the past of a cluster that nodes 1 to 3 have founded at a:1, b:1 and c:1.
type history struct {
	roster  string // the addresses of the newest configuration; "": the members have never changed
	removed uint64
}

var (
	founded   = history{}
	withoutA  = history{roster: "a:1,b:1,c:1", removed: 1}
	withD     = history{roster: "a:1,b:1,c:1,d:1"}
	dForA     = history{roster: "a:1,b:1,c:1,d:1", removed: 1}
	abSwapped = history{roster: "b:1,a:1,c:1"}
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// write creates the data directory of a member.
func (h history) write(t *testing.T, path string, node uint64) {
	t.Helper()
	incarnation := func(node uint64) string { return fmt.Sprintf("%032x", node) }
	dir := must(disk.OS(path))
	want := storage.Identity{Node: node, Engine: "native", Incarnation: incarnation(node)}
	var founders []storage.PeerIdentity
	for id, peer := range must(parseMembers("a:1,b:1,c:1")) {
		founders = append(founders, storage.PeerIdentity{
			Node: id, Incarnation: incarnation(id), Peer: peer,
		})
	}
	id := must(storage.OpenIdentity(dir, want)).Form(founders)
	if node > 3 {
		id.Admitted = 1
	}
	if err := storage.SaveIdentity(dir, id); err != nil {
		t.Fatal(err)
	}
	store, _, err := storage.Open(dir, id, storage.Options{
		SegmentBytes: 64 << 10, InitialMembers: members.First(id),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	entry := raft.Entry{Index: 1, Term: 1, Kind: raft.EntryNoop}
	if list := must(parseMembers(h.roster)); len(list) > 0 {
		var m raft.Members
		var roster members.Roster
		for _, id := range list.ids() {
			roster = append(roster, members.Entry{Node: id, Incarnation: incarnation(id), Peer: list[id]})
			if id != h.removed {
				m.Voters = append(m.Voters, raft.NodeID(id))
			}
		}
		m.Directory = roster.Encode(nil)
		entry.Kind = raft.EntryConfig
		entry.Data = raft.EncodeMembers(nil, m)
	}
	err = store.Write([]raft.Append{{
		Hard: raft.HardState{CurrentTerm: 1}, Entries: []raft.Entry{entry},
	}})
	if err != nil {
		t.Fatal(err)
	}
}

// serve resolves a command line on a machine.
func serve(t *testing.T, machine, line string, answers map[uint64]string) (*Plan, error) {
	t.Helper()
	hostname = func() (string, error) { return machine, nil }
	defer func() { hostname = os.Hostname }()
	in, flags := newInput()
	if err := flags.Parse(append(strings.Fields(line), "--insecure-bind")); err != nil {
		t.Fatal(err)
	}
	if flags.Changed("id") {
		in.Given = map[string]string{"id": ""}
	}
	in.Answers = answers
	return Resolve(*in)
}

// describe returns a plan as "DIR ID LISTEN ADVERTISED CLUSTER", with the nodes that it asks to
// join and its first warning, or the error.
func describe(p *Plan, err error) string {
	if err != nil {
		return err.Error()
	}
	c := &p.Config.Node
	s := fmt.Sprintf("%s %d %s %s {%s}", c.Dir, c.ID, c.PeerListen, c.AdvertisePeer,
		memberList(c.Cluster))
	if c.Joins() {
		s += fmt.Sprint(" joins ", c.Join)
	}
	for _, w := range p.Warnings {
		if !strings.Contains(w, "--insecure-bind") && !strings.Contains(w, "tolerate") {
			return s + " ! " + w
		}
	}
	return s
}

// matches reports whether got is want, in which a final … stands for any rest.
func matches(got, want string) bool {
	prefix, isOpen := strings.CutSuffix(want, "…")
	return got == want || isOpen && strings.HasPrefix(got, prefix)
}

func TestIdentityOfMember(t *testing.T) {
	slow.Long(t)
	const abc = "{1=a:1,2=b:1,3=c:1}"
	for _, c := range []struct {
		name          string
		past          history
		dir           string // of an existing member
		node          uint64
		machine, line string
		want          string
	}{
		{"sorted", founded, "drystone-2", 2, "", "--id 2 --cluster c:1,a:1,b:1",
			"drystone-2 2 b:1 b:1 " + abc},
		{"sorted, wildcard", founded, "d", 2, "", "--id 2 --dir d --peer :1 --cluster c:1,a:1,b:1",
			"d 2 :1 b:1 " + abc},
		{"sorted, auto", founded, "drystone-2", 2, "b", "--id auto --cluster b:1,c:1,a:1",
			"drystone-2 2 b:1 b:1 " + abc},
		{"shortened, auto", withoutA, "d", 2, "b", "--id auto --dir d --cluster b:1,c:1",
			"d 2 b:1 b:1 {2=b:1,3=c:1}"},
		{"ID beyond the list", withoutA, "drystone-3", 3, "", "--id 3 --cluster b:1,c:1",
			"drystone-3 3 c:1 c:1 {2=b:1,3=c:1}"},
		{"only its own entry", founded, "drystone-3", 3, "", "--id 3 --join --cluster c:1",
			"drystone-3 3 c:1 c:1 {3=c:1} joins []"},
		{"its own entry is gone", founded, "drystone-2", 2, "", "--id 2 --cluster a:1,c:1",
			"drystone-2 2 b:1 b:1 " + abc + " ! --cluster has no entry for node 2…"},
		{"extended by a stranger", founded, "drystone-2", 2, "", "--id 2 --cluster x:1,a:1,b:1,c:1",
			"drystone-2 2 b:1 b:1 {1=a:1,2=b:1,3=c:1,4=x:1}"},
		{"shortened and extended", withoutA, "drystone-2", 2, "", "--id 2 --cluster b:1,c:1,x:1",
			"drystone-2 2 b:1 b:1 {2=b:1,3=c:1,4=x:1}"},
		{"a removed member stays listed", withoutA, "drystone-2", 2, "", "--id 2 --cluster c:1,b:1,a:1",
			"drystone-2 2 b:1 b:1 " + abc},

		{"joined", dForA, "drystone-4", 4, "", "--id 4 --join --cluster d:1,c:1,b:1",
			"drystone-4 4 d:1 d:1 {2=b:1,3=c:1,4=d:1} joins [c:1 b:1]"},
		{"joined, wildcard", dForA, "drystone-4", 4, "", "--id 4 --peer :1 --cluster b:1,c:1,d:1",
			"drystone-4 4 :1 d:1 {2=b:1,3=c:1,4=d:1}"},
		{"joined, follows --http", withD, "drystone-4", 4, "", "--id 4 --join --cluster a:1",
			"drystone-4 4 127.0.0.1:12379 127.0.0.1:12379 {1=a:1,4=127.0.0.1:12379} joins [a:1]"},
		{"joined by name", withD, "drystone-n", 4, "", "--join --name n --peer :1 --cluster d:1,a:1",
			"drystone-n 0 :1 d:1 {} joins [a:1]"},
		{"joined, log is behind", founded, "drystone-4", 4, "", "--id 4 --cluster d:1,a:1,b:1,c:1",
			"drystone-4 4 d:1 d:1 {1=a:1,2=b:1,3=c:1,4=d:1}"},

		{"moves", founded, "drystone-2", 2, "", "--id 2 --peer :1 --cluster a:1,y:1,c:1",
			"drystone-2 2 :1 y:1 {1=a:1,2=y:1,3=c:1}"},
		{"another has moved", founded, "drystone-2", 2, "", "--id 2 --cluster b:1,c:1,x:1",
			"drystone-2 2 b:1 b:1 " + abc},
		{"all move", founded, "drystone-2", 2, "", "--id 2 --cluster x:1,y:1,z:1",
			"drystone-2 2 y:1 y:1 {1=x:1,2=y:1,3=z:1}"},
		{"all move, sorted, auto", founded, "drystone-2", 2, "x", "--id auto --cluster x:1,y:1,z:1",
			"drystone-2 2 x:1 x:1 {1=a:1,2=x:1,3=z:1}"},
		{"all move, shortened", dForA, "drystone-4", 4, "", "--id 4 --peer z:1 --cluster x:1,y:1,z:1",
			"drystone-4 4 z:1 z:1 {1=x:1,2=y:1,4=z:1}"},
		{"swaps with --peer", founded, "drystone-1", 1, "", "--peer b:1 --cluster b:1,a:1,c:1",
			"drystone-1 1 b:1 b:1 " + abc},
		{"swaps with --advertise-peer", founded, "drystone-1", 1, "",
			"--advertise-peer b:1 --cluster b:1,a:1,c:1", "drystone-1 1 b:1 b:1 " + abc},
		{"swaps with ID=", founded, "drystone-1", 1, "", "--cluster 1=b:1,2=a:1,3=c:1",
			"drystone-1 1 b:1 b:1 " + abc},
		{"a wildcard does not swap", founded, "drystone-1", 1, "", "--peer :1 --cluster 1=b:1,2=a:1",
			"drystone-1 1 :1 a:1 {1=a:1,2=b:1} ! this node's entry of --cluster, b:1, is the address…"},
		{"has swapped", abSwapped, "drystone-1", 1, "", "--peer :1 --cluster a:1,b:1,c:1",
			"drystone-1 1 :1 b:1 {1=b:1,2=a:1,3=c:1}"},

		{"another's machine", founded, "d", 1, "b", "--id auto --dir d --cluster a:1,b:1,c:1",
			"d: the data directory belongs to node 1, not to node 2, whose address b:1…"},
		{"another's machine, as 0.6 accepts", founded, "d", 1, "b", "--id auto --dir d --cluster b:1,a:1",
			"d 1 b:1 b:1 {1=a:1,2=b:1} ! d: the data directory belongs to node 1…"},
		{"a removed member's machine", withoutA, "d", 2, "a", "--id auto --dir d --cluster a:1,c:1",
			"d 2 a:1 a:1 {2=a:1,3=c:1}"},
		{"contradicts --id", founded, "d", 1, "", "--id 2 --dir d --cluster c:1,a:1,b:1",
			"d 2 a:1 a:1 {1=c:1,2=a:1,3=b:1}"}, // the node refuses the directory
		{"renamed", withoutA, "drystone-3", 3, "localhost", "--id auto --name c --cluster b:1,c:1",
			"drystone-3 3 c:1 c:1 {2=b:1,3=c:1} ! --id auto: this machine's host name…"},

		{"unlisted", withD, "drystone-d", 4, "d", "--id auto --name d --non-voter --cluster a:1,b:1,c:1",
			"drystone-d 4 d:1 d:1 {1=a:1,2=b:1,3=c:1,4=d:1} joins [a:1 b:1 c:1]"},
		{"unlisted, a stranger at its position", withD, "drystone-d", 4, "d",
			"--id auto --name d --peer :1 --cluster a:1,b:1,c:1,e:1",
			"drystone-d 4 :1 d:1 {1=a:1,2=b:1,3=c:1,4=d:1,5=e:1} joins [a:1 b:1 c:1 e:1]"},
		{"unlisted, all move", withD, "drystone-d", 4, "d",
			"--id auto --name d --peer :1 --cluster a.x:1",
			"drystone-d 4 :1 d.x:1 {1=a.x:1,4=d.x:1} joins [a.x:1]"},
		{"listed later", withD, "drystone-d", 4, "d", "--id auto --name d --cluster d:1,a:1,b:1,c:1",
			"drystone-d 4 d:1 d:1 {1=a:1,2=b:1,3=c:1,4=d:1}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			c.past.write(t, c.dir, c.node)
			if got := describe(serve(t, c.machine, c.line, nil)); !matches(got, c.want) {
				t.Errorf("%s\n got %s\nwant %s", c.line, got, c.want)
			}
		})
	}
}

func TestAddressSourceOfMember(t *testing.T) {
	slow.Long(t)
	t.Chdir(t.TempDir())
	founded.write(t, "drystone-2", 2)
	for line, want := range map[string]membership.AddressSource{
		"--id 2 --peer :1 --cluster x:1,y:1,z:1":                      membership.AddressGuessed,
		"--id 2 --peer :1 --cluster x:1,a:1,z:1":                      membership.AddressGuessed,
		"--id 2 --peer :1 --cluster c:1,a:1,b:1":                      membership.AddressRecorded,
		"--id 2 --cluster x:1,y:1,z:1":                                membership.AddressStated,
		"--id 2 --peer :1 --cluster 1=x:1,2=y:1,3=z:1":                membership.AddressStated,
		"--id 2 --peer :1 --cluster x:1,y:1,z:1 --advertise-peer z:1": membership.AddressStated,
		"--id auto --peer :1 --cluster b:1,a:1,c:1":                   membership.AddressStated,
	} {
		if got := must(serve(t, "b", line, nil)).Config.Node.AddressSource; got != want {
			t.Errorf("%s: the source is %d, want %d", line, got, want)
		}
	}
}

func TestIdentityOfNewNode(t *testing.T) {
	t.Chdir(t.TempDir())
	const pods = "--id auto --name n --cluster p-0.svc:1,p-1.svc:1"
	running := map[uint64]string{1: "a:1", 3: "c:1"}
	for _, c := range []struct {
		machine, line string
		answers       map[uint64]string
		want          string
	}{
		{"p-1", pods, nil, "drystone-2 2 p-1.svc:1 p-1.svc:1 {1=p-0.svc:1,2=p-1.svc:1}"},
		{"p-2", pods, nil, "drystone-n 0 p-2.svc:1 p-2.svc:1 {} joins [p-0.svc:1 p-1.svc:1]"},
		{"p-2", pods + " --join --peer 0.0.0.0:7", nil, "drystone-n 0 0.0.0.0:7 p-2.svc:7 {} joins…"},
		{"p-2", pods + " --peer :1 --advertise-peer x:2", nil, "drystone-n 0 :1 x:2 {} joins…"},
		{"p-2", pods + " --peer x:2", nil, "drystone-n 0 x:2 x:2 {} joins…"},
		{"d", "--id auto --name n --cluster a:1,b:2", nil,
			"drystone-n 0 127.0.0.1:12379 127.0.0.1:12379 {} joins [a:1 b:2]"},
		{"d", "--id auto --name n --peer :1 --cluster 10.0.0.1:1", nil,
			"--id auto: this machine is not in --cluster, so the node joins. That requires --advertise…"},
		{"d", "--id auto --name n --peer 10.0.0.1:1 --cluster 10.0.0.1:1", nil, "--id auto: no entry…"},
		{"d", "--id auto --cluster a:1", nil, "--id auto: no entry of --cluster 1=a:1 has…"},
		{"a", "--id auto --name n --cluster a:1,a:2", nil, "--id auto: nodes 1 and 2 of --cluster…"},
		{"a", "--id auto --name n", nil, "--id auto requires --cluster…"},

		// It replaces node 2.
		{"b", "--id auto --name b --cluster a:1,b:1,c:1", running,
			"drystone-2 2 b:1 b:1 {1=a:1,2=b:1,3=c:1}"},
		{"b", "--id auto --name b --cluster b:1,c:1,a:1", running,
			"drystone-b 0 b:1 b:1 {} joins [c:1 a:1]"},
		{"b", "--id auto --cluster b:1,c:1,a:1", running,
			"drystone-1 1 b:1 b:1 {1=b:1,2=c:1,3=a:1} ! --id auto: this new node takes the ID 1…"},
		{"b", "--id 2 --peer :1 --cluster b:1,c:1,a:1", running,
			"drystone-2 2 :1 b:1 {1=a:1,2=b:1,3=c:1}"},
	} {
		if got := describe(serve(t, c.machine, c.line, c.answers)); !matches(got, c.want) {
			t.Errorf("%s on %s\n got %s\nwant %s", c.line, c.machine, got, c.want)
		}
	}

	// A node that has asked to join never founds, even if the list has it by now.
	must(storage.OpenIdentity(must(disk.OS("drystone-n")), storage.Identity{}))
	got := describe(serve(t, "d", "--id auto --name n --cluster a:1,d:1", nil))
	if want := "drystone-n 0 d:1 d:1 {} joins [a:1]"; got != want {
		t.Errorf("after a restart\n got %s\nwant %s", got, want)
	}
}

func TestIdentityInSharedWorkingDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	for id := range uint64(3) {
		founded.write(t, fmt.Sprint("drystone-", id+1), id+1)
	}
	for machine, want := range map[string]string{
		"a": "drystone-1 1 …", "b": "drystone-2 2 …", "c": "drystone-3 3 …", "d": "drystone-d 0 …",
	} {
		got := describe(serve(t, machine, "--id auto --cluster c:1,a:1,b:1 --name "+machine, nil))
		if !matches(got, want) {
			t.Errorf("on %s: %s, want %s", machine, got, want)
		}
	}
}

// Damage is left to the node, which needs its true ID and address for a repair or for its advice.
func TestIdentityOfDamagedMember(t *testing.T) {
	for name, damage := range map[string]func() error{
		"identity": func() error { return os.Truncate("d/identity", 5) },
		"log":      func() error { return os.Truncate(must(filepath.Glob("d/wal-0*"))[0], 100) },
		"under repair": func() error {
			repair := storage.Repair{Cluster: "c", Damaged: "x", Node: 2}
			_, err := storage.BeginRepair(must(disk.OS("d")), repair, storage.Identity{Node: 2})
			return err
		},
	} {
		t.Chdir(t.TempDir())
		withoutA.write(t, "d", 2)
		if err := damage(); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"2", "auto"} {
			got := describe(serve(t, "b", "--dir d --peer :1 --cluster b:1,c:1 --id "+id, nil))
			if !matches(got, "d 2 :1 b:1 …") {
				t.Errorf("%s, --id %s: %s", name, id, got)
			}
		}
	}
}

func TestIdentityFromOptions(t *testing.T) {
	t.Chdir(t.TempDir())
	dForA.write(t, "drystone-4", 4)
	list := []string{"d:1", "c:1", "b:1"}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	at := listener.Addr().String()
	for _, c := range []struct {
		fields Input
		want   string
	}{
		{Input{}, "drystone-4 4 d:1 d:1 {2=b:1,3=c:1,4=d:1}"},
		{Input{Peer: ":1"}, "drystone-4 4 :1 d:1 {2=b:1,3=c:1,4=d:1}"},
		{Input{Join: true}, "drystone-4 4 d:1 d:1 {} joins [c:1 b:1]"},
		{Input{Join: true, Peer: ":1"}, "drystone-4 4 :1 d:1 {} joins [c:1 b:1]"},
		{Input{Listener: listener}, "drystone-4 4 " + at + " d:1 {2=b:1,3=c:1,4=d:1}"},
		{Input{Join: true, Listener: listener}, "drystone-4 4 " + at + " " + at + " {} joins…"},
	} {
		c.fields.ID = 4
		c.fields.Addresses = list
		in := options(t, c.fields, "--insecure-bind")
		in.Listener = c.fields.Listener
		p, err := Resolve(in)
		if got := describe(p, err); !matches(got, c.want) || !slices.Equal(p.Config.Node.Hints, list) {
			t.Errorf(" got %s\nwant %s, and the whole list as hints", got, c.want)
		}
	}
}
