package browser

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// axe looks for what keeps people from using a page. testdata/axe/README.md says whose it is.
//
//go:embed testdata/axe/axe.min.js
var axe string

// Nobody is kept out: axe finds nothing on any panel, light or dark.
func TestAccess(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model3", 1280, 800)
	p.wait("leader of three", "drystone.scene.leader && drystone.scene.voters.length === 3")
	for _, tab := range []string{"Try it", "State", "Faults", "Numbers", "Rules", "Lessons"} {
		p.press(".tabs", tab)
		p.accessible(tab)
	}
	p.press(".tour", "Leader election\nThe leader crashes, and the followers elect a new one.")
	p.everyLook("a lesson")
	p.run("drystone.pick(1)")
	p.accessible("a lesson, and a node")
	p.key("?", "help", `document.querySelector("dialog")?.open`)
	p.accessible("help")
}

// Nine nodes do not overlap.
func TestNineNodes(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model9", 1440, 900)
	p.run("drystone.speed(1)")
	p.wait("leader of nine", "drystone.scene.leader && drystone.scene.voters.length === 9")
	p.everyLook("nine nodes")
	if value[bool](p, `[...document.querySelectorAll(".node .body")].map((n) =>
		n.getBoundingClientRect()).some((a, i, all) => all.slice(0, i).some((b) =>
		Math.hypot(a.x - b.x, a.y - b.y) < 1.2 * a.width))`) {
		t.Error("two nodes overlap")
	}
}

// accessible asks axe about what is shown.
func (p *tab) accessible(what string) {
	p.Helper()
	p.run(axe + `;"" // what it returns cannot travel`)
	for _, scheme := range []string{"light", "dark"} {
		p.theme(scheme)
		p.show("drystone.player.paused = true") // axe takes its time
		findings := value[[]string](p, `axe.run({ resultTypes: ["violations"] }).then((r) => {
			if (r.passes.length < 10) throw new Error("axe looked at nothing");
			return r.violations.map((v) => v.help + ", " + v.nodes.length + " times: " + v.nodes[0].html);
		})`)
		for _, finding := range findings {
			p.Errorf("%s, %s: %s", what, scheme, finding)
		}
		if *thorough {
			p.picture(fmt.Sprintf("%s-%d-%s.png", strings.ReplaceAll(what, " ", "-"), p.width, scheme), "")
		}
	}
	p.theme("light")
}

// onBothScreens runs a check on a phone, and then in the window that the tab had.
func (p *tab) onBothScreens(check func()) {
	p.Helper()
	for _, size := range [][2]int64{{390, 844}, {p.width, p.height}} {
		p.width, p.height = size[0], size[1]
		p.do(chromedp.EmulateViewport(p.width, p.height))
		p.show("")
		p.show("") // the first frame has measured the ring
		check()
	}
}

// fits checks that nobody has to scroll sideways.
func (p *tab) fits(what string) {
	p.Helper()
	p.onBothScreens(func() {
		if width := value[int64](p, "document.documentElement.scrollWidth"); width > p.width {
			p.Errorf("%s: the page is %d px wide in a window of %d px", what, width, p.width)
		}
	})
}

// everyLook checks that what is shown fits a phone and a desktop, and is accessible in both themes.
func (p *tab) everyLook(what string) {
	p.Helper()
	p.fits(what)
	if *thorough {
		p.onBothScreens(func() { p.accessible(what) })
	} else {
		p.accessible(what)
	}
}
