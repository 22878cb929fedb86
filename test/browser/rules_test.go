package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// drawnPicture reads the ring and the logs, in the notation of test/recordings.
const drawnPicture = `[...document.querySelectorAll("#ring .node")].map((node, i) => {
	const role = ["down", "leader", "candidate", "pre_candidate", "follower"]
		.find((c) => node.classList.contains(c));
	const row = document.querySelectorAll(".grid tbody tr")[i];
	const log = (keys) => [...row.querySelectorAll(keys)]
		.map((e) => e.innerText.match(/[A-Z]/) || "-").join("");
	const stack = [...document.querySelectorAll('.machine[data-node="' + (i + 1) + '"] .item')]
		.map((e) => e.textContent).reverse().join("");
	if (stack !== log(".key.done").replaceAll("-", "")) return "the wrong stack " + stack;
	return role + " " + node.querySelector(".term").textContent.match(/\d+/) + " " +
		log(".key.done") + "|" + log(".key:not(.done)");
}).join(", ")`

// playRule plays a rule's recording to its end, and compares each pause with the picture that its
// caption is written for.
func (p *tab) playRule(broken bool) {
	p.Helper()
	p.wait("recording", fmt.Sprint("window.drystone?.source.broken === ", broken))
	p.showsKind("Recording")
	p.wait("ring", `document.querySelector("#ring .node")`)
	name := value[string](p, `location.hash.slice(1).replace(/\W/g, "-")`)
	if !*slowMotion {
		p.run("drystone.player.speed = 2")
	}
	for i, c := range value[[]struct {
		Text    string `json:"text"`
		Picture string `json:"picture"`
	}](p, "drystone.source.captions") {
		began := time.Now()
		if i > 0 {
			p.press(".rule", "Next")
		}
		p.says(c.Text)
		if *slowMotion {
			p.Logf("%s-%d took %.1f s", name, i+1, time.Since(began).Seconds())
		}
		want, _, _ := strings.Cut(c.Picture, ";")
		if got := value[string](p, drawnPicture); got != want {
			p.Errorf("%s, caption %d: the page draws %q, want %q", name, i+1, got, want)
		}
		marked := value[int](p, `document.querySelectorAll(".unsynced").length`)
		inMemory := strings.HasPrefix(name, "rule-sync") && i == 1
		if marked > 1 || (marked == 1) != inMemory {
			p.Errorf("%s, caption %d: %d entries are marked as not on disk", name, i+1, marked)
		}
		p.picture(fmt.Sprintf("%s-%d.png", name, i+1), "")
	}
	if broken {
		p.wait("client with the acknowledgement of the lost value", `document.querySelector(".client")
			.textContent.includes("push " + drystone.source.captions.at(-1).lost + "✓")`)
	}
	if lost := value[bool](p, `!!document.querySelector(".verdict.bad")`); lost != broken {
		p.Errorf("%s: the header reports a loss: %v", name, lost)
	}
}

func TestRuleOnANode(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1)+"#rule=one-vote", 1366, 768)
	p.playRule(true)
	p.press("#top", "Back to the cluster")
	p.showsKind("Real cluster")
	p.picture("rules.png", "")
	p.do(chromedp.Click(chromedp.CSS(`.links a[href="#rule=one-vote"]`)))
	p.says("The rule is broken")
}
