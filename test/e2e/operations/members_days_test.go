package operations

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// newMoves starts three members with load. Their logs are so short that a new node needs a
// snapshot.
func newMoves(t *testing.T, nodes int, flags ...string) *moves {
	t.Helper()
	c := proc.Start(t, proc.Options{Nodes: nodes, Flags: append([]string{
		"--snapshot-entries", "100", "--snapshot-bytes", "4KiB", "--trailing-bytes", "4KiB",
		"--segment-bytes", "1MiB",
	}, flags...)})
	m := &moves{t: t, c: c, nodes: c.Nodes[:nodes:nodes]}
	m.x = newTraffic(t, "moves", c.Node(1).URL())
	for _, n := range c.Nodes[1:] {
		m.x.add(n.URL())
	}
	return m
}

// finish ends the load, checks the stack, and checks that all nodes agree.
func (m *moves) finish() {
	m.t.Helper()
	var urls []string
	for _, n := range m.nodes {
		urls = append(urls, n.URL())
	}
	m.x.end(urls[0])
	e2e.WaitEqual(m.t, urls)
}

func waitLetIn(t *testing.T, n *proc.Node) {
	t.Helper()
	poll.Eventually(t, "it is let in", func() bool {
		return strings.Contains(n.Log(), "joined the cluster")
	})
}

// TestJoinerKilled: a new node is killed after it was admitted, after it has received a snapshot,
// after it has restored it, and while it becomes a voter. Each time the others go on, and the new
// node continues after its restart.
func TestJoinerKilled(t *testing.T) {
	t.Parallel()
	m := newMoves(t, 3)
	defer m.x.halt()
	m.x.goesOn(100)
	for _, moment := range []string{
		"joined the cluster", "received a snapshot", "restored a snapshot", "a change to voter",
	} {
		n := m.c.Join(m.nodes[0].Peer)
		poll.Eventually(t, moment, func() bool {
			if moment != "a change to voter" {
				return strings.Contains(n.Log(), moment)
			}
			list, ok := membersOf(m.nodes[0].URL())
			return ok && (list.Joint || len(list.voters()) > 3)
		})
		n.Kill()
		m.x.goesOn(40)
		n.Start()
		n.WaitReady()
		m.x.add(n.URL())
		m.nodes = append(m.nodes, n)
		m.settled()
		m.remove(n, false)
	}
	m.finish()
}

// TestLeaderKilledInAChange: the leader is killed just after it accepted a change of members. The
// answer says in words what is known. The change is made once or not at all, and can be requested
// again.
func TestLeaderKilledInAChange(t *testing.T) {
	t.Parallel()
	m := newMoves(t, 3)
	defer m.x.halt()
	m.x.goesOn(40)
	var replacement uint64 // the ID of a node that has been replaced, which a request would spare
	for i, change := range []string{"add", "remove", "replace", "remove", "replace"} {
		leader := m.leader()
		others := m.others(leader)
		ask, about := others[0], others[1]
		if uint64(about.ID) == replacement {
			ask, about = about, ask
		}
		var wait sync.WaitGroup
		again := func() {}
		switch change {
		case "add":
			n := m.c.Join(ask.Peer)
			waitLetIn(t, n)
			m.nodes = append(m.nodes, n)
		default:
			method, path := "DELETE", fmt.Sprintf("/v1/members/%d", about.ID)
			if change == "replace" {
				method, path = "POST", path+"/replace"
				replacement = uint64(about.ID)
			}
			m.x.leaves(about.URL(), false)
			wait.Go(func() { inWords(t, method, ask.URL()+path) })
			again = func() { eventuallyAdmin(t, method, ask.URL()+path) }
			pause := time.NewTimer(time.Duration(i) * 2 * time.Millisecond)
			<-pause.C
		}
		m.x.leaves(leader.URL(), true)
		m.x.drop(leader.URL())
		leader.Kill()
		wait.Wait()
		m.x.goesOn(20)
		leader.Start()
		leader.WaitReady()
		m.x.add(leader.URL())
		again()
		if change != "add" {
			about.WaitStatus("to know that it was removed", wasRemoved)
			m.x.leaves(about.URL(), true)
			m.x.drop(about.URL())
			about.Kill()
			m.nodes = m.others(about)
		}
		if change == "replace" {
			about.Wipe()
			about.Start("--join", "--cluster", fmt.Sprintf("%d=%s", about.ID, about.Peer)+
				fmt.Sprintf(",%d=%s", ask.ID, ask.Peer))
			about.WaitReady()
			m.x.add(about.URL())
			m.nodes = append(m.nodes, about)
			sortNodes(m.nodes)
		}
		m.settled()
		if change == "remove" {
			m.grow()
		}
	}
	m.finish()
}

// inWords requests a change, and checks that the answer tells a user what to do.
func inWords(t *testing.T, method, url string) {
	code, text := e2e.SendAdmin(method, url, "")
	if code == http.StatusOK {
		return
	}
	told := strings.Contains(text, `"outcome":"not_applied"`) ||
		strings.Contains(text, `"outcome":"unknown"`)
	if code < 400 || !told || !strings.Contains(text, `"next":"`) ||
		strings.Contains(text, `"detail":""`) {
		t.Errorf("%s %s: %d %s", method, url, code, text)
	}
	t.Logf("%s: %d %s", method, code, text)
}

// TestJoinerPaused: a new node that is paused does not disturb the others. Writes go on. It does
// not become a voter, not even on request, and can be removed again.
func TestJoinerPaused(t *testing.T) {
	t.Parallel()
	m := newMoves(t, 3)
	defer m.x.halt()
	m.x.goesOn(40)
	// It gets no entries before it is paused. Otherwise it might be a voter by then.
	n := m.c.Add("--join", "--cluster", m.nodes[0].Peer)
	link, err := proxy.Listen(n.Peer, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(link.Close)
	lift := link.Impose(proxy.Faults{Loss: 1})
	n.Start("--advertise-peer", link.Address())
	waitLetIn(t, n)
	n.Pause()
	lift()
	m.x.goesOn(200)
	url := m.nodes[1].URL()
	list, ok := membersOf(url)
	if !ok || len(list.voters()) != 3 || len(list.Members) != 4 {
		t.Errorf("with a joiner that is paused, the members are %+v", list)
	}
	refusedWith(t, "learner_behind", "POST", url+"/v1/members/4/promote", "")
	refusedWith(t, "not_a_voter", "POST", url+"/v1/leader/transfer", `{"to":4}`)
	mustAdmin(t, "DELETE", url+"/v1/members/4", "")
	m.settled()
	n.Resume()
	n.WaitStatus("to hear that it was removed", func(s api.Status) bool {
		return strings.Contains(s.Reason, "was removed")
	})
	// One that is a voter already when it is paused does not disturb them either.
	m.grow()
	last := m.nodes[3]
	m.x.leaves(last.URL(), true)
	m.x.drop(last.URL()).busy.Wait() // a client at a paused node would hang there
	last.Pause()
	m.x.goesOn(200)
	mustAdmin(t, "DELETE", url+"/v1/members/5", "")
	last.Resume()
	last.WaitStatus("to hear that it was removed", wasRemoved)
	m.nodes = m.others(last)
	m.settled()
	m.finish()
}
