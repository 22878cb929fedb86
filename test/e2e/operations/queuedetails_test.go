package operations

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// waitForQueueAge waits until a node's metrics give the queue "mails" more than an age in seconds.
func waitForQueueAge(t *testing.T, n *proc.Node, above float64) (age float64) {
	t.Helper()
	poll.Eventually(t, fmt.Sprint("an age above ", above), func() bool {
		_, rest, _ := strings.Cut(n.Get("/metrics"), `queue_oldest_seconds{db="0",queue="mails"}`)
		_, err := fmt.Sscan(rest, &age)
		return err == nil && age > above
	})
	return age
}

func TestQueueMetricsAgeWithoutWritesOrLeader(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Flags: []string{"--queue-metrics", ""}})
	follower := c.Followers()[0]
	e2e.WantExit(t, 0, "push", "mails", "x", "--endpoints", follower.HTTP)
	age := waitForQueueAge(t, follower, 0.6)
	for _, n := range c.Nodes {
		if n != follower {
			n.Kill()
		}
	}
	waitForQueueAge(t, follower, waitForQueueAge(t, follower, age)+0.3)
}

func TestQueueMetricsReportPause(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--queue-metrics", ""}}).WaitLeader()
	e2e.WantExit(t, 0, "push", "mails", "x", "--endpoints", n.HTTP)
	for _, step := range []struct{ command, value string }{{"pause", "1"}, {"resume", "0"}} {
		e2e.WantExit(t, 0, step.command, "mails", "--endpoints", n.HTTP)
		want := `drystone_queue_paused{db="0",queue="mails"} ` + step.value + "\n"
		poll.Eventually(t, want, func() bool { return strings.Contains(n.Get("/metrics"), want) })
	}
}

func TestQueueDetailsInBackupsAndExports(t *testing.T) {
	t.Parallel()
	options := proc.Options{Nodes: 1, Flags: []string{"--queue-metrics", "mail"}}
	n, file, calls := proc.Start(t, options).WaitLeader(), filepath.Join(t.TempDir(), "file"), 0
	run := func(args ...string) string {
		return e2e.WantExit(t, 0, append(args, "--endpoints", n.HTTP)...)
	}
	post := func(operation, body string) string {
		calls++
		reply, _ := e2e.MustCall(t, "POST", n.URL()+"/v1/stacks/mails/"+operation, fmt.Sprint(calls),
			body)
		return reply
	}
	run("push", "mails", "a", "b", "c", "d", "e")
	for i, how := range []string{`,"dead":true`, `,"dead":true`, `,"delay_ms":3600000`, ""} {
		lease := regexp.MustCompile(`"lease":[^,}]+`).FindString(post("reserve", `{"lease_ms":600000}`))
		post("nack", fmt.Sprintf(`{%s,"error":"cause %d\n\u001b"%s}`, lease, i, how))
	}
	post("pause", "{}")
	age := waitForQueueAge(t, n, 1)
	run("kv", "put", "clock", "advances") // a backup has the time of its last entry
	const deadPath = "/v1/stacks/mails/dead"
	dead, detailed, plain := n.Get(deadPath), run("export"), run("export", "--details=false")
	plain, _, warns := strings.Cut(plain, "warning: the export omits")
	if !warns {
		t.Error("an export without details does not warn")
	}
	if strings.Count(detailed, `"error":"cause`) != 4 || strings.Count(detailed, "failed_at") != 2 ||
		!strings.Contains(detailed, `"paused":true`) ||
		regexp.MustCompile("fail|error|paused").MatchString(plain) {
		t.Fatalf("with details:\n%swithout:\n%s", detailed, plain)
	}
	wantSame := func(want, got string) {
		t.Helper()
		if diff := cmp.Diff(comparableExport(want), comparableExport(got)); diff != "" {
			t.Error(diff)
		}
	}

	run("backup", file)
	wantSame(detailed, e2e.WantExit(t, 0, "export", file, "--details"))
	n = proc.New(t, options).Node(1)
	e2e.WantExit(t, 0, "restore", file, "--dir", n.Dir)
	n.Start()
	n.WaitReady()
	if restored := waitForQueueAge(t, n, 0); restored < age-0.01 {
		t.Errorf("an age of %v s is restored as %v s", age, restored)
	}
	wantSame(dead, n.Get(deadPath))
	wantSame(detailed, run("export", "--details"))

	for _, export := range []string{plain, detailed} {
		if err := os.WriteFile(file, []byte(export), 0o600); err != nil {
			t.Fatal(err)
		}
		run("import", file, "--replace")
		wantSame(export, run("export", "--details"))
		imported, ids := n.Get(deadPath), regexp.MustCompile(`"job":\d+`)
		if export == detailed {
			wantSame(ids.ReplaceAllString(dead, ""), ids.ReplaceAllString(imported, ""))
		}
		moved := 0
		for _, id := range ids.FindAllString(imported, -1) {
			var reply struct{ Moved int }
			_ = json.Unmarshal([]byte(post("requeue", "{"+id+"}")), &reply)
			moved += reply.Moved
		}
		if moved != 2 {
			t.Errorf("requeued %d of %s", moved, imported)
		}
	}
}
