package cli

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/devlayout"
)

// The retry command is the original command line plus its idempotency key. Building it must tell
// flags from values as the parser does.
func TestRetryCommand(t *testing.T) {
	const token = ", with your token in --token or DRYSTONE_TOKEN"
	for want, args := range map[string][]string{
		`drystone --key K push s 'it'\''s'`:          {"push", "s", "it's"},
		"drystone push s '' --key K":                 {"push", "s", "", "--key", "K"},
		"drystone --key=K push s 'a b'":              {"--key=K", "push", "s", "a b"},
		"drystone --key K push s v" + token:          {"--token", "secret", "push", "s", "v"},
		"drystone --key K pop s --count 3" + token:   {"--token=secret", "pop", "s", "--count", "3"},
		"drystone --key K push s -- --key":           {"push", "s", "--", "--key"},
		"drystone --key K push s -- --key=x --token": {"push", "s", "--", "--key=x", "--token"},
		"drystone --key K --endpoints --key pop s":   {"--endpoints", "--key", "pop", "s"},
		"drystone --json --key K push s v":           {"--json", "--key", "K", "push", "s", "v"},
	} {
		root := newRoot(&Globals{App: app})
		leaf, _, err := root.Find(args)
		if err != nil {
			t.Fatal(err)
		}
		leaf.InheritedFlags() // parsing does this, too
		l := commandLineOf(leaf, append([]string{"drystone"}, args...))
		command, with := l.retryCommand("K", false, app.Env("token"))
		if command+with != want {
			t.Errorf("%q is resolved by %s%s, want %s", args, command, with, want)
		}
	}
	l := commandLine{args: []string{"./bin/a b", "push", "s", "-"}}
	if command, with := l.retryCommand("K", true, ""); command != "'./bin/a b' --key K push s -" ||
		with != ", with the same standard input" {
		t.Error(command, with)
	}
}

func TestFenceCommand(t *testing.T) {
	defer func(name string) { os.Args[0] = name }(os.Args[0])
	os.Args[0] = "drystone"
	g := &Globals{App: app}
	for id, want := range map[string]string{
		"K": "drystone request --fence K", "-x": "drystone request --fence -- -x",
		"it's": `drystone request --fence 'it'\''s'`,
	} {
		if got := g.fenceCommand(id); got != want {
			t.Errorf("%s is resolved by %s, want %s", id, got, want)
		}
	}
	g.Endpoints = []string{"http://a:1", "http://b:2"}
	if got := g.fenceCommand("K"); got !=
		"drystone --endpoints http://a:1,http://b:2 request --fence K" {
		t.Error(got)
	}
}

// The command that asks for the outcome of a request has the exit status that the write would have
// had.
func TestOutcomeExitStatus(t *testing.T) {
	for outcome, want := range map[string]int{
		client.OutcomeApplied: ExitOK, client.OutcomeFenced: ExitFailed,
		client.OutcomePending: ExitUnknown, client.OutcomeForgotten: ExitUnknown,
		client.OutcomeAbsent: ExitNothing,
	} {
		for _, inJSON := range []bool{false, true} {
			err := (&Globals{App: app, JSON: inJSON}).outcomeError("K", outcome, 10*time.Minute)
			var f *Failure
			switch {
			case want == ExitOK && err == nil:
			case !errors.As(err, &f) || f.Status != want || (f.Text == "") != inJSON:
				t.Errorf("%s: %+v", outcome, f)
			}
		}
	}
}

