package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/nodeconfig"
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
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	app.newInput(flags)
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
	for name, want := range map[string]string{
		"heartbeat": "30ms", "election": "200ms", "log-level": "warn", "segment-bytes": "1MiB",
		"max-sessions": "5", "unsafe-no-fsync": "true", "port": "12380",
	} {
		if got := flags.Lookup(name).Value.String(); got != want {
			t.Errorf("--%s is %s, want %s", name, got, want)
		}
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
	fillFrom := func(environ ...string) (*nodeconfig.Input, []string, error) {
		flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		f := app.newInput(flags)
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
	if err != nil || f.Port != uint16(app.port()) {
		t.Errorf("port %d, %v", f.Port, err)
	}
	if diff := cmp.Diff([]string{"DRYSTONE_HTTP_PORT", "DRYSTONE_PROT"}, strange); diff != "" {
		t.Error(diff)
	}
	if f, _, err := fillFrom(append(environ, "DRYSTONE_PORT=7")...); err != nil || f.Port != 7 {
		t.Errorf("port %d, %v", f.Port, err)
	}
	if _, _, err := fillFrom("DRYSTONE_PORT=12380/tcp"); err == nil {
		t.Error("a port that is no number is taken")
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
