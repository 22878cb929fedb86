package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// breakable starts a cluster that makes faults. Nobody stands by himself within the election
// timeout.
func breakable(t *testing.T, election, diskTimeout time.Duration) *broken {
	t.Helper()
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	b := &broken{t: t, Cluster: newCluster(t, func(c *node.Config) {
		c.Faults, c.Election, c.DiskTimeout = true, election, diskTimeout
	})}
	b.StartAll()
	post(t, b.url(1)+"/v1/stacks/s/push", "a")
	return b
}

// broken is a cluster that accepts requests to inject faults.
type broken struct {
	*localcluster.Cluster[*Server]
	t *testing.T
}

func (b *broken) url(id uint64) string { return "http://" + b.Node(id).Address() }

// ask sends a request about faults to a node, which takes it, and returns the reply.
func (b *broken) ask(id uint64, method, path, body string) string {
	b.t.Helper()
	status, text := b.try(id, method, path, body)
	if status != http.StatusOK {
		b.t.Fatalf("%s %s: %d %s", method, body, status, text)
	}
	return text
}

func (b *broken) try(id uint64, method, path, body string) (status int, text string) {
	b.t.Helper()
	r, err := http.NewRequest(method, b.url(id)+"/v1/faults"+path, strings.NewReader(body))
	if err != nil {
		b.t.Fatal(err)
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		b.t.Fatal(err)
	}
	defer reply.Body.Close()
	all, err := io.ReadAll(reply.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return reply.StatusCode, string(all)
}

// leader returns the node that leads, and the others.
func (b *broken) leader() (leader uint64, others [2]uint64) {
	b.t.Helper()
	b.Await(1, "a leader is known", func(s api.Status) bool {
		leader = s.LeaderID
		return leader > 0
	})
	return leader, [2]uint64{leader%3 + 1, (leader+1)%3 + 1}
}

// A leader that is cut off commits nothing, and another is elected. Once it is healed, it gives up
// what it had written.
func TestCutOffLeader(t *testing.T) {
	slow.Long(t)
	t.Parallel() // it mostly waits
	b := breakable(t, 2*time.Second, patience)
	old, others := b.leader()
	b.ask(others[0], "POST", "", fmt.Sprintf(`{"cut":[%d]}`, old))
	r, err := http.NewRequest("POST", b.url(old)+"/v1/stacks/s/push", strings.NewReader("lost"))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Drystone-Timeout", "1s") // long enough to reach the log
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	reply.Body.Close()
	if reply.StatusCode == http.StatusOK {
		t.Error("a leader without followers has committed a write")
	}
	b.Await(others[0], "another leads", func(s api.Status) bool {
		return s.LeaderID > 0 && s.LeaderID != old
	})
	post(t, b.url(others[0])+"/v1/stacks/s/push", "b")
	b.Await(old, "the old leader has given up", func(s api.Status) bool { return s.LeaderID == 0 })
	b.ask(old, "DELETE", "", "")
	b.Await(old, "it follows", func(s api.Status) bool {
		return s.LeaderID > 0 && s.LeaderID != old && s.Health == api.HealthOK
	})
	hear(t, b.Node(old), "?local=true&past_ms=600000", map[string]func(happening) bool{
		"the cut lost messages": func(h happening) bool { return h.Kind == "lost" && h.From == int(old) },
		"entries were removed":  func(h happening) bool { return h.Rule == "AE.3" },
	})
}

// A leader whose disk hangs gives up, and follows again once it works.
func TestStalledDisk(t *testing.T) {
	slow.Long(t)
	t.Parallel() // it mostly waits
	b := breakable(t, time.Second, time.Second)
	old, others := b.leader()
	made := b.ask(others[0], "POST", "", fmt.Sprintf(`{"disk":%d,"stall_ms":600000}`, old))
	post(t, b.url(others[0])+"/v1/stacks/s/push", "b")
	b.Await(others[0], "another leads", func(s api.Status) bool {
		return s.LeaderID > 0 && s.LeaderID != old
	})
	var list struct{ Faults []api.Fault }
	if err := json.Unmarshal([]byte(made), &list); err != nil {
		t.Fatal(err)
	}
	b.ask(others[1], "DELETE", "/"+list.Faults[0].ID, "")
	b.Await(old, "the disk works", func(s api.Status) bool { return s.Health == api.HealthOK })
}

// One message is lost, and nothing else. The write arrives all the same.
func TestDroppedMessage(t *testing.T) {
	b := breakable(t, 5*time.Second, patience)
	leader, others := b.leader()
	b.ask(others[0], "POST", "",
		fmt.Sprintf(`{"id":"one","link":[%d,%d],"drop":1,"type":"AppendEntries"}`, leader, others[1]))
	post(t, b.url(leader)+"/v1/stacks/s/push", "b")
	lost := 0
	hear(t, b.Node(others[0]), "?past_ms=600000", map[string]func(happening) bool{
		"a message was lost": func(h happening) bool {
			if h.Kind == "lost" {
				lost++
			}
			return lost == 1 && h.Type == "AppendEntries" && h.To == int(others[1])
		},
		"the fault is over": func(h happening) bool {
			return h.Kind == "fault" && h.ID == "one" && h.Healed
		},
	})
	var applied uint64
	b.Await(leader, "it is applied", func(s api.Status) bool {
		applied = s.Applied
		return s.Applied == s.LastIndex
	})
	b.Await(others[1], "it has arrived", func(s api.Status) bool { return s.Applied >= applied })
	if left := b.ask(leader, "GET", "", ""); lost != 1 || !strings.HasPrefix(left, `{"faults":[]`) {
		t.Errorf("%d messages were lost, and there is %s", lost, left)
	}
}

// Nobody would stand for two minutes: an election takes place because timers run out on request.
func TestFiredElection(t *testing.T) {
	b := breakable(t, 2*time.Minute, patience)
	old, others := b.leader()
	b.ask(old, "POST", "", fmt.Sprintf(`{"cut":[%d]}`, old))
	fire := func(id uint64) { // a node that has just won refuses
		b.try(others[0], "POST", "", fmt.Sprintf(`{"clock":%d,"fire":"election"}`, id))
	}
	retries, retryAt := 0, time.Now().Add(2*time.Second)
	b.Await(others[0], "another leads", func(first api.Status) bool {
		second, _ := b.Node(others[1]).Node().Status(t.Context(), 0)
		for _, s := range []api.Status{first, second} {
			if s.LeaderID == old { // a heartbeat that was in flight may have reset its timer
				fire(s.NodeID)
			}
		}
		// An election fails if the vote is split, or the candidate has the shorter log. The nodes then
		// stand in turn, with time to finish: firing a candidate's timer cancels its election.
		if first.LeaderID == 0 && time.Now().After(retryAt) {
			fire(others[retries%2])
			retries++
			retryAt = time.Now().Add(2 * time.Second)
		}
		return first.LeaderID > 0 && first.LeaderID != old
	})
}
