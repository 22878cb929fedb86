package statuscmd

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway/clusterview"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// outsideVoter returns a voter that takes no part in a cluster, and lists three members.
func outsideVoter(id uint64, health api.Health, cluster, reason string) NodeView {
	n := upVoter(id, "follower", health, 0, "")
	n.Status.ClusterID = cluster
	n.Status.Reason = reason
	n.Status.Members = []api.MemberStatus{
		{ID: 1, Peer: "p:1"}, {ID: 2, Peer: "p:2"}, {ID: 3, Peer: "p:3"},
	}
	return n
}

func TestAdviceFollowsTheCause(t *testing.T) {
	const (
		rejected = "node 3 rejected this node: it has a different data directory. If it is lost, run " +
			"`drystone member replace 1`"
		otherCA = "; the peer at p:2 has a TLS certificate of an unknown CA; the peer at p:3 has too"
		damaged = "the data directory is damaged: file x"
	)
	unasked := func(id uint64) NodeView {
		return NodeView{ID: id, Voter: true, Error: clusterview.NotAsked}
	}
	rejecting := func(id uint64) NodeView { return NodeView{ID: id, Voter: true, Rejects: true} }
	quarantined := func(id uint64, cluster, reason string) NodeView {
		return outsideVoter(id, api.HealthQuarantined, cluster, reason)
	}
	alone := func(reason string) NodeView { return outsideVoter(1, api.HealthNoLeader, "c1", reason) }
	founder := func(reason string) NodeView {
		return outsideVoter(1, api.HealthBootstrapping, "", "bootstrap is waiting for node 2"+reason)
	}
	old := func(id uint64, role string) NodeView {
		n := upVoter(id, role, api.HealthDegraded, 9, "aa")
		n.Status.Warn(warning.OldClusterRunning, "stop its nodes")
		return n
	}
	for name, c := range map[string]struct {
		nodes       []NodeView
		want, wrong string // phrases, separated by |
	}{
		"an empty node that knows no address": {
			[]NodeView{quarantined(1, "", rejected), unasked(2), unasked(3)},
			"nodes 2 and 3 is unknown|member replace 1|--endpoints", "unreachable|0 of 3|Restart|recover",
		},
		"an empty node behind a proxy": {
			[]NodeView{quarantined(1, "", rejected), downVoter(2), downVoter(3)},
			"nodes 2 and 3 is unknown", "unreachable|Restart|recover",
		},
		"a node that loads its data": {
			[]NodeView{outsideVoter(1, api.HealthBootstrapping, "c1", "loading"), unasked(2), unasked(3)},
			"is unknown|Wait for node 1", "unreachable|Restart|recover",
		},
		"two empty nodes, whose cluster may have grown": {
			[]NodeView{quarantined(1, "", rejected), quarantined(2, "", rejected), unasked(3)},
			"node 3 is unknown", "recover",
		},
		"two removed nodes": {
			[]NodeView{quarantined(1, "c1", "node 1 was removed"),
				quarantined(2, "c1", "node 2 was removed"), unasked(3)},
			"node 3 is unknown", "recover",
		},
		"founders with different CAs": {
			[]NodeView{founder(otherCA), unasked(2), unasked(3)},
			"one CA|running, but", "Restart|Start|recover",
		},
		"members with different CAs": {
			[]NodeView{alone(otherCA), unasked(2), unasked(3)}, "one CA", "Restart|election|recover",
		},
		"founders that have not started": {
			[]NodeView{founder(""), unasked(2), unasked(3)}, "Start nodes 2 and 3", "any one|recover",
		},
		"nodes that reject the command": {
			[]NodeView{alone(""), rejecting(2), rejecting(3)}, "--ca", "Restart|recover",
		},
		"a majority that a member cannot reach": {
			[]NodeView{alone(""), unasked(2), downVoter(3)},
			"unreachable|Restart nodes 2 and 3|peer address|lost-nodes.md", "unknown|recover",
		},
		"one damaged node, and one that is down": {
			[]NodeView{alone(""), quarantined(2, "c1", damaged), downVoter(3)}, "Restart node 3", "recover",
		},
		"a wiped first node, which lists only itself": {
			[]NodeView{quarantined(1, "", rejected)}, "member replace 1", "recover",
		},
		"an old majority, whose third node was recovered": {
			[]NodeView{old(1, "leader"), old(2, "follower"), unasked(3)},
			"stop its nodes", "Restart|member replace|empty directory",
		},
		"a majority without data": {
			[]NodeView{alone(""), quarantined(2, "c1", damaged), quarantined(3, "", rejected)},
			"recover DIR", "Restart|member replace",
		},
	} {
		o := viewOf(c.nodes...)
		o.Judge()
		o.Next = o.Advise(clusterview.Operator{Command: "drystone"})
		var out strings.Builder
		o.print(&out)
		for phrase := range strings.SplitSeq(c.want, "|") {
			if !strings.Contains(out.String(), phrase) {
				t.Errorf("%s: %q is missing in\n%s", name, phrase, &out)
			}
		}
		for phrase := range strings.SplitSeq(c.wrong, "|") {
			if strings.Contains(out.String(), phrase) {
				t.Errorf("%s: %q is in\n%s", name, phrase, &out)
			}
		}
		if o.FullyHealthy() {
			t.Errorf("%s: the check passes", name)
		}
	}
}

func TestRejectionIsNoReasonToRestart(t *testing.T) {
	o := viewOf(NodeView{HTTP: "h", Error: "requires TLS", Rejects: true})
	e, _ := errors.AsType[*client.Error](o.unreachableError(true))
	if e.Next != clusterview.RejectionAdvice {
		t.Errorf("the advice is %q", e.Next)
	}
}

// The errors come from real connections, because net/http gives some of them only as strings.
func TestWrongPortIsNoReasonToRestart(t *testing.T) {
	for name, c := range map[string]struct{ response, want string }{
		"the Redis port":        {"-ERR unknown command\r\n", "HTTP port"},
		"the peer port":         {"", "HTTP port"},
		"another web server":    {"HTTP/1.0 404 Not Found\r\n\r\n", "HTTP port"},
		"a page at any path":    {"HTTP/1.0 200 OK\r\n\r\n<html>", "HTTP port"},
		"a proxy without nodes": {"HTTP/1.0 502 Bad Gateway\r\n\r\n", "Restart"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				io.WriteString(conn, c.response)
				conn.Close()
			}
		}))
		var n NodeView
		poll.Eventually(t, "a response in time", func() bool {
			n = fetchNode(t.Context(), server.URL, httpclient.Credentials{})
			return n.Error != "timed out"
		})
		server.Close()
		o := viewOf(n)
		e, _ := errors.AsType[*client.Error](o.unreachableError(true))
		if !strings.Contains(e.Next, c.want) {
			t.Errorf("%s: the advice for %q lacks %q: %s", name, n.Error, c.want, e.Next)
		}
	}
}
