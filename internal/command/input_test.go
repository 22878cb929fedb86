package command

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode/utf16"
)

// A settings file works however an editor or a shell has saved it.
func TestConfigFileEncodings(t *testing.T) {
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
		root := newRoot(&Globals{app: app})
		serve, _, err := root.Find([]string{"serve"})
		if err != nil {
			t.Fatal(err)
		}
		flags := serve.LocalNonPersistentFlags()
		if err := flags.Set("config", file); err != nil {
			t.Fatal(err)
		}
		if _, _, err = app.fill(flags, nil); err != nil {
			return f, err
		}
		f.logLevel = flags.Lookup("log-level").Value.String()
		f.heartbeat, err = time.ParseDuration(flags.Lookup("heartbeat").Value.String())
		return f, err
	}
	for what, saved := range map[string]string{
		"as it is": text, "lines of Windows": windows, "a mark": byteOrderMark + windows,
		"UTF-16": wide(byteOrderMark+windows, 0), "UTF-16 without a mark": wide(text, 0),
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
	} {
		if _, err := given(saved); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", saved, err, want)
		}
	}
}

// Endpoints, tokens and times are accepted in the forms in which people type or copy them.
func TestGlobalFlagForms(t *testing.T) {
	for _, k := range []string{"DRYSTONE_ENDPOINTS", "DRYSTONE_TOKEN", "DRYSTONE_TIMEOUT"} {
		t.Setenv(k, "")
	}
	const both = "http://a:1 http://b:2"
	for _, c := range []struct{ endpoints, want string }{
		{"a:1,b:2", both}, {"HTTP://a:1/ , b:2", both},
		{byteOrderMark + "a:1\r\n\r\nhttp://b:2/\r\n", both},
		{":1", "http://localhost:1"}, {"", "--endpoints is empty: give host:port, or omit the flag"},
		{"a:65536", `invalid --endpoints "a:65536": the port must be a number from 0 to 65535`},
		{"a", `invalid --endpoints "a": the address must be host:port, such as 127.0.0.1:12380`},
		{"a:1/v1", `invalid --endpoints "a:1/v1": remove /v1; the client appends the route itself`},
		{"a:1/b/v1/add/",
			`invalid --endpoints "a:1/b/v1/add/": remove /v1/add; the client appends the route itself`},
		{"a:1/b/,https://x/b%2Fc/d,https://x:2", "http://a:1/b https://x/b%2Fc/d https://x:2"},
		{"[::1]/b", "http://[::1]/b"},
		{"a:1/b?c", `invalid --endpoints "a:1/b?c": the URL must have the form http://host:port/path`},
		{"ftp://a:1",
			`invalid --endpoints "ftp://a:1": the address must be host:port or an http or https URL`},
	} {
		for _, fromFlag := range []bool{true, false} {
			g := &Globals{app: app}
			root := newRoot(g)
			status, _, _ := root.Find([]string{"status"})
			args := []string{"--timeout", "2 Seconds", "--token", " t\r\n"}
			if fromFlag {
				args = append(args, "--endpoints", c.endpoints)
			} else if t.Setenv("DRYSTONE_ENDPOINTS", c.endpoints); c.endpoints == "" {
				continue // an empty variable counts as not set
			}
			if err := status.ParseFlags(args); err != nil {
				t.Fatal(err)
			}
			err := g.check(status)
			got := strings.Join(g.endpoints, " ")
			if err != nil {
				got = err.Error()
			}
			if got != c.want || err == nil && (g.Token != "t" || g.Timeout != 2*time.Second) {
				t.Errorf("%q: %s, %q, %v, want %s", c.endpoints, got, g.Token, g.Timeout, c.want)
			}
		}
		t.Setenv("DRYSTONE_ENDPOINTS", "")
	}
}

// The error names the file that this user can't open, not its directory.
func TestPermissionErrorNamesFile(t *testing.T) {
	denied := fmt.Errorf("open the log: %w",
		&fs.PathError{Op: "open", Path: "d/spare", Err: syscall.EACCES})
	err := startError(&servePlan{dir: "d"}, denied)
	if got := err.Error(); got != "d/spare: permission denied" {
		t.Error(got)
	}
}
