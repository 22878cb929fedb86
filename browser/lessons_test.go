package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// All lessons come to their end on the model, and each step sees what it says.
func TestLessons(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model5", 1280, 800)
	p.wait("leader", "drystone.scene.leader")
	haste := 3.0
	if *pictures != "" {
		haste = 0.5 // so that each shows the right moment
	}
	p.run(fmt.Sprintf(`setInterval(() => drystone.player.speed = %v, 1)`, haste))
	p.press(".tabs", "Lessons")
	number := 0
	for i, lesson := range []string{"Leader election", "Log replication", "A split vote",
		"Network partition", "The trap of Figure 8", "The generals"} {
		p.do(chromedp.Click(chromedp.CSS(fmt.Sprintf(".tour li:nth-child(%d) button", i+1))))
		p.says(lesson)
		for step, done := 1, false; !done; step++ {
			p.do(chromedp.Click(chromedp.CSS(".lesson.ready .strong")))
			p.wait("end of a step of "+lesson, `drystone.memory.lesson.phase !== "runs"`)
			if trouble := value[string](p, "drystone.memory.lesson.trouble"); trouble != "" {
				t.Fatalf("%s: %s", lesson, trouble)
			}
			number++
			p.stepPicture(fmt.Sprintf("%02d", number), step)
			done = value[bool](p, `drystone.memory.lesson.step + 1 ===
				drystone.memory.lesson.lesson.steps.length`)
			p.do(chromedp.Click(chromedp.CSS(".lesson.happened .strong")))
		}
		p.wait("list of lessons", `document.querySelector(".tour")`)
	}
}

// stepPicture shows what a step of a lesson has just done, as slowly as lessons do.
func (p *tab) stepPicture(number string, step int) {
	p.Helper()
	if *pictures == "" {
		return
	}
	p.run("memory = drystone.edge + 50")
	p.wait("moment to show", "drystone.edge > memory")
	p.run("drystone.seek(memory); drystone.player.paused = true")
	id := value[string](p, "drystone.memory.lesson.lesson.id")
	p.picture(fmt.Sprintf("%s-%s-%d.png", number, id, step), "")
}
