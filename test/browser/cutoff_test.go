package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// showsVerdict waits until the header has a tone, and its heading begins with a string.
func (p *tab) showsVerdict(tone, head string) {
	p.Helper()
	p.wait(fmt.Sprintf("%s heading %q", tone, head), fmt.Sprintf(
		`document.querySelector(".verdict.%s h1")?.innerText.startsWith(%q)`, tone, head))
}

// recordVerdicts makes the page collect each heading of its header in the set `verdicts`.
func (p *tab) recordVerdicts() {
	p.Helper()
	p.run(`verdicts = new Set(), new MutationObserver(() =>
		verdicts.add(document.querySelector(".verdict h1").innerText)
	).observe(document.getElementById("top"), { subtree: true, childList: true, characterData: true })`)
}

// hideOtherMembers makes the page's node seem unable to reach the others by HTTP, as in a real
// partition. An injected fault drops only the messages of Raft.
func (p *tab) hideOtherMembers() {
	p.Helper()
	p.run(`{
		const real = fetch.bind(window);
		window.fetch = async (url, options) => {
			const reply = await real(url, options);
			if (String(url) !== location.origin + "/v1/status/members") return reply;
			const body = await reply.json();
			for (const m of body.members) if (m.id !== drystone.source.status.node_id) delete m.status;
			return Response.json(body);
		};
	}`)
}

// The header distinguishes a node that is cut off from an outage of the cluster.
func TestHeaderOfNodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Flags: []string{"--enable-faults"}})
	own := c.Followers()[0]
	cutOff := fmt.Sprintf("n%d is cut off, and n", own.ID)
	p := open(t, own.URL()+"/#cluster", 1280, 800)
	p.header("good", tolerant)
	p.hideOtherMembers()
	p.recordVerdicts()
	administer(t, own, "POST", "/v1/faults", fmt.Sprintf(`{"cut":[%d]}`, own.ID))

	p.showsVerdict("warn", cutOff)
	p.showsConditions(own.ID, "cut off")
	p.showsAdvice(fmt.Sprintf("n%d", own.ID), "can reach its peer address")
	p.wait("links to the other nodes", `document.querySelectorAll(".verdict a").length === 2`)
	if seen := value[string](p, "[...verdicts].join()"); strings.Contains(seen, "No writes") {
		t.Errorf("the header has reported an outage: %s", seen)
	}
	p.picturesAtAllSizes("cut-off")
	p.view("raft")
	p.wait("stream of events", "!drystone.source.polling && drystone.now.nodes.length === 3")
	p.showsVerdict("warn", cutOff)

	// The members do not accept a page under another name, so it can ask only through its node.
	p.load(strings.Replace(own.URL(), "127.0.0.1", "localhost", 1) + "/#data")
	p.showsVerdict("warn", cutOff)
	p.hideOtherMembers()
	p.showsVerdict("bad", fmt.Sprintf("n%d reaches too few nodes", own.ID))
	p.says("The page cannot tell whether the other nodes take writes.")

	administer(t, own, "DELETE", "/v1/faults", "")
	p.header("good", tolerant)
}

// No election can succeed with two nodes on each side of a partition, and the fifth one down.
func TestHeaderWithoutMajorityOnAnySide(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 5, Flags: []string{"--enable-faults"}})
	leader, followers := c.WaitLeader(), c.Followers()
	p := open(t, followers[0].URL()+"/#cluster", 1280, 800)
	p.says("All 5 nodes respond")
	administer(t, leader, "POST", "/v1/faults",
		fmt.Sprintf(`{"cut":[%d,%d]}`, followers[0].ID, followers[1].ID))
	leader.Kill()
	const head = "No writes: no side has a majority"
	p.showsVerdict("bad", head)
	p.view("raft")
	p.wait("partition in the scene", "drystone.now.faults.length > 0 && !drystone.now.leader")
	p.showsVerdict("bad", head)
	// A recording and a model have only their scene.
	p.run(`import(new URL("page/verdict.js", document.baseURI)).then((m) => (verdict = m.verdict, 0))`)
	p.wait("verdict of the scene", fmt.Sprintf("verdict(drystone.now).head === %q", head))
}

// The header keeps the leader while the page's own node, a follower, stops.
func TestHeaderWhileOwnNodeStops(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	for _, view := range []string{"cluster", "raft"} {
		own := c.Followers()[0]
		p := open(t, own.URL()+"/#"+view, 1280, 800)
		p.header("good", tolerant)
		term := must(c.WaitLeader().Status(t.Context()))(t).Term
		p.recordVerdicts()
		if view == "cluster" {
			// A node reports this for only a few milliseconds before it exits, so a poll seldom gets it.
			p.editReplies(`(body, url) => String(url) === location.origin + "/v1/status" &&
				Object.assign(body, { leader_id: 0, health: "no_leader", reason: "the node was closed" })`)
			p.says("via n")
		}
		own.Stop()
		p.says("via n")
		p.header("warn", "2 of 3 nodes respond. One more failure stops writes.")
		seen := value[string](p, "[...verdicts].join()")
		hasElected := must(c.WaitLeader().Status(t.Context()))(t).Term != term // on a busy machine
		for _, wrong := range []string{"No leader", "No writes", "Election", "cut off", "too few"} {
			if strings.Contains(seen, wrong) && !hasElected {
				t.Errorf("the view %s has shown: %s", view, seen)
			}
		}
		p.close()
		own.Start()
		c.WaitReady()
	}
}

// The header of a node that was removed does not pass for that of a member.
func TestHeaderOfRemovedNode(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	own := c.Followers()[0]
	// The members refuse this page after the removal. Under another name, it asks only its own node.
	p := open(t, strings.Replace(own.URL(), "127.0.0.1", "localhost", 1)+"/#cluster", 1280, 800)
	p.header("good", tolerant)
	administer(t, c.WaitLeader(), "DELETE", fmt.Sprint("/v1/members/", own.ID), "")
	p.showsVerdict("warn", fmt.Sprintf("n%d is not a member, and n", own.ID))
	p.says(fmt.Sprintf("This page uses n%d, where writes fail.", own.ID))
}
