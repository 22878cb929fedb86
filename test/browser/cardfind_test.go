package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// The card leads to the group or the job that an operator is looking for, and says what to do next.
func TestCardFinds(t *testing.T) {
	t.Parallel()
	run := cardTests(t)
	groupNames := func(q cardQueue, pattern string) {
		q.Helper()
		q.wait("groups "+pattern, fmt.Sprintf(`RegExp(%q).test(
			[...document.querySelectorAll(".job-groups .name")].map((e) => e.innerText))`, pattern))
	}
	run("blocked-group", func(q cardQueue) {
		q.push("mail", 9, fields{"group": "zoo", "group_concurrency": 1})
		q.post("nack", fields{"lease": q.reserve().Lease, "error": "mailbox is locked"})
		for i := range 12 {
			q.push("mail", 50, fields{"group": fmt.Sprintf("shop-%02d", i)})
		}
		for batch := range 8 { // the blocked group is not on the first page of the API either
			var steps []fields
			for i := range 128 {
				steps = append(steps, fields{"do": "push", "stack": q.name, "value": "mail",
					"group": fmt.Sprint("single-", batch, "-", i)})
			}
			q.postTo("v1/txn", fields{"then": steps})
		}
		q.openCard("")
		groupNames(q, `^zoo,shop-00,.*,shop-08$`)
		q.says("Behind the retry of job")
		q.pictures("groups")
		q.press(".job-groups", "Next")
		groupNames(q, `^shop-09,shop-10,shop-11$`)
		q.enter(".job-groups input", "shop-1")
		groupNames(q, `^shop-10,shop-11$`)
		q.press(".job-groups", "Cancel jobs")
		q.answer("49 parked jobs and 0 delayed jobs of the group shop-10", "Cancel the group’s jobs")
		q.says("Cancelled 49 jobs.")
	})
	run("backoff", func(q cardQueue) {
		q.push("mail", 6, nil)
		q.post("ack", fields{"lease": q.reserve().Lease})
		for range 5 {
			q.post("nack", fields{"lease": q.reserve().Lease})
		}
		q.openCard("")
		q.says("5 jobs are delayed, and none is ready. The next is a retry in its backoff, due in")
	})
	run("waiting-job", func(q cardQueue) {
		q.push("mail", 1, fields{"unique": "r-17"})
		q.openCard("&unique=r-17")
		q.says("To hold it back, pause the queue.")
		q.says("not counting outages of the cluster")
		q.pictures("waiting-job")
	})
	run("never-kept", func(q cardQueue) {
		q.push("mail", 1, fields{"unique": "plain"})
		q.post("nack", fields{"lease": q.reserve().Lease, "dead": true})
		q.push("mail", 1, fields{"unique": "other", "keep_ms": 3600_000})
		q.openCard("&unique=plain")
		q.says("plain is dead.")
		if value[bool](q.tab, `document.body.innerText.includes("Free the name")`) {
			q.Error("the card offers to free a name that was never kept")
		}
	})
	run("by-id", func(q cardQueue) {
		q.push("the oldest", 1, nil)
		job := q.reserve()
		q.post("nack", fields{"lease": job.Lease, "dead": true})
		q.kill("newer", 1100)
		q.openCard("")
		q.enter(".find input", fmt.Sprint("job ", job.Job, kb.Enter))
		q.says(fmt.Sprintf("Job %d is dead.", job.Job))
		q.pictures("by-id")
		q.press(".found", "Retry")
		q.answer("the oldest", "Run the job")
		q.says("It may be waiting or finished")
		q.wantCount("waiting jobs", q.describe("").Size, 1)
	})
	run("long-value", func(q cardQueue) {
		text := strings.Repeat("lorem ipsum ", 1000) + "the end"
		q.kill(text, 1)
		q.push(text, 1, nil)
		for _, tab := range []string{"waiting", "dead"} {
			q.openCard("&tab=" + tab)
			q.wait("a cut value", `document.querySelector(".show-all[aria-expanded=false]")`)
			q.press(".detail", "Show all 12\u00a0KiB")
			q.wait("the whole value", fmt.Sprintf(`document.querySelector(".whole")?.value === %q`, text))
		}
		q.pictures("long-value")
	})
	run("keyboard", func(q cardQueue) {
		q.kill("mail", 2)
		q.openCard("&tab=dead")
		q.wait("focus on Retry", `document.querySelectorAll(".jobs li").length === 2 &&
			(document.querySelector(".jobs button").focus(), true)`)
		for _, next := range []string{"Retry", "Dead 0"} {
			q.run("pressed = document.activeElement, 0")
			q.do(chromedp.KeyEvent(kb.Enter))
			q.asks("Run the job")
			q.do(chromedp.KeyEvent(kb.Tab + kb.Enter))
			q.wait("focus on "+next, fmt.Sprintf(
				`!pressed.isConnected && document.activeElement.innerText === %q`, next))
		}
	})
	run("slow-cluster", func(q cardQueue) {
		q.kill("mail", 1)
		q.openCard("&tab=dead")
		q.intercept(`if (path.endsWith("/requeue")) await new Promise((done) => (proceed = done))`)
		q.press(".jobs", "Retry")
		q.press("#question", "Run the job")
		q.says("Waiting for the cluster…")
		q.wait("the request", "window.proceed && (proceed(), true)")
		q.says("is waiting now.")
	})
}
