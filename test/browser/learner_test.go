package browser

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A delayed job makes the leader append clock entries, and a worker adds requests of its own.
func TestLessonsOnClusterInUse(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	url := cluster(t, 5)
	c, job := connect(t, url), [][]byte{[]byte("anna")}
	must(c.PushDelayed(t.Context(), "mails", job, client.DelayOptions{Delay: time.Hour}))(t)
	must(c.Push(t.Context(), "mails", job, client.PushOptions{}))(t)
	go c.Work(t.Context(), []string{"mails"}, func(context.Context, *client.Job) error { return nil },
		client.WorkOptions{OnError: func(error) {}})
	p := open(t, url, 1366, 768)
	p.says("the leader records its clock")
	p.wait("a run of time entries in one cell", `[...document.querySelectorAll(".grid .key")].some(
		(e) => /time ×\d+/.test(e.textContent))`)
	members := p.status(url).Members
	p.takeLessons(t, "used", members)

	// While the user reads, the lesson's entry leaves the part of the log that the nodes report.
	p.run(`location.hash = "#lesson=replication"`)
	for _, button := range []string{"Push “apple”", "Pause a follower", "Push two values"} {
		p.takeStep(button, button)
	}
	p.paused("the pushes").checkClaims()
	leader := connect(t, members[value[int](p, "drystone.scene.leader.id")-1].HTTP)
	for range 30 {
		must(leader.Push(t.Context(), "other", job, client.PushOptions{}))(t)
	}
	for _, button := range []string{"Ask the leader", "Resume the follower"} {
		p.takeStep(button, button)
		p.paused(button).checkClaims()
	}
	p.picture("used-late.png", "")
	p.press(".lesson", "← All lessons")
	p.wait("end of the lesson", `!location.hash.includes("lesson")`)

	p.run(`location.hash = "#lesson=replication"`)
	go func() {
		for t.Context().Err() == nil {
			c.Push(t.Context(), "other", job, client.PushOptions{})
		}
	}()
	p.says("Your cluster is too busy")
	p.showsKind("Model")
}

func TestLessonByKeyboard(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1366, 768)
	p.says("n1 leads")
	for tabs := 0; !value[bool](p, `document.activeElement.matches(".start")`); tabs++ {
		if tabs == 20 {
			t.Fatal("Tab does not reach the link to the first lesson")
		}
		p.do(chromedp.KeyEvent(kb.Tab))
	}
	const onMainButton = `document.activeElement.matches(".lesson .strong")`
	// A link opens when the key goes down. On a busy machine, the key's separate character event
	// would arrive after the focus has moved, and press the main button.
	p.do(chromedp.KeyEvent(kb.Enter, func(e *input.DispatchKeyEventParams) {
		if e.Type == kb.KeyChar {
			e.Type = kb.KeyUp
		}
	}))
	p.wait("focus on the main button", onMainButton)
	reach := func(key string, step int) {
		p.key(key, fmt.Sprint("result of step ", step+1), fmt.Sprintf(`((run) => (run.skipping = true) &&
			run.step === %d && region.innerText.includes(run.pauses[run.step]?.claims.text))(
			drystone.memory.lesson)`, step))
		if !value[bool](p, "document.activeElement === button && region.isConnected") {
			t.Fatalf("step %d has moved the focus, or replaced the live region", step+1)
		}
	}
	for i, l := range p.lessons() {
		if i > 0 && l.ID != "partition" && !*thorough {
			continue
		}
		if i > 0 {
			p.run(fmt.Sprintf(`document.querySelectorAll(".tour button")[%d].focus()`, i))
			p.key(kb.Enter, "focus on the main button", onMainButton)
		}
		p.run(`button = document.activeElement;
			region = document.querySelector(".lesson [aria-live]"), 0`)
		steps := len(l.Steps)
		for step := range steps {
			if step == 5 { // as after Stop: the lesson must set itself up again
				p.run("drystone.memory.lesson.broken = true")
			}
			reach([]string{kb.Enter, kb.ArrowRight}[step%2], step)
		}
		reach(kb.ArrowLeft, steps-2)
		reach(kb.ArrowRight, steps-1)
		if i == 0 || *thorough {
			p.accessible("the lesson " + l.ID)
		}
		if i+1 < len(p.lessons()) {
			p.key(kb.Enter, "focus in the next lesson",
				`document.activeElement.matches(".lesson.ready .strong")`)
			p.run(`document.querySelector(".lesson header button").focus()`)
		}
		p.key(kb.Enter, "focus in the list of lessons", `document.activeElement.matches(".tour button")`)
	}
}

func TestLessonsOnPhone(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 390, 664) // what a browser leaves of a screen of 844 pixels
	p.do(chromedp.EmulateViewport(p.width, p.height))
	p.says("n1 leads")
	p.inView(".start")
	p.picture("phone.png", "")
	for _, l := range p.lessons() {
		if l.ID == "first" || l.ID == "partition" || *thorough {
			p.takeLesson(l, "phone", nil)
		}
	}
}

