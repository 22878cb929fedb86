package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var lessons = []string{"Leader election", "Log replication", "A split vote", "Network partition",
	"The trap of Figure 8", "The generals"}

// All lessons come to their end on the model, and each step sees what it says.
func TestLessons(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model5", 1280, 800)
	p.wait("leader", "drystone.scene.leader")
	p.takeLessons(false)
}

// They also do on real clusters, even if a step of each is broken off and a node dies besides.
// Figure 8 needs five nodes, and borrows the model on three.
func TestLiveLessons(t *testing.T) {
	t.Parallel()
	sizes := []int{5}
	if *thorough {
		sizes = append(sizes, 3)
	}
	for _, nodes := range sizes {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			p := open(t, cluster(t, nodes), 1280, 800)
			p.says(fmt.Sprintf("All %d nodes respond", nodes))
			p.takeLessons(true)
		})
	}
}

func (p *tab) takeLessons(interrupt bool) {
	p.run(`setInterval(() => drystone.player.speed = drystone.source.kind === "model" ? 3 : 1, 1)`)
	p.press(".tabs", "Lessons")
	for i, lesson := range lessons {
		p.wait("leader", "drystone.now.leader")
		p.do(chromedp.Click(chromedp.CSS(fmt.Sprintf(".tour li:nth-child(%d) button", i+1))))
		p.says(lesson)
		steps := value[int](p, "drystone.memory.lesson.lesson.steps.length")
		for step := 1; step <= steps; step++ {
			if interrupt && step == steps-1 {
				p.breakOff()
			}
			p.do(chromedp.Click(chromedp.CSS(".lesson.ready .strong")))
			p.wait("end of a step of "+lesson, `drystone.memory.lesson.phase !== "runs"`)
			if trouble := value[string](p, "drystone.memory.lesson.trouble"); trouble != "" {
				p.Fatalf("%s, step %d: %s", lesson, step, trouble)
			}
			p.picture(fmt.Sprintf("lesson-%d-%d.png", i+1, step), "")
			if lesson == "The trap of Figure 8" {
				p.checkFigure8(step)
			}
			if lesson == "A split vote" && step == 2 {
				p.checkEndsAtElection()
			}
			p.do(chromedp.Click(chromedp.CSS(".lesson.happened .strong")))
		}
		p.wait("list of lessons", `document.querySelector(".tour")`)
	}
}

// checkFigure8 checks that the lesson's large entry has a name wherever it is in the logs, and that
// the lesson explains a retry.
func (p *tab) checkFigure8(step int) {
	p.Helper()
	p.show("")
	labels := value[[]string](p, `[...document.querySelectorAll(".grid .key")]
		.filter((e) => /KiB|bytes/.test(e.title)).map((e) => e.querySelector("bdi").textContent)`)
	explained := value[bool](p, `document.querySelector(".lesson").innerText.includes("“its retry”")`)
	for _, label := range labels {
		if label != "the push" && label != "earlier push" && (label != "its retry" || !explained) {
			p.Errorf("step %d of Figure 8 has the unexplained entry %q", step, label)
		}
	}
	if step == 1 && !slices.Contains(labels, "the push") { // later entries may push it out of view
		p.Errorf("step %d of Figure 8 shows the entries %q", step, labels)
	}
}

// checkEndsAtElection checks that a step ends when the new leader is first shown.
func (p *tab) checkEndsAtElection() {
	p.Helper()
	if got := value[string](p, `import(new URL("page/scene.js", document.baseURI)).then((m) => {
		const { ended, memory } = drystone.memory.lesson;
		return String([ended - 0.001, ended].map((at) =>
			m.sceneAt(drystone.recording, at, 0).leader?.state.term > memory.term));
	})`); got != "false,true" {
		p.Errorf("whether there is a new leader just before the step's end, and at it: %s", got)
	}
}

// A real cluster elects its next leader while the user still reads of the split vote. The second
// step then plays up to that election, and not all the way to the present.
func TestSplitVoteAfterReading(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	p.press(".tabs", "Lessons")
	p.do(chromedp.Click(chromedp.CSS(".tour li:nth-child(3) button")))
	p.press(".lesson", "Time out all followers")
	p.press(".lesson", "Next")
	p.wait("leader that has led for a while", `drystone.now.leader &&
		drystone.edge - drystone.recording.leaders.at(-1).at > 1000`)
	began := time.Now()
	p.press(".lesson", "Wait for the next election")
	p.says("The cluster recovered without an operator")
	t.Logf("the second step took %v", time.Since(began))
	p.checkEndsAtElection()
	p.picture("split-vote.png", "")
}

// breakOff stops a step as soon as it has begun, and kills a node.
func (p *tab) breakOff() {
	p.Helper()
	p.run(`(async (run) => {
		const running = run.go();
		run.stopped = true;
		await running;
		await drystone.source.call("POST", "v1/faults", { node: run.order[0], do: "kill" });
	})(drystone.memory.lesson)`)
	p.says("The step was stopped.")
}