// If the cluster has no such key, the message claims only what is certain.
func TestFenceOfAnOldKey(t *testing.T) {
	for id, want := range map[string]string{
		"order-17": "request order-17 was not applied within the last 10 minutes, and never will be",
		`"1.2.3"`:  `request "1.2.3" was not applied within the last 10 minutes, and never will be`,
		"1.2.3":    "request 1.2.3 was not applied, and never will be",
		"1/2":      "request 1/2 was not applied, and never will be",
	} {
		err := (&Globals{App: app}).outcomeError(id, client.OutcomeFenced, 10*time.Minute)
		if err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// The error for an unknown outcome has the request ID and both ways to resolve it, also in JSON.
func TestUnknownOutcomeMessage(t *testing.T) {
	unknown := func() error {
		return &client.Error{
			Code: client.CodeNoAnswer, Outcome: client.OutcomeUnknown, Detail: "No answer came.",
			RequestID: "K", RetrySafe: true, RepeatWithin: 599 * time.Second,
		}
	}
	g := &Globals{App: app, key: "K", keyed: true}
	g.cmdline.args = []string{"drystone", "push"}
	var f *Failure
	if !errors.As(g.CallFailure(unknown()), &f) || f.Status != ExitUnknown ||
		!strings.Contains(f.Text, "outcome of request K is unknown") ||
		!strings.Contains(f.Next, "within 9 minutes") ||
		!strings.Contains(f.Next, "--key K ") || !strings.Contains(f.Next, "request --fence K") {
		t.Errorf("%+v", f)
	}
	g.JSON = true
	var body struct{ Next, Outcome, RequestID string }
	errors.As(g.CallFailure(unknown()), &f)
	if json.Unmarshal([]byte(f.JSON), &body) != nil ||
		body.Outcome != "unknown" || !strings.Contains(body.Next, "request --fence K") ||
		!strings.Contains(f.JSON, `"request_id":"K"`) {
		t.Errorf("%s", f.JSON)
	}
	// Once the cluster may have forgotten the key, no command is printed that would execute it again.
	g = &Globals{App: app, key: "K", keyed: true}
	late := &client.Error{
		Outcome: client.OutcomeUnknown, Detail: "No answer came.", RequestID: "K", Next: "Look first.",
	}
	errors.As(g.CallFailure(late), &f)
	if f.Status != ExitUnknown || f.Next != late.Next {
		t.Errorf("%+v", f)
	}
	g = &Globals{App: app, queriedID: "K"}
	errors.As(g.CallFailure(unknown()), &f)
	if f.Status != ExitUnknown ||
		strings.Contains(f.Next, "--key") || !strings.Contains(f.Next, "request --fence K") {
		t.Errorf("%+v", f)
	}
}

// A user who gives no endpoints and has no dev cluster here may be in the wrong directory.
func TestNoClusterHere(t *testing.T) {
	t.Chdir(t.TempDir())
	refused := func(g *Globals, code string) string {
		return g.CallFailure(&client.Error{
			Code: code, Detail: "Nothing listens there.", Outcome: client.OutcomeNotApplied,
		}).Error()
	}
	here := "no dev cluster is running in this directory; Nothing listens there"
	for _, code := range []string{client.CodeUnreachable, "not_found"} {
		if got := refused(&Globals{App: app}, code); got != here {
			t.Errorf("%s: %s", code, got)
		}
	}
	for _, g := range []*Globals{{App: app, Endpoints: []string{"http://a:1"}}, {App: app}} {
		code := client.CodeUnreachable
		if g.Endpoints == nil {
			code = client.CodeNoAnswer
		}
		if got := refused(g, code); got != "Nothing listens there" {
			t.Errorf("%q, %s: %s", g.Endpoints, code, got)
		}
	}
	if err := os.Mkdir(app.DevDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := (&devlayout.Layout{}).Write(app.DevDir()); err != nil {
		t.Fatal(err)
	}
	got := refused(&Globals{App: app}, client.CodeUnreachable)
	if !strings.Contains(got, "is down; ") {
		t.Error(got)
	}
}

// A cancelled blocking pop fences its idempotency key, so the advice must ask for a new one. Only
// the text of the client's error reveals the fence, so this test uses a real client.
func TestCancelledWaitNeedsNewKey(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // lets the server notice a disconnect
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Drystone-Index", "1")
		switch {
		case strings.HasSuffix(r.URL.Path, "/pop"):
			cancel()
			<-r.Context().Done()
		case strings.HasSuffix(r.URL.Path, "/fence"):
			_, _ = io.WriteString(w, `{"outcome":"fenced"}`)
		default:
			_, _ = io.WriteString(w, `{"cluster_id":"c","node_id":1,"health":"ok"}`)
		}
	}))
	defer node.Close()
	cl, err := client.New(client.Options{Endpoints: []string{node.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	g := &Globals{App: app, key: "K"}
	_, err = cl.Pop(ctx, "jobs", client.PopOptions{WriteOptions: g.Write(), Wait: time.Minute})
	var f *Failure
	if !errors.As(g.CallFailure(err), &f) || f.Status != ExitFailed ||
		!strings.Contains(f.Next, "use a new --key") {
		t.Errorf("%v: %+v", err, f)
	}
}
