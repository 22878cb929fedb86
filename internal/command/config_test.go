package command

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

// A flag is stronger than the environment, which is stronger than the file, which is stronger than
// the default.
func TestFillPrecedence(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.toml")
	text := "heartbeat = \"10ms\"\nelection = \"100ms\"\nlog_level = \"warn\"\n" +
		"segment-bytes = \"1MiB\"\nmax-sessions = 5\nunsafe-no-fsync = true\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	f := serveFlags{app: app}
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	f.register(flags)
	if err := flags.Parse([]string{"--heartbeat", "30ms", "--config", file}); err != nil {
		t.Fatal(err)
	}
	from, strange, err := app.fill(flags, []string{
		"DRYSTONE_HEARTBEAT=20ms", "DRYSTONE_ELECTION=200ms", "DRYSTONE_PORT=", "HOME=/x",
		"DRYSTONE_ELECTON=1s", "DRYSTONE_ENDPOINTS=h:1",
	})
	if err != nil {
		t.Fatal(err)
	}
	if f.heartbeat != 30*time.Millisecond || f.election != 200*time.Millisecond ||
		f.logLevel != "warn" || f.segmentBytes.byteSize != 1<<20 || f.maxSessions != 5 ||
		!f.unsafeNoFsync ||
		f.port != uint16(app.port()) {
		t.Errorf("%+v", f)
	}
	want := sources{
		"heartbeat": fromFlag, "config": fromFlag, "election": fromEnvironment, "log-level": fromFile,
		"segment-bytes": fromFile, "max-sessions": fromFile, "unsafe-no-fsync": fromFile,
	}
	if diff := cmp.Diff(want, from); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"DRYSTONE_ELECTON"}, strange); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff("200ms", shown(flags, from)["election"]); diff != "" {
		t.Error(diff)
	}
}

// Kubernetes sets environment variables for services that look like settings. They are ignored. A
// misspelt setting is still reported, and so is an invalid port.
func TestServiceVariables(t *testing.T) {
	fillFrom := func(environ ...string) (serveFlags, []string, error) {
		f := serveFlags{app: app}
		flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		f.register(flags)
		_, strange, err := app.fill(flags, environ)
		return f, strange, err
	}
	var environ []string
	for _, service := range []string{"DRYSTONE", "DRYSTONE_1", "DRYSTONE_PEER", "DRYSTONE_LOG"} {
		environ = append(environ, service+"_SERVICE_HOST=fd00::7", service+"_SERVICE_PORT=12380",
			service+"_SERVICE_PORT_HTTP_API=12380", service+"_PORT=tcp://[fd00::7]:12380",
			service+"_PORT_12380_TCP=tcp://[fd00::7]:12380", service+"_PORT_12380_TCP_PROTO=tcp",
			service+"_PORT_12380_TCP_PORT=12380", service+"_PORT_12380_TCP_ADDR=fd00::7",
			service+"_PORT_53_UDP=udp://[fd00::7]:53", service+"_PORT_53_UDP_PROTO=udp")
	}
	f, strange, err := fillFrom(append(environ, "DRYSTONE_PROT=7", "DRYSTONE_HTTP_PORT=8")...)
	if err != nil || f.port != uint16(app.port()) {
		t.Errorf("port %d, %v", f.port, err)
	}
	if diff := cmp.Diff([]string{"DRYSTONE_HTTP_PORT", "DRYSTONE_PROT"}, strange); diff != "" {
		t.Error(diff)
	}
	if f, _, err := fillFrom(append(environ, "DRYSTONE_PORT=7")...); err != nil || f.port != 7 {
		t.Errorf("port %d, %v", f.port, err)
	}
	if _, _, err := fillFrom("DRYSTONE_PORT=12380/tcp"); err == nil {
		t.Error("a port that is no number is taken")
	}
}

