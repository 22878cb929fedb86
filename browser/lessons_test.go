package browser

import (
	"fmt"
	"testing"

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
			p.do(chromedp.Click(chromedp.CSS(".lesson.happened .strong")))
		}
		p.wait("list of lessons", `document.querySelector(".tour")`)
	}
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