// On a phone, a request's words are next to their client and cover no node or stack, the count of
// steps keeps its distance from the card's edge, and the log's entries show their values.
func TestFirstLessonLayoutOnPhone(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1)+"#lesson=first", 390, 844)
	p.do(chromedp.EmulateViewport(p.width, p.height))
	check := func(step int) {
		problems := value[[]string](p, `(() => {
			const boxes = (css) => [...document.querySelectorAll(css)]
				.filter((e) => e.checkVisibility()).map((e) => e.getBoundingClientRect());
			const gap = (a, b) =>
				Math.max(a.left - b.right, b.left - a.right, a.top - b.bottom, b.top - a.bottom);
			const [client] = boxes(".client > rect"), [asks] = boxes(".asks"), [all] = boxes("#stage");
			const words = boxes(".asks, .progress");
			const [count] = boxes(".lesson header small"), [text] = boxes("#lesson-text");
			return Object.entries({
				"the request is far from its client": gap(asks, client) > 24,
				"words leave the stage": words.some((w) => w.left < all.left || w.right > all.right),
				"words cover a node or a stack":
					words.some((w) => boxes(".node .body, .machine").some((b) => gap(w, b) < 0)),
				"the count of steps is outside the card's padding": count.right > text.right + 0.5,
			}).filter(([, holds]) => holds).map(([problem]) => problem);
		})()`)
		if len(problems) > 0 {
			t.Errorf("step %d, %d × %d px: %q", step, p.width, p.height, problems)
		}
		p.picture(fmt.Sprintf("first-%d-%dx%d.png", step, p.width, p.height), "")
	}
	for i, step := range p.lessons()[0].Steps[:6] {
		p.takeStep(step.Button, step.Button)
		if i != 0 && i != 5 { // the client has a reply from one node, and then from three
			continue
		}
		for _, size := range [][2]int64{{1400, 800}, {390, 664}, {390, 844}} {
			p.width, p.height = size[0], size[1]
			p.do(chromedp.EmulateViewport(p.width, p.height))
			p.wait("stage", `((svg) => svg.clientHeight === stage.clientHeight &&
				svg.clientWidth === stage.clientWidth)(document.querySelector("#ring svg"))`)
			check(i + 1)
		}
	}
	got := value[[]string](p, `[...document.querySelectorAll(".grid tbody tr:first-child bdi")]
		.map((e) => e.textContent.trim())`)
	if want := []string{`push "apple"`, `push "pear"`}; !slices.Equal(got, want) {
		t.Errorf("the leader's log shows %q, want %q", got, want)
	}
}

// inView checks that an element can be clicked without scrolling.
func (p *tab) inView(selector string) {
	p.Helper()
	hidden := value[string](p, fmt.Sprintf(`((e, box = e.getBoundingClientRect()) =>
		[box.top + 2, box.bottom - 2].flatMap((y) => {
			const hit = document.elementFromPoint(box.x + box.width / 2, y);
			return e.contains(hit) ? [] : y + " of " + innerHeight + ": " + hit?.cloneNode().outerHTML;
		}).join())(document.querySelector(%q))`, selector))
	if hidden != "" {
		p.Errorf("%s is not in view at the height %s", selector, hidden)
	}
}

// A run of entries that carry only the time takes one column, so a push stays in view after the
// nodes have stopped reporting it.
func TestTimeEntriesFold(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1366, 768)
	p.says("n1 leads")
	p.show(`entries = Array.from({ length: 100 }, (_, i) => (
		{ index: i + 1, term: 1, kind: "command", text: i === 39 ? 'push mails "anna"' : "time" }));`)
	p.run(`drystone.open(new Blob(entries.map(({ index }) => JSON.stringify({
		at: index, node: 1, kind: "node", role: "leader", term: 1, last: index, commit: index,
		log: entries.slice(Math.max(0, index - 24), index) }) + "\n")))`)
	p.show("drystone.seek(100)")
	got := value[[]string](p, `[...document.querySelectorAll(".grid bdi")].map((e) => e.textContent)`)
	if want := []string{"time ×39", `push "anna"`, "time ×60"}; !slices.Equal(got, want) {
		t.Errorf("the log shows %q, want %q", got, want)
	}
	if !value[bool](p, `document.body.classList.add("learning", "in-lesson", "before-index"),
		document.body.innerText.includes("the leader records its clock")`) {
		t.Error("the layout of an early lesson hides the note on time entries")
	}
}

// One line separates the sides of a partition, even if their nodes were not neighbours.
func TestPartitionHasTwoSides(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1)+"#model5", 1366, 768)
	p.showsKind("Model")
	for cut, links := range map[string]int{"3": 8, "1,3": 12, "1,5": 12, "1,2,4": 12} {
		p.show(`drystone.source.call("DELETE", "v1/faults");
			drystone.source.call("POST", "v1/faults", { cut: [` + cut + `] });`)
		at := p.paused("the partition of " + cut)
		at.equal("the number of cut links", len(at.Links), links)
		for l, mark := range at.Links {
			at.equal("the mark of "+l, mark, cutMark)
			at.equal("a cut of "+l, strings.Contains(cut, l[:1]) != strings.Contains(cut, l[2:]), true)
		}
		p.picture("cut-"+cut+".png", "")
	}
}