// A single node, the original command line, and a node that listens at another address than the one
// it advertises.
func TestPlanAddresses(t *testing.T) {
	for _, c := range []struct {
		args []string
		want servePlan
	}{
		{nil, servePlan{
			app: app, id: 1,
			members: memberList{1: "127.0.0.1:12379"}, dir: "drystone-1",
			peerListen: "127.0.0.1:12379", httpListen: "127.0.0.1:12380",
			advertisePeer: "127.0.0.1:12379",
		}},
		{
			[]string{"--id", "2", "--cluster", "http://127.0.0.1:12379,http://127.0.0.1:22379",
				"--port", "22380"},
			servePlan{
				app: app, id: 2,
				members: memberList{1: "127.0.0.1:12379", 2: "127.0.0.1:22379"}, dir: "drystone-2",
				peerListen: "127.0.0.1:22379", httpListen: "127.0.0.1:22380",
				advertisePeer: "127.0.0.1:22379",
			},
		},
		{
			[]string{"--cluster", "10.0.0.1:1", "--peer", ":7", "--http", "0.0.0.0:8", "--insecure-bind",
				"--advertise-http", "10.0.0.1:8", "--dir", "d"},
			servePlan{
				app: app, id: 1,
				members: memberList{1: "10.0.0.1:1"}, dir: "d", peerListen: ":7", httpListen: "0.0.0.0:8",
				advertisePeer: "10.0.0.1:1", advertiseHTTP: "10.0.0.1:8",
			},
		},
		{
			[]string{"--cluster", "10.0.0.1:1", "--peer", "10.0.0.2:7", "--insecure-bind"},
			servePlan{
				app: app, id: 1,
				members: memberList{1: "10.0.0.1:1"}, dir: "drystone-1", peerListen: "10.0.0.2:7",
				httpListen: "127.0.0.1:12380", advertisePeer: "10.0.0.2:7",
			},
		},
	} {
		f := serveFlags{app: app}
		flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		f.register(flags)
		if err := flags.Parse(c.args); err != nil {
			t.Fatal(err)
		}
		from, _, err := app.fill(flags, nil)
		if err != nil {
			t.Fatal(err)
		}
		got, err := f.plan(from)
		if err != nil {
			t.Errorf("%v: %v", c.args, err)
			continue
		}
		c.want.tls = &f.tls
		same := cmp.Comparer(func(a, b *App) bool { return a == b })
		if diff := cmp.Diff(c.want, *got, cmp.AllowUnexported(servePlan{}, tlsFlags{}),
			same); diff != "" {
			t.Errorf("%v: %s", c.args, diff)
		}
	}
}

// Other nodes get an HTTP address that they can reach.
func TestToldHTTP(t *testing.T) {
	for _, c := range []struct{ listening, peer, given, want string }{
		{"127.0.0.1:8", "127.0.0.1:7", "", "127.0.0.1:8"},
		{"[::]:8", "10.0.0.1:7", "", "10.0.0.1:8"},
		{"0.0.0.0:8", "node.example:7", "", "node.example:8"},
		{"0.0.0.0:8", "10.0.0.1:7", "front.example:80", "front.example:80"},
		{"10.0.0.2:8", "10.0.0.1:7", "", "10.0.0.2:8"},
	} {
		p := servePlan{advertisePeer: c.peer}
		if got := p.advertised(c.given, c.listening); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// A single node works with small limits: a request that is larger than the limit is accepted when
// no other waits.
func TestSmallInflight(t *testing.T) {
	f := serveFlags{app: app}
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	f.register(flags)
	if err := flags.Parse([]string{"--max-inflight-bytes", "64KiB"}); err != nil {
		t.Fatal(err)
	}
	if err := f.checkBounds(); err != nil {
		t.Error(err)
	}
}

func TestTOMLArrayRepeatsAFlag(t *testing.T) {
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	got := flags.StringArray("prefix", nil, "")
	err := setFromTOML(flags.Lookup("prefix").Value, []any{"a,b", ""})
	if err != nil || !cmp.Equal(*got, []string{"a,b", ""}) {
		t.Errorf("%q, %v", *got, err)
	}
}
