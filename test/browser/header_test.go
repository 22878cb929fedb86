package browser

import (
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// header waits until the header has a tone, and ends with a text.
func (p *tab) header(tone, text string) {
	p.Helper()
	p.wait(fmt.Sprintf("%s header %q", tone, text), fmt.Sprintf(
		`document.querySelector(".verdict.%s p")?.innerText.endsWith(%q)`, tone, text))
}

// editReplies passes the JSON of each reply through a function, because a test cannot fill a disk
// or hold a voter back at will. If the function throws an exception, the request fails.
func (p *tab) editReplies(function string) {
	p.Helper()
	p.run(fmt.Sprintf(`{
		const real = (window.realFetch ||= fetch.bind(window));
		window.fetch = async (url, options) => {
			const reply = await real(url, options);
			if (!/v1\/(status|members)$/.test(url)) return reply;
			const body = await reply.json();
			await (%s)(body, url);
			return Response.json(body, { status: reply.status });
		};
	}`, function))
}

const tolerant = "All 3 nodes respond. Tolerates one failure."

// The header counts only the voters that the leader reports as available, whichever node it polls.
func TestHeaderCountsAvailableVoters(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	leader, followers := c.WaitLeader(), c.Followers()
	for _, node := range []*proc.Node{leader, followers[0]} {
		p := open(t, node.URL()+"/#cluster", 1400, 800)
		p.header("good", tolerant)
		for i, cause := range []string{"full", "behind", "stopping"} {
			p.view([]string{"data", "queues", "cluster"}[i])
			p.editReplies(fmt.Sprintf(`({ members }) => {
				if (members[%d].availability) members[%[1]d].availability = %q }`, i, cause))
			p.header("warn", fmt.Sprintf("All 3 nodes respond, but n%d cannot acknowledge writes now. "+
				"One more failure stops writes.", i+1))
		}
		p.close()
	}
}

// A follower notices neither that another one hangs, nor that the leader's list is outdated.
func TestHeaderAtFollower(t *testing.T) {
	t.Parallel()
	followers := proc.Start(t, proc.Options{}).Followers()
	p := open(t, followers[0].URL()+"/#data", 1400, 800)
	p.header("good", tolerant)
	followers[1].Pause()
	p.header("warn", "2 of 3 nodes respond. One more failure stops writes.")
	followers[1].Resume()
	for _, fault := range []string{
		`throw new Error("no reply")`,
		`body.leader_id = 9`,
		`body.members.forEach((m) => delete m.availability)`,
		`return new Promise(() => {})`,
	} {
		p.editReplies(`() => {}`)
		p.header("good", tolerant)
		p.editReplies(`(body, url) => { if (url.endsWith("members")) ` + fault + ` }`)
		p.header("warn", "so stop no node yet.")
	}
}
