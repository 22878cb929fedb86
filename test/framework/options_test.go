package framework

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

func TestOptionsAreValidated(t *testing.T) {
	app := newJobs().app
	for want, o := range map[string]drystone.Options{
		"node 4 has no address in Options.Cluster":    {ID: 4, Cluster: []string{"a:1", "b:1"}},
		`address 2 of Options.Cluster is ""`:          {Cluster: []string{"a:1", ""}},
		`address 1 of Options.Cluster is "127.0.0.1"`: {Cluster: []string{"127.0.0.1"}},
		"duplicate address a:1 in Options.Cluster":    {Cluster: []string{"a:1", "a:1"}},
		"--dir is not allowed here":                   {Flags: []string{"--dir=x"}},
		"Options.Flags: --tokens is empty":            {Flags: []string{"--tokens", ""}},
		"Options.Flags: --certs is empty":             {Flags: []string{"--certs="}},
		"unknown flag: --heart":                       {Flags: []string{"--heart=5ms"}},
		`"5ms" is not a flag`:                         {Flags: []string{"5ms"}},
		"--heartbeat 1ms is too short":                {Flags: []string{"--heartbeat", "1ms"}},
		"Options.HTTP 0.0.0.0:0 can be reached":       {HTTP: "0.0.0.0:0"},
		"anyone who can reach that address": {
			HTTP: "0.0.0.0:0", Flags: []string{"--insecure-bind", "--enable-faults"},
		},
	} {
		o.Dir = t.TempDir()
		n, err := app.Start(o)
		if err == nil {
			n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v\n  instead of %s", o, err, want)
		}
	}
	n, err := app.Start(drystone.Options{Dir: t.TempDir(), HTTP: "127.0.0.1:0",
		Flags: []string{"--snapshot-entries=2", "--election", "100ms", "--enable-faults",
			"--insecure-bind"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	faults := httptest.NewRecorder()
	n.ServeHTTP(faults, httptest.NewRequest(http.MethodGet, "http://localhost/v1/faults", nil))
	if faults.Code != http.StatusOK {
		t.Errorf("with --enable-faults, /v1/faults says %s", faults.Body)
	}
	for range 5 {
		if err := n.Write(t.Context(), "add", "job", nil); err != nil {
			t.Error(err)
		}
	}
}

// With an unset variable, a member would restart without its tokens.
func TestEmptyFlagStopsAMember(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		j := newJoiners(t)
		var o drystone.Options
		j.found(&o).Close()
		o.Flags = []string{"--tokens", ""}
		n, err := j.app.Start(connect(j.network, o))
		if err == nil {
			n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), "--tokens is empty") {
			t.Errorf("Start returns %v", err)
		}
	})
}
