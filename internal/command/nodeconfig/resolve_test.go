package nodeconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// newInput returns the input of serve with its flags.
func newInput() (*Input, *pflag.FlagSet) {
	in := &Input{Program: Program{Name: "drystone"}}
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	in.Register(flags)
	in.HTTP = "127.0.0.1:12380"
	return in, flags
}

// addresses returns the addresses of a plan, or the error.
func addresses(p *Plan, err error) string {
	if err != nil {
		return err.Error()
	}
	c := &p.Config.Node
	return fmt.Sprintf("%s listens at %s, advertises %s, asks %v", c.Dir, c.PeerListen,
		c.AdvertisePeer, c.Join)
}

// options returns the input of Options with the fields that in has.
func options(t *testing.T, fields Input, flags ...string) Input {
	t.Helper()
	in, err := ForOptions(Program{Name: "drystone"}, flags)
	if err != nil {
		t.Fatal(err)
	}
	in.ID, in.Dir, in.Join = fields.ID, fields.Dir, fields.Join
	in.Peer, in.Advertise, in.Addresses = fields.Peer, fields.Advertise, fields.Addresses
	return in
}

func TestFlagsAndOptionsGiveTheSameAddresses(t *testing.T) {
	two := []string{"http://10.0.0.1:1", "10.0.0.2:1"}
	for want, fields := range map[string]Input{
		"drystone-2 listens at 10.0.0.2:1, advertises 10.0.0.2:1, asks []": {ID: 2, Addresses: two},
		"d listens at :7, advertises 10.0.0.1:1, asks []": {
			ID: 1, Dir: "d", Peer: ":7", Addresses: two,
		},
		"drystone-1 listens at 0.0.0.0:7, advertises 10.0.0.1:1, asks []": {
			ID: 1, Peer: "0.0.0.0:7", Addresses: two,
		},
		"drystone-1 listens at 10.0.0.9:7, advertises 10.0.0.9:7, asks []": {
			ID: 1, Peer: "10.0.0.9:7", Addresses: two,
		},
		"drystone-1 listens at [::]:7, advertises a:8, asks []": {
			ID: 1, Peer: "[::]:7", Advertise: "http://a:8",
		},
		"drystone-2 listens at 10.0.0.2:1, advertises 10.0.0.2:1, asks [10.0.0.1:1]": {
			ID: 2, Join: true, Addresses: two,
		},
		"drystone-3 listens at :7, advertises a:8, asks [10.0.0.1:1 10.0.0.2:1]": {
			ID: 3, Join: true, Peer: ":7", Advertise: "a:8", Addresses: two,
		},
	} {
		in, flags := newInput()
		err := flags.Parse([]string{
			"--insecure-bind", "--id", fmt.Sprint(fields.ID), "--dir", fields.Dir, "--peer", fields.Peer,
			"--advertise-peer", fields.Advertise, "--cluster", strings.Join(fields.Addresses, ","),
			fmt.Sprint("--join=", fields.Join),
		})
		if got := addresses(Resolve(*in)); err != nil || got != want {
			t.Errorf("serve: %s, %v\nwant %s", got, err, want)
		}
		if got := addresses(Resolve(options(t, fields, "--insecure-bind"))); got != want {
			t.Errorf("Options: %s\nwant %s", got, want)
		}
	}
}

func TestDefaultsOfServe(t *testing.T) {
	in, flags := newInput()
	// A single node works with a small limit: a larger request is accepted when no other waits.
	if err := flags.Parse([]string{"--max-inflight-bytes", "64KiB"}); err != nil {
		t.Fatal(err)
	}
	const want = "drystone-1 listens at 127.0.0.1:12379, advertises 127.0.0.1:12379, asks []"
	if got := addresses(Resolve(*in)); got != want {
		t.Error(got)
	}
}

func TestRulesNewToOptionsOnlyWarnAMember(t *testing.T) {
	member := t.TempDir()
	dir, err := disk.OS(member)
	if err != nil {
		t.Fatal(err)
	}
	id := storage.Identity{Node: 3, Engine: "native", Incarnation: strings.Repeat("a", 32)}
	id = id.Form([]storage.PeerIdentity{{Node: 3, Incarnation: id.Incarnation}})
	if err := storage.SaveIdentity(dir, id); err != nil {
		t.Fatal(err)
	}
	one := []string{"10.0.0.1:1"}
	for want, fields := range map[string]Input{
		"Options.Join requires Options.Advertise": {Peer: "0.0.0.0:7", Addresses: one},
		"Options.Join requires Options.Peer":      {Addresses: one},
		`Options.Peer: "a:http": the port`:        {Peer: "a:http", Addresses: one},
		"address 1 of Options.Cluster":            {Peer: "a:1", Addresses: []string{"b:http"}},
	} {
		fields.ID, fields.Join, fields.Dir = 3, true, t.TempDir()
		got := addresses(Resolve(options(t, fields, "--insecure-bind")))
		if !strings.Contains(got, want) {
			t.Errorf("a new node: %s\nwant %s", got, want)
		}
		fields.Dir = member
		p, err := Resolve(options(t, fields, "--insecure-bind"))
		if err != nil || !strings.Contains(p.Warnings[0], want) {
			t.Errorf("a member: %+v, %v\nwant the warning %s", p, err, want)
		}
	}
}

// Other nodes get an HTTP address that they can reach.
func TestAdvertisedHTTP(t *testing.T) {
	for _, c := range []struct{ listening, peer, given, want string }{
		{"127.0.0.1:8", "127.0.0.1:7", "", "127.0.0.1:8"},
		{"[::]:8", "10.0.0.1:7", "", "10.0.0.1:8"},
		{"0.0.0.0:8", "node.example:7", "", "node.example:8"},
		{"0.0.0.0:8", "10.0.0.1:7", "front.example:80", "front.example:80"},
		{"10.0.0.2:8", "10.0.0.1:7", "", "10.0.0.2:8"},
	} {
		var p Plan
		p.Config.Node.AdvertisePeer = c.peer
		if got := p.Advertised(c.given, c.listening); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
