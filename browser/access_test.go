package browser

import (
	_ "embed"
	"testing"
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
	for _, tab := range []string{"Try it", "Data", "Faults", "Numbers", "Lessons"} {
		p.press(".tabs", tab)
		p.accessible(tab)
	}
	p.press(".tour", "Leader election\nThe leader crashes, and the followers elect a new one.")
	p.run("drystone.pick(1)")
	p.accessible("a lesson, and a node")
	p.key("?", "help", `document.querySelector("dialog")?.open`)
	p.accessible("help")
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
	}
}
