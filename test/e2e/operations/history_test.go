package operations

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

type historySample struct {
	At           time.Time
	Waiting      uint64
	Done, Failed *uint64
}

// awaitHistory returns the samples of a stack once the newest one is later than a time.
func awaitHistory(
	t *testing.T, n *proc.Node, token, stack string, after time.Time,
) []historySample {
	t.Helper()
	var reply struct{ Samples []historySample }
	poll.Eventually(t, "a new sample of "+stack, func() bool {
		status, body := e2e.CallOnce(nil, token, "GET", n.URL()+"/v1/stacks/"+stack+"/history", "")
		reply.Samples = nil
		if status != http.StatusOK || json.Unmarshal([]byte(body), &reply) != nil {
			return false
		}
		return len(reply.Samples) > 0 && reply.Samples[len(reply.Samples)-1].At.After(after)
	}, poll.Every(250*time.Millisecond), poll.Within(3*time.Minute))
	return reply.Samples
}

// One follower is paused until it needs a snapshot, and another one restarts. Both miss at least
// one round. Neither has a sample of that time, or of its outdated state.
func TestHistoryHasGapsAfterRestartAndSnapshot(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 5, Flags: e2e.ShortLogFlags})
	leader, paused, restarted := c.WaitLeader(), c.Followers()[0], c.Followers()[1]
	pushURL := leader.URL() + "/v1/stacks/mails/push"
	e2e.MustCall(t, "POST", pushURL, "job-1", `{"values":["a"]}`)
	pushedAt := time.Now()
	awaitHistory(t, restarted, "", "mails", pushedAt)
	awaitHistory(t, paused, "", "mails", pushedAt)

	paused.Pause()
	restarted.Kill()
	leftAt := time.Now()
	lastIndex := e2e.NodeStatus(t, leader).LastIndex
	jobs := uint64(1)
	for e2e.NodeStatus(t, leader).FirstIndex < lastIndex+2000 {
		for range 100 {
			jobs++
			e2e.MustCall(t, "POST", pushURL, fmt.Sprint("job-", jobs), `{"values":["a"]}`)
		}
	}
	awaitHistory(t, leader, "", "mails", leftAt.Add(20*time.Second))
	returnedAt := time.Now()
	paused.Resume()
	restarted.Start()
	paused.WaitStatus("a snapshot", func(s api.Status) bool { return s.SnapshotIndex > lastIndex })

	for _, n := range []*proc.Node{paused, restarted} {
		samples := awaitHistory(t, n, "", "mails", returnedAt)
		t.Logf("node %d has %d samples, from %d to %d jobs", n.ID, len(samples), samples[0].Waiting, jobs)
		if keptHistory := samples[0].At.Before(leftAt); keptHistory != (n == paused) {
			t.Errorf("the history of node %d begins at %v, and it left at %v", n.ID, samples[0].At, leftAt)
		}
		for _, s := range samples {
			isBefore := s.At.Before(leftAt) && s.Waiting == 1
			isAfter := s.At.After(returnedAt) && s.Waiting == jobs
			if !isBefore && !isAfter {
				t.Errorf("node %d has a sample of %d jobs at %v; it was away from %v to %v", n.ID,
					s.Waiting, s.At, leftAt, returnedAt)
			}
		}
	}
	poll.Eventually(t, "the paused node has installed a snapshot", func() bool {
		return e2e.CountRestores(paused) > 0
	})
}

func TestHistoryStaysWithinATokensPrefix(t *testing.T) {
	t.Parallel()
	f := newTokenFile(t, "root --role admin", "shop --role read --prefix shop.")
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--tokens", f.path}}).Node(1)
	for _, stack := range []string{"shop.mails", "payroll"} {
		f.request("root", "POST", n.URL()+"/v1/stacks/"+stack+"/push", "a").Body.Close()
	}
	awaitHistory(t, n, f.tokens["root"], "payroll", time.Time{})
	own := awaitHistory(t, n, f.tokens["shop"], "shop.mails", time.Time{})[0]
	if own.Waiting != 1 || own.Done == nil || own.Failed == nil {
		t.Errorf("the first sample is %+v, want one job and the totals", own)
	}
	for path, want := range map[string]string{
		"payroll/history":                   `"code":"forbidden"`,
		"-/history?name=payroll":            `"code":"forbidden"`,
		"shop.mails/history?name=payroll":   `"code":"bad_parameter"`,
		"-/history?name=shop.mails":         `"waiting":1`,
		"shop.mails/history?db=1":           `{"samples":[]}`,
		"shop.%2F..%2Fpayroll/history?db=0": `{"samples":[]}`,
	} {
		_, body := e2e.CallOnce(nil, f.tokens["shop"], "GET", n.URL()+"/v1/stacks/"+path, "")
		if !strings.Contains(body, want) {
			t.Errorf("%s returns %s, want %s", path, body, want)
		}
	}
}
