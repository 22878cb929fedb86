package nodeconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"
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

// Invalid addresses in Options stop a new node. A member starts with a warning.
func TestInvalidAddressesOnlyWarnAMember(t *testing.T) {
	t.Chdir(t.TempDir())
	founded.write(t, "member", 3)
	one := []string{"10.0.0.1:1"}
	for _, c := range []struct {
		fields Input
		want   string
	}{
		{Input{Peer: "0.0.0.0:7"}, "Options.Join requires Options.Advertise"},
		{Input{}, "Options.Join requires Options.Peer"},
		{Input{Peer: "a:http", Addresses: one}, `Options.Peer: "a:http": the port`},
		{Input{Peer: "a:1", Addresses: []string{"b:"}}, "address 1 of Options.Cluster"},
		{Input{Peer: "a:1", Addresses: []string{"b:http"}}, "address 1 of Options.Cluster"},
		{Input{Peer: "a:70000", Addresses: one}, `Options.Peer: "a:70000": the port`},
		{Input{Peer: "a:1", Addresses: []string{"b"}}, "address 1 of Options.Cluster"},
	} {
		c.fields.ID = 3
		c.fields.Join = true
		for _, c.fields.Dir = range []string{"new", "member"} {
			p, err := Resolve(options(t, c.fields, "--insecure-bind"))
			got := describe(p, err)
			if !strings.Contains(got, c.want) || (err != nil) != (c.fields.Dir == "new") {
				t.Errorf("%s: %s\nwant %s", c.fields.Dir, got, c.want)
			}
		}
	}
}

func TestOptionsAcceptAnEmptyPort(t *testing.T) {
	t.Chdir(t.TempDir())
	const anyPort = "127.0.0.1:"
	for _, fields := range []Input{{Peer: anyPort}, {Addresses: []string{anyPort}}} {
		in := options(t, fields)
		in.HTTP = anyPort
		if p, err := Resolve(in); err != nil || len(p.Warnings) > 0 {
			t.Errorf("%q, %q: %s", fields.Peer, fields.Addresses, describe(p, err))
		}
	}
	in, _ := newInput()
	in.Peer = anyPort
	if _, err := Resolve(*in); err == nil {
		t.Error("serve accepts an empty port")
	}
}

// The list of a joining node may have another member at its position, so only an entry on this
// machine is taken for its own.
func TestJoinWithWildcardPeerAdvertisesItsEntry(t *testing.T) {
	for want, list := range map[string][]string{
		"advertises 127.0.0.1:7, asks [127.0.0.1:6]": {"127.0.0.1:6", "127.0.0.1:7"},
		"they cannot connect to :7":                  {"192.0.2.1:7", "192.0.2.3:7"},
	} {
		fields := Input{ID: 2, Join: true, Peer: ":7", Addresses: list}
		got := addresses(Resolve(options(t, fields, "--insecure-bind")))
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s\nwant %s", got, want)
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
