package servecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/cli"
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
	app.NodeFlags(flags)
	if err := flags.Parse([]string{"--heartbeat", "30ms", "--config", file}); err != nil {
		t.Fatal(err)
	}
	from, strange, err := fillFlags(app, flags, []string{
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
		f := app.NodeFlags(flags)
		_, strange, err := fillFlags(app, flags, environ)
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
	if err != nil || f.Port != 12380 {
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

// A settings file works however an editor or a shell has saved it.
func TestConfigFileEncodings(t *testing.T) {
	const byteOrderMark = "\ufeff"
	const text = "id = 7\n\n# é\nlog-level = \"WARN\"\nheartbeat = \"20 ms\"\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	wide := func(s string, low int) string {
		var b []byte
		for _, u := range utf16.Encode([]rune(s)) {
			pair := [2]byte{}
			pair[low], pair[1-low] = byte(u), byte(u>>8)
			b = append(b, pair[:]...)
		}
		return string(b)
	}
	file := filepath.Join(t.TempDir(), "node.toml")
	type settings struct {
		logLevel  string
		heartbeat time.Duration
	}
	given := func(saved string) (f settings, err error) {
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		serve := New(&cli.Globals{App: app})
		cli.RelaxFlags(serve)
		flags := serve.LocalNonPersistentFlags()
		if err := flags.Set("config", file); err != nil {
			t.Fatal(err)
		}
		if _, _, err = fillFlags(app, flags, nil); err != nil {
			return f, err
		}
		f.logLevel = flags.Lookup("log-level").Value.String()
		f.heartbeat, err = time.ParseDuration(flags.Lookup("heartbeat").Value.String())
		return f, err
	}
	for what, saved := range map[string]string{
		"as it is": text, "lines of Windows": windows, "a mark": byteOrderMark + windows,
		"UTF-16":   wide(byteOrderMark+windows, 0),
		"UTF-16BE": wide(byteOrderMark+text, 1), "empty lines": "\n\n" + text + "\n \n",
	} {
		f, err := given(saved)
		if err != nil || f.logLevel != "WARN" || f.heartbeat != 20*time.Millisecond {
			t.Errorf("%s: %v, %s, %v", what, err, f.logLevel, f.heartbeat)
		}
	}
	for saved, want := range map[string]string{
		strings.ReplaceAll(text, "é", "\xe9"): "line 3 is not valid UTF-8 (it may be Latin-1)",
		"i\x00\x00\x00":                       "unsupported encoding UTF-32LE: save it as UTF-8",
		wide(text, 0):                         "UTF-16LE without a byte-order mark: save it as UTF-8",
	} {
		if _, err := given(saved); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", saved, err, want)
		}
	}
}

// The variables of checkLateVariable may have another meaning, and never stop a node. The same
// value in a flag does.
func TestLateVariables(t *testing.T) {
	t.Chdir(t.TempDir())
	start := func(environ []string, args ...string) (*nodeconfig.Plan, []string, error) {
		flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		in := app.NodeFlags(flags)
		if err := flags.Parse(args); err != nil {
			return nil, nil, err
		}
		from, ignored, err := fillFlags(app, flags, environ)
		if err != nil {
			return nil, nil, err
		}
		plan, err := resolve(*in, flags, from)
		return plan, ignored, err
	}
	for variable, flag := range map[string]string{
		"DRYSTONE_NAME=Ann Shop": "--name=Ann Shop", "DRYSTONE_NAME=7": "--name=7",
		"DRYSTONE_NON_VOTER=ann": "--non-voter=ann", "DRYSTONE_NON_VOTER=1": "--non-voter",
	} {
		plan, ignored, err := start([]string{variable})
		if err != nil || len(ignored)+len(plan.Warnings) != 1 || plan.Config.Node.Name != "" ||
			plan.Config.Node.NonVoter {
			t.Errorf("%s: %+v, %v, %v", variable, plan, ignored, err)
		}
		if _, _, err := start(nil, flag); err == nil {
			t.Errorf("%s is accepted", flag)
		}
	}
}
