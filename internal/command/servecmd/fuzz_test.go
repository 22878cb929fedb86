package servecmd

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
)

// serving reads the settings of a node and checks them.
func serving(config string, environ []string) (*nodeconfig.Plan, map[string]string, error) {
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	in := app.NodeFlags(flags)
	in.ConfigFile = config
	from, _, err := fillFlags(app, flags, environ)
	if err != nil {
		return nil, nil, err
	}
	given := shown(flags, from)
	_ = flags.Set("insecure-bind", "true") // or host names would be looked up
	in.ConfigFile = ""
	p, err := resolve(*in, flags, from)
	return p, given, err
}

// FuzzConfig reads any settings file. Either it is refused with an explanation and the exit status
// of a wrong use, or it gives a plan. The settings that the status shows give the same plan when
// they come from the environment.
func FuzzConfig(f *testing.F) {
	for _, text := range []string{
		"id = 2\ncluster = [\"h:1\", \"h:2\"]\nmax_value_bytes = \"1MiB\"\nheartbeat = \"10ms\"\n",
		"[serve]\nid = 1", "id = 1\nid = 2", "id = 1.5", "join = true\ncluster = \"h:1\"", "id = -1",
		"config = \"x\"", "help = true", "port = 65536", "http = \"[::1]:1\"\nport = 1", "\xff = 1",
		"session-ttl = \"1e9h\"\nsnapshot_bytes = 9223372036854775807",
	} {
		f.Add(text)
	}
	file := filepath.Join(f.TempDir(), "node.toml")
	f.Fuzz(func(t *testing.T, text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p, given, err := serving(file, nil)
		if err != nil {
			var bad *cli.Failure
			if !errors.As(err, &bad) || bad.Text == "" ||
				bad.Status != cli.ExitUsage && !strings.Contains(bad.Text, "data directory") {
				t.Errorf("refused with %#v", err)
			}
			return
		}
		c := p.Config
		for _, address := range []string{c.Node.PeerListen, c.HTTP, c.Node.AdvertisePeer} {
			if _, _, err := net.SplitHostPort(address); err != nil {
				t.Errorf("%q is taken for an address: %v", address, err)
			}
		}
		var environ []string
		for name, value := range given {
			if value == "" || strings.Contains(value, "\x00") {
				return // an environment variable can't have this value
			}
			environ = append(environ, app.Env(name)+"="+value)
		}
		q, _, err := serving("", environ)
		if err != nil || fmt.Sprint(p.Config, p.RESP) != fmt.Sprint(q.Config, q.RESP) {
			t.Errorf("%q: %+v, and of %q: %+v %v", text, p, environ, q, err)
		}
	})
}
