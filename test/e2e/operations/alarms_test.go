package operations

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// addPendingJobs adds two jobs of one group that wait for a part, and returns their queue.
func addPendingJobs(t *testing.T, n *proc.Node, token, queue string) *client.Jobs[string] {
	t.Helper()
	c, err := client.New(client.Options{Endpoints: []string{n.URL()}, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	jobs := client.NewJobs[string](c, queue)
	for _, name := range []string{"order-1", "order-2"} {
		o := client.EnqueueOptions{Unique: name, Keep: time.Hour, Group: "acme", GroupConcurrency: 1}
		if _, err := jobs.EnqueueWhen(t.Context(), []string{"invoice"}, "receipt", o); err != nil {
			t.Fatal(err)
		}
	}
	return jobs
}

// An alarm counts as a delayed item, and as nothing else, even after it is cancelled. No alert
// reads the number of delayed items. The prefix "mails." lists the dead letters as a queue.
func TestAlarmsAreNoTrouble(t *testing.T) {
	t.Parallel()
	nonzero := regexp.MustCompile(`(?m)^drystone_(?:items|queue)_\S+ [1-9].*`)
	for prefix, want := range map[string]string{
		"": "drystone_items_delayed 1",
		"mails.": "drystone_items_delayed 1\n" +
			`drystone_queue_items{db="0",queue="mails.dead",state="delayed"} 1`,
	} {
		options := proc.Options{Nodes: 1, Flags: []string{"--queue-metrics", prefix}}
		n := proc.Start(t, options).WaitLeader()
		if _, err := addPendingJobs(t, n, "", "mails").Abandon(t.Context(), "order-1"); err != nil {
			t.Fatal(err)
		}
		poll.Eventually(t, want, func() bool {
			metrics := n.Get("/metrics")
			return strings.Contains(metrics, `drystone_queue_jobs_total{db="0",queue="mails`) &&
				strings.Join(nonzero.FindAllString(metrics, -1), "\n") == want
		})

		overview := n.Get("/v1/queue-overview?prefix=" + prefix)
		if !strings.Contains(overview, `"total":1,"troubles":{}`) {
			t.Errorf("the overview for the prefix %q is %s", prefix, overview)
		}
		line := e2e.WantExit(t, 0, "queues", "--json", "--prefix", prefix, "--endpoints", n.HTTP)
		var row struct{ Waiting, Dead, Failed int }
		err := json.Unmarshal([]byte(line), &row)
		if err != nil || row.Waiting+row.Dead+row.Failed > 0 {
			t.Errorf("the queues with the prefix %q are %s: %v", prefix, line, err)
		}
	}
}

func TestAlarmsOutlastDeletionWithLimitedToken(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	lines := auth.Grant{Name: "root", Role: operation.Admin}.Line("secret-root") +
		auth.Grant{Name: "queue", Role: operation.Writer, Prefix: "mails"}.Line("secret-queue") +
		auth.Grant{Name: "dead", Role: operation.Writer, Prefix: "mails.dead"}.Line("secret-dead")
	if err := os.WriteFile(tokens, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--tokens", tokens}}).Node(1)
	deleteDead := func(want string) {
		t.Helper()
		for _, token := range []string{"secret-queue", "secret-dead"} {
			run := func(args ...string) string {
				return e2e.WantExit(t, 0, append(args, "--endpoints", n.HTTP, "--token", token)...)
			}
			run("push", "mails.dead", "x")
			if got := run("stack", "delete", "mails.dead", "--json"); !strings.Contains(got, want) {
				t.Errorf("with %s: got %s, want %s", token, got, want)
			}
		}
	}
	deleteDead(`"deleted":true`)
	addPendingJobs(t, n, "secret-queue", "mails")
	deleteDead(`"deleted":false,"removed":1`)
}
