package operations

import (
	"bufio"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// Every kind of write has the name of its token in inspect --writes --who, and so has the event of
// a request. A token with the role backup takes a backup.
func TestWho(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	f := newTokenFile(t, "root --role admin", "web --role write", "app --role write",
		"- --role write", "nightly --role backup")
	flags := []string{"--backup-to", folder}
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true, Flags: flags}).Node(1)
	e2e.MustCall(t, "PUT", n.URL()+"/v1/stacks/open", "open", "")
	want := []string{"- createStack open"}
	e2e.RestartAs(n, proc.Binary(t), "--tokens", f.path)
	events := bufio.NewScanner(f.request("root", "GET", n.URL()+"/v1/events", "").Body)
	events.Scan()
	awaitEvent := func(who string) {
		for !strings.Contains(events.Text(), `"who":"`+who+`"`) {
			if !events.Scan() {
				t.Fatalf("no event names %s: %v", who, events.Err())
			}
		}
	}

	write := func(line, request string, headers ...string) {
		parts, name := append(strings.Fields(request), ""), strings.Trim(strings.Fields(line)[0], `"`)
		if strings.HasPrefix(parts[2], "{") {
			headers = append(headers, "Content-Type", "application/json")
		}
		f.text(name, parts[0], n.URL()+parts[1], parts[2], headers...)
		want = append(want, line)
	}
	write("web push jobs", "POST /v1/stacks/jobs/push 1")
	awaitEvent("web")
	write("web pop jobs", `POST /v1/stacks/jobs/pop {"wait_ms":60000}`)
	write("web putKey keyed", "PUT /v1/kv/keyed 1", "Idempotency-Key", "k")
	session := numberIn(t, f.text("web", "POST", n.URL()+"/v1/sessions", ""), "session")
	write("web putKey numbered", "PUT /v1/kv/numbered 1",
		"Drystone-Session", fmt.Sprint(session), "Drystone-Seq", "1")
	write("web txn count", `POST /v1/txn {"then":[{"do":"incr","key":"count"}]}`)
	write("web push jobs", "POST /sPush jobs,1")
	write("root changeSettings -", `PUT /v1/settings {"max_sessions":77}`)
	write(`"-" deleteStack open`, "DELETE /v1/stacks/open")

	conn := e2e.DialRESP(t, n)
	defer conn.Close()
	pipeline := func(text string, lines ...string) {
		var commands [][]string
		for command := range strings.SplitSeq(text, "; ") {
			commands = append(commands, strings.Fields(command))
		}
		conn.Send(commands...)
		for _, command := range commands {
			if reply, err := conn.Receive(); err != nil || reply.ErrorCode() != "" {
				t.Fatalf("%s: %v, %v", command, reply, err)
			}
		}
		want = append(want, lines...)
	}
	pipeline("AUTH "+f.tokens["app"]+"; SET a 1; SET b 1; AUTH "+f.tokens["root"]+"; DEL a",
		"app putKey a", "app putKey b", "root deleteKey a")
	pipeline("AUTH "+f.tokens["app"]+"; ONCE k INCR once", "app incrKey once")
	pipeline("MULTI; INCR x; HSET y f 1; EXEC", "app exec x y")
	pipeline("EVAL redis.call('del',KEYS[1]) 1 b", "app eval b")
	pipeline("BLPOP jobs 60", "app pop jobs")
	pipeline("SELECT 3; SET last 1", "app putKey@3 last")

	file := filepath.Join(t.TempDir(), "file")
	e2e.WantExit(t, 1, "backup", file, "--endpoints", n.HTTP, "--token", f.tokens["web"])
	e2e.WantExit(t, 0, "backup", file, "--endpoints", n.HTTP, "--token", f.tokens["nightly"])
	e2e.WantExit(t, 2, "token", "add", "x", "--role", "backup", "--prefix", "p", "--tokens", f.path)

	subfolder, _ := e2e.AwaitWrite(t, folder, 1, "putKey@3 last")
	n.Stop()
	for _, source := range []string{subfolder, n.Dir} {
		var got []string
		for line := range strings.Lines(e2e.WantExit(t, 0, "inspect", source, "--writes", "--who")) {
			got = append(got, strings.SplitN(strings.TrimSpace(line), " ", 3)[2])
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s lists\n%q, not\n%q", source, got, want)
		}
	}
	out := e2e.WantExit(t, 0, "inspect", subfolder, "--who", "--json")
	if !strings.Contains(out, `"who":"","operation":"createStack"`) ||
		!strings.Contains(out, `"who":"-","operation":"deleteStack"`) {
		t.Errorf("in JSON:\n%s", out)
	}
}
