package browser

import (
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A browser opens six connections to a host. More tabs than that show the cluster and take calls,
// also when the one that was first is closed.
func TestManyTabs(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	url := cluster(t, 3)
	window := open(t, url+"#model3", 1280, 800)
	var tabs []*tab
	for range 7 {
		p := openIn(t, window.ctx, url, 1280, 800)
		p.says("All 3 nodes respond")
		p.run("drystone.tick = () => {}") // drawing all of them takes long
		tabs = append(tabs, p)
	}
	window.show("SharedWorker = undefined; drystone.live()") // some browsers have none
	window.says("All 3 nodes respond")
	tabs[0].close()
	for _, p := range tabs[1:] {
		p.run(`drystone.source.call("POST", "v1/stacks/s/push", "x").then((r) => {
			if (r.status !== 200) throw new Error(r.body.detail);
			memory = Number(r.headers.get("Drystone-Index"));
		})`)
		p.wait("event of the push", `[...drystone.recording.states.values()].some((told) =>
			told.at(-1).commit >= memory)`)
	}
}

// The page kills its own node, goes on through another one, and starts its own again.
func TestNodeOfThePageDies(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	p.show("drystone.pick(1)")
	p.press(".details", "Kill")
	p.says("2 of 3 nodes respond")
	p.wait("other node in use", `/^via n[23]$/.test(document.querySelector(".what")?.innerText)`)
	p.press("#panel", "Push")
	p.says("stack size 1")
	p.picture("dead.png", "")
	p.press(".details", "Start")
	p.says("All 3 nodes respond")
}

// The page fails over when its node dies without warning. With no node left, it says so.
func TestFailover(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	p := open(t, c.Node(1).URL()+"/#raft", 1280, 800)
	p.says("All 3 nodes respond")
	c.Node(1).Kill()
	p.says("2 of 3 nodes respond")
	c.Node(2).Kill()
	c.Node(3).Kill()
	p.says("Disconnected from the cluster")
	for _, n := range c.Nodes {
		n.Start()
	}
	p.says("All 3 nodes respond")

	// Until a starting node has read its members, it rightly refuses the probes of their pages.
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen = slices.DeleteFunc(p.seen, func(text string) bool {
		return strings.Contains(text, "/livez") && strings.Contains(text, "CORS")
	})
}

// Under a name that the other nodes do not accept, the page cannot fail over. It then draws its own
// node as down, and claims nothing about the others.
func TestNoFailoverFromLocalhost(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	p := open(t, strings.Replace(c.Node(1).URL(), "127.0.0.1", "localhost", 1)+"/#raft", 1280, 800)
	p.says("All 3 nodes respond")
	p.wait("leader that serves this page", `drystone.scene.leader?.id === 1 ||
		(drystone.source.call("POST", "v1/leader/transfer", { to: 1 }), false)`)
	c.Node(1).Kill()
	p.says("Open it on another node: n2 n3")
	p.wait("ring without a leader", `String([...document.querySelectorAll(".node .role")]
		.map((e) => e.textContent.trim())) === "down,no news,no news" &&
		!document.querySelector(".crown")`)
	p.picture("localhost.png", "")
	c.Node(1).Start()
	p.says("All 3 nodes respond")
}

// A page whose shared worker never responds opens a stream of its own.
func TestDeadSharedWorker(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1)+"#cluster", 1280, 800)
	p.says("n1 leads")
	p.run(`window.SharedWorker = function () { return { port: new MessageChannel().port1 }; }`)
	p.view("raft")
	p.wait("events", "!drystone.source.polling && drystone.source.clocks.size > 0")
}
