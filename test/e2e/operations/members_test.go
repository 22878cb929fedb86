package operations

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// members has the fields of GET /v1/members that the tests use.
type members struct {
	Members []api.MemberStatus `json:"members"`
	Leader  uint64             `json:"leader_id"`
	Joint   bool               `json:"joint"`
	Invited []uint64           `json:"invited"`
	Removed []uint64           `json:"removed"`
}

func membersOf(url string) (m members, ok bool) {
	code, body, _ := e2e.Get(url + "/v1/members")
	return m, code == http.StatusOK && json.Unmarshal([]byte(body), &m) == nil
}

func (m members) voters() (ids []uint64) {
	for _, x := range m.Members {
		if x.Voter {
			ids = append(ids, x.ID)
		}
	}
	return ids
}

// waitVoters waits until a node reports exactly these voters and no other members.
func waitVoters(t *testing.T, url string, want ...uint64) {
	t.Helper()
	poll.Succeeds(t, fmt.Sprint("the voters ", want), func() error {
		m, ok := membersOf(url)
		if ok && !m.Joint && slices.Equal(m.voters(), want) && len(m.Members) == len(want) {
			return nil
		}
		return fmt.Errorf("the members are %+v", m)
	}, poll.Every(5*time.Millisecond))
}

func mustAdmin(t *testing.T, method, url, body string) {
	t.Helper()
	if code, text := e2e.SendAdmin(method, url, body); code != http.StatusOK {
		t.Fatalf("%s %s: %d %s", method, url, code, text)
	}
}

// refusedWith requests a change that must be refused, with an explanation and without an effect.
func refusedWith(t *testing.T, want, method, url, body string) {
	t.Helper()
	code, text := e2e.SendAdmin(method, url, body)
	if code < 400 || !strings.Contains(text, `"code":"`+want+`"`) ||
		!strings.Contains(text, `"outcome":"not_applied"`) {
		t.Errorf("%s %s %s: %d %s, want %s", method, url, body, code, text, want)
	}
}

func wasRemoved(s api.Status) bool {
	return s.Health == api.HealthQuarantined && strings.Contains(s.Reason, "removed")
}

// eventuallyAdmin repeats a change that an election may prevent for a while.
func eventuallyAdmin(t *testing.T, method, url string) {
	t.Helper()
	code, text, _ := e2e.Retry(t, func() (int, string, http.Header) {
		code, text := e2e.SendAdmin(method, url, "")
		return code, text, nil
	})
	if code != http.StatusOK {
		t.Fatalf("%s %s: %d %s", method, url, code, text)
	}
}

// TestWhoMayNotJoin: nodes that would harm the cluster are refused with an explanation, and the
// cluster goes on.
func TestWhoMayNotJoin(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	url := c.URLs()[0]
	serves := func(when string) {
		t.Helper()
		if code, body, _ := e2e.Post(c.URLs()[1]+"/v1/stacks/s/push", "", "x"); code != 200 {
			t.Errorf("%s: push: %d %s", when, code, body)
		}
	}
	refusedWith(t, "member_unreachable", "POST", url+"/v1/members", `{"id":9,"peer":"127.0.0.1:1"}`)
	refusedWith(t, "member_exists", "POST", url+"/v1/members", `{"id":2,"peer":"127.0.0.1:1"}`)
	refusedWith(t, "no_such_member", "DELETE", url+"/v1/members/9", "")
	refusedWith(t, "not_a_voter", "POST", url+"/v1/leader/transfer", `{"to":9}`)

	// A node whose address can't be reached.
	lost := c.Add("--join", "--cluster", c.Node(1).Peer, "--advertise-peer", "127.0.0.1:1")
	lost.Start()
	lost.WaitStatus("to be refused", func(s api.Status) bool {
		return strings.Contains(s.Reason, "cannot connect to node 4")
	})
	serves("an unreachable joiner")
	lost.Kill()

	// A member of another cluster.
	other := proc.Start(t, proc.Options{Nodes: 1})
	stranger := other.Node(1)
	stranger.Kill()
	stranger.Start("--join", "--cluster", fmt.Sprintf("1=%s,2=%s", stranger.Peer, c.Node(2).Peer))
	stranger.WaitStatus("to be quarantined", func(s api.Status) bool {
		return s.Health == api.HealthQuarantined && strings.Contains(s.Reason, "a separate cluster")
	})
	if log := c.Node(2).Log() + stranger.Log(); strings.Contains(log, "joined the cluster") {
		t.Error("a member of another cluster was let in")
	}

	// A number that was used before.
	mustAdmin(t, "DELETE", url+"/v1/members/3", "")
	c.Node(3).WaitStatus("to know that it was removed", wasRemoved)
	c.Node(3).Kill()
	c.Node(3).Wipe()
	c.Node(3).Start("--join")
	c.Node(3).WaitStatus("to be refused", func(s api.Status) bool {
		return strings.Contains(s.Reason, "never reused")
	})
	refusedWith(t, "number_used", "POST", url+"/v1/members", `{"id":3}`)
	refusedWith(t, "number_used", "POST", url+"/v1/members/3/replace", "")
	serves("a number used before")

	m, ok := membersOf(url)
	if !ok || !slices.Equal(m.voters(), []uint64{1, 2}) || !slices.Equal(m.Removed, []uint64{3}) {
		t.Errorf("the members are %+v", m)
	}
}

// TestReplacedUnderItsOldLine: a node has lost its directory, and is started with its old command
// line. It is refused until somebody confirms that the old directory is gone for good. Then it
// joins by itself.
func TestReplacedUnderItsOldLine(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	l := &e2e.Load{Stack: "s", URLs: c.URLs()[:1], PushesPerClient: 1 << 30, Clients: 2}
	l.Start(t)
	lost := c.Node(3)
	lost.Kill()
	lost.Wipe()
	lost.Start()
	lost.WaitStatus("to be refused", func(s api.Status) bool {
		return strings.Contains(s.Reason, "drystone member replace 3")
	})
	eventuallyAdmin(t, "POST", c.URLs()[1]+"/v1/members/3/replace")
	lost.WaitReady()
	waitVoters(t, lost.URL(), 1, 2, 3)
	// It is a voter again: with a third node down, it and the other one are a majority.
	c.Node(2).Kill()
	if code, body, _ := e2e.Retry(t, func() (int, string, http.Header) {
		return e2e.Post(lost.URL()+"/v1/stacks/s/push", "last", "last")
	}); code != http.StatusOK {
		t.Errorf("push: %d %s", code, body)
	}
	c.Node(2).Start()
	c.WaitReady()
	l.Stopping.Store(true)
	l.Running.Wait()
	e2e.WaitEqual(t, c.URLs())
}
