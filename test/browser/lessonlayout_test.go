package browser

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// resizeStage changes the viewport, and waits until the ring has followed.
func (p *tab) resizeStage(width, height int64) {
	p.Helper()
	p.width, p.height = width, height
	p.do(chromedp.EmulateViewport(width, height))
	p.wait("stage", `((svg) => svg?.clientHeight === stage.clientHeight &&
		svg.clientWidth === stage.clientWidth)(document.querySelector("#ring svg"))`)
	p.show("")
}

// checkReadable checks that a text and the buttons of a lesson or a rule need no scrolling.
func (p *tab) checkReadable(text string) {
	p.Helper()
	p.show("")
	for _, selector := range []string{text, ".steps .strong", ".steps button:last-of-type"} {
		p.inView(selector)
	}
}

func TestLessonScreens(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	browser := open(t, url, 1280, 800)
	run := func(name string, width, height int64, test func(p *tab)) {
		t.Run(name, func(t *testing.T) {
			p := &tab{TB: t, ctx: browser.ctx, width: width, height: height}
			p.do(chromedp.EmulateViewport(width, height))
			test(p)
		})
	}
	for _, l := range browser.lessons() {
		if !*thorough && !slices.Contains([]string{"first", "figure8", "membership", "generals"}, l.ID) {
			continue
		}
		run("sideways/"+l.ID, 740, 360, func(p *tab) {
			p.startLesson(url, l.ID)
			for i, step := range l.Steps {
				p.takeStep(step.Button, step.Button)
				p.checkReadable(".lesson .proof")
				p.inView("#lesson-text p")
				if step.Button == "Complete the change" {
					p.says("a majority of the old voters is no longer enough")
				}
				p.picture(fmt.Sprintf("sideways-%s-%d.png", l.ID, i+1), "")
			}
			if l.ID == "generals" {
				p.says(`✓ response: "dawn"`)
			}
		})
	}
	run("sideways/rules", 740, 360, func(p *tab) {
		var ids []string
		p.decode(`import(new URL("page/rulelist.js", document.baseURI)).then(
			(m) => m.rules.map((r) => r.id))`, &ids)
		p.load(url + "#rule=" + ids[0])
		for _, id := range ids {
			for _, link := range []string{id, id + "&sound"} {
				p.readRuleByKeyboard(link)
			}
		}
	})
	run("details", 1280, 800, func(p *tab) {
		p.startLesson(url, "membership", "Push two values", "Add a learner")
		for _, size := range [][2]int64{{1280, 800}, {390, 720}, {740, 360}} {
			p.resizeStage(size[0], size[1])
			p.picture(fmt.Sprintf("lesson-%dx%d.png", p.width, p.height), "")
			if value[bool](p, `[...document.querySelectorAll(".key[title*=members] span")].some(
				(e) => e.scrollWidth > e.clientWidth)`) {
				p.Errorf("the label of a configuration is cut at a width of %d", p.width)
			}
			p.show("drystone.pick(1)")
			p.inView(".details .close")
			p.checkReadable(".lesson .proof")
			p.picture(fmt.Sprintf("lesson-details-%dx%d.png", p.width, p.height), "")
			p.show("drystone.pick(0)")
		}
	})
	run("help", 1280, 800, func(p *tab) {
		p.load(url)
		p.says("n1 leads")
		p.key("?", "help", "drystone.help")
		p.says("and a nextIndex")
		p.says("An entry of the leader's own term is committed once a majority has it")
	})
}

// readRuleByKeyboard steps through a rule's captions with →, and then on to the next recording.
func (p *tab) readRuleByKeyboard(link string) {
	p.Helper()
	id, _, sound := strings.Cut(link, "&")
	p.wait("recording "+link, fmt.Sprintf(
		"window.drystone?.source.rule?.id === %q && drystone.source.broken !== %t", id, sound))
	p.run("drystone.player.speed = 2")
	for i, text := range value[[]string](p, "drystone.source.captions.map((c) => c.text)") {
		p.says(text)
		p.checkReadable(".story p")
		p.picture(fmt.Sprintf("sideways-rule-%s-%d.png", strings.ReplaceAll(link, "&", "-"), i+1), "")
		p.do(chromedp.KeyEvent(kb.ArrowRight))
	}
}
