package browser

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

var deadJobs = flag.Int("dead-jobs", 2500, "the number of dead jobs that the card deletes at once")

// The buttons for all dead jobs act on the jobs that their dialog has counted, and on no others.
func TestCardDeadJobsConsent(t *testing.T) {
	t.Parallel()
	run := cardTests(t)
	wantOnlyLater := func(q cardQueue, count int) {
		q.Helper()
		q.wantCount("dead jobs", q.describe(".dead").Size, count)
		_, body := q.request("GET", "v1/stacks/"+q.name+"/dead", nil)
		q.wantCount("later dead jobs", strings.Count(string(body), `"later"`), count)
	}
	run("delete", func(q cardQueue) {
		q.kill("shown", 2)
		q.openCard("&tab=dead")
		q.press(".detail", "Delete dead jobs")
		q.asks("2 dead jobs of")
		q.kill("later", 40)
		q.press("#question", "Delete the dead jobs")
		q.says("Deleted 2 jobs.")
		wantOnlyLater(q, 40)
	})
	run("many", func(q cardQueue) {
		q.kill("shown", *deadJobs)
		q.openCard("&tab=dead")
		q.press(".detail", "Delete dead jobs")
		q.asks("will be gone for good")
		q.kill("later", 40)
		q.press("#question", "Delete the dead jobs")
		q.says(value[string](q.tab, fmt.Sprintf("`Deleted ${(%d).toLocaleString('en')} jobs.`", *deadJobs)))
		wantOnlyLater(q, 40)
	})
	run("retry", func(q cardQueue) {
		q.kill("shown", 3)
		q.openCard("&tab=dead")
		q.press(".detail", "Retry all dead jobs")
		q.asks("3 dead jobs")
		q.post("requeue", fields{"count": 1})
		q.kill("later", 5)
		q.press("#question", "Retry all")
		q.says("Requeued 2 jobs. Other clients had taken 1.")
		wantOnlyLater(q, 5)
	})
	run("without-id", func(q cardQueue) {
		q.kill("shown", 1)
		q.postTo("v1/stacks/"+q.name+".dead/push", fields{"values": []string{"a", "a", "b"}})
		q.kill("shown", 1)
		q.openCard("&tab=dead")
		q.press(".detail", "Delete dead jobs")
		q.asks("5 dead jobs of")
		q.postTo("v1/stacks/"+q.name+".dead/push", fields{"values": []string{"later"}})
		q.kill("later", 2)
		q.press("#question", "Delete the dead jobs")
		q.says("Deleted 5 jobs.")
		wantOnlyLater(q, 3)
	})
	// The store would also find the job by its ID while it waits for a retry.
	for button, title := range map[string]string{
		"Delete dead jobs": "Delete the dead jobs", "Delete": "Delete the job", "Retry": "Run the job",
	} {
		run("retried-before-"+strings.ReplaceAll(button, " ", "-"), func(q cardQueue) {
			q.kill("shown", 1)
			q.openCard("&tab=dead")
			q.press(".detail", button)
			q.asks(title)
			q.post("requeue", fields{})
			q.post("nack", fields{"lease": q.reserve().Lease})
			q.press("#question", title)
			q.wait("outcome", `/is no longer dead|had taken 1/.test(drystone.told)`)
			q.wantCount("jobs in a backoff", q.describe("").Delayed, 1)
		})
	}
	run("deleted-queue", func(q cardQueue) {
		q.kill("shown", 1)
		q.request("DELETE", "v1/stacks/"+q.name, nil)
		q.openCard("&tab=dead")
		q.press(".detail", "Delete dead jobs")
		q.press("#question", "Delete the dead jobs")
		q.says("Deleted 1 job.")
		if _, body := q.request("GET", "v1/queues?prefix="+q.name, nil); strings.Contains(
			string(body), q.name) {
			q.Errorf("the queue is still listed: %s", body)
		}
	})
}

// Delete queue asks again if it would destroy more or other things than it has shown.
func TestCardDeleteQueueConsent(t *testing.T) {
	t.Parallel()
	run := cardTests(t)
	ask := func(q cardQueue, waiting int) {
		q.Helper()
		q.request("PUT", "v1/stacks/"+q.name, nil)
		q.push("shown", waiting, nil)
		q.openCard("")
		q.press(".detail", "Delete queue")
		q.asks(fmt.Sprint(waiting, " waiting job"))
	}
	confirm := func(q cardQueue) { q.press("#question", "Delete the queue") }
	finish := func(q cardQueue) { q.post("ack", fields{"lease": q.reserve().Lease}) }
	// beforeTxn sends a request between the page's last read and each of its transactions.
	beforeTxn := func(q cardQueue, route, body string) {
		q.intercept(fmt.Sprintf(
			`if (path === "v1/txn") await call("POST", "v1/stacks/%s/%s", %s)`, q.name, route, body))
	}
	run("pushed", func(q cardQueue) {
		ask(q, 0)
		q.push("later", 25, nil)
		confirm(q)
		q.asks("The queue has received 25 new jobs.")
		q.asks("25 waiting jobs")
		q.wantCount("jobs", q.describe("").Size, 25)
		q.pictures("delete-again")
		confirm(q)
		q.says("Deleted the queue with 25 jobs.")
	})
	run("replaced", func(q cardQueue) {
		ask(q, 1)
		finish(q)
		q.push("later", 1, fields{"delay_ms": 3600_000})
		confirm(q)
		q.answer("The queue has received 1 new job.", "Go back")
		q.wantCount("jobs", q.describe("").Delayed, 1)
	})
	run("popped-and-pushed", func(q cardQueue) {
		ask(q, 25)
		q.post("pop", fields{"count": 24})
		q.push("later", 20, nil)
		confirm(q)
		q.answer("The waiting jobs have changed.", "Go back")
		q.wantCount("jobs", q.describe("").Size, 21)
	})
	run("draining", func(q cardQueue) {
		ask(q, 5)
		finish(q)
		beforeTxn(q, "pop", "{}")
		confirm(q)
		q.says("Deleted the queue with 2 jobs.")
	})
	run("producers", func(q cardQueue) {
		ask(q, 1)
		beforeTxn(q, "push", `"later"`)
		confirm(q)
		q.asks("2 waiting jobs")
		confirm(q)
		q.asks("3 waiting jobs")
		q.accessible("the consent to arrivals")
		q.do(chromedp.Click(chromedp.CSS("#question .arrivals")))
		confirm(q)
		q.says("Deleted the queue with 5 jobs.")
	})
	run("paused", func(q cardQueue) {
		ask(q, 1)
		q.post("pause", fields{})
		q.post("limit", fields{"concurrency": 3})
		confirm(q)
		q.asks("has paused the queue. Another client has set the limit to 3 at once.")
		q.answer("This also ends the pause", "Go back")
	})
	run("back", func(q cardQueue) {
		ask(q, 1)
		q.run("history.back()")
		q.wait("end of the dialog", `!document.querySelector("#question")`)
		q.wantCount("jobs", q.describe("").Size, 1)
	})
}

// The actions on a limit, a job, a name and a group notice what another client does meanwhile.
func TestCardActionsConsent(t *testing.T) {
	t.Parallel()
	run := cardTests(t)
	setLimit := func(q cardQueue, rate int) {
		q.post("limit", fields{"concurrency": 2, "rate": rate, "per_ms": 60_000})
	}
	run("limit", func(q cardQueue) {
		setLimit(q, 100)
		q.openCard("")
		q.press(".state", "Change limit")
		q.limitFields("2,100,1,60000")
		setLimit(q, 5)
		q.enter("[name=concurrency]", "3"+kb.Enter)
		q.says("Nothing was changed. Another client has set the limit to 2 at once and 5 per minute.")
		q.limitFields("3,5,1,60000")
		q.wantCount("concurrency", q.describe("").Limit.Concurrency, 2)
		q.press(".limit-form", "Save limit")
		q.says("The limit is 3 at once and 5 per minute.")

		q.press(".state", "Change limit")
		q.enter("[name=period]", "2880"+kb.Enter)
		q.says("The period can be at most one day.")
		setLimit(q, 7)
		q.press(".limit-form", "Remove limit")
		q.says("Another client has set the limit to 2 at once and 7 per minute.")
		q.wantCount("rate", q.describe("").Limit.Rate, 7)
	})
	run("cancel", func(q cardQueue) {
		q.push("reminder", 1, fields{"delay_ms": 3600_000})
		q.openCard("&tab=delayed")
		q.press(".jobs", "Cancel")
		q.asks("reminder")
		id := value[uint64](q.tab, `+document.querySelector(".jobs small").innerText.match(/\d+/)`)
		q.post("requeue", fields{"job": id})
		q.post("nack", fields{"lease": q.reserve().Lease})
		q.press("#question", "Cancel the job")
		q.answer("The job has run again", "Go back")
		q.wantCount("jobs in a backoff", q.describe("").Delayed, 1)
	})
	run("give-up", func(q cardQueue) {
		q.push("slow", 1, nil)
		lease := q.reserve().Lease
		q.openCard("&tab=reserved")
		q.press(".jobs", "Give up")
		q.asks("slow")
		q.post("nack", fields{"lease": lease, "count": false})
		q.reserve()
		q.press("#question", "Give up the job")
		q.answer("the job is running again", "Go back")
		q.wantCount("reserved jobs", q.describe("").Reserved, 1)
	})
	run("free", func(q cardQueue) {
		q.push("first", 1, fields{"unique": "r-17", "keep_ms": 3600_000})
		q.post("ack", fields{"lease": q.reserve().Lease})
		q.openCard("&unique=r-17")
		q.press(".found", "Free the name")
		q.asks("r-17")
		q.post("cancel", fields{"unique": "r-17", "free": true})
		q.push("second", 1, fields{"unique": "r-17", "delay_ms": 3600_000})
		q.press("#question", "Free the name")
		q.says("Nothing was changed. A job of this name is delayed now.")
		q.wantCount("delayed jobs", q.describe("").Delayed, 1)
	})
	acme := fields{"group": "acme"}
	const cancelJobs = "Cancel the group’s jobs"
	run("group", func(q cardQueue) {
		q.push("shown", 3, acme)
		q.openCard("")
		q.press(".job-groups", "Cancel jobs")
		q.asks("2 parked jobs")
		q.push("later", 1500, acme)
		q.press("#question", cancelJobs)
		q.asks("backlog has grown by 1,500 jobs")
		q.wantCount("parked jobs", q.describe("").Parked, 1502)

		// A producer pushes before each read of the group, from the first cancel on.
		q.intercept(`if (path.endsWith("/cancel")) count++;
			if (count && path.endsWith("prefix=acme&limit=1"))
				await call("POST", "v1/stacks/group/push?group=acme", "later")`)
		q.press("#question", cancelJobs)
		q.says("Stopped with 1,000 of 1,502 jobs cancelled. New jobs have joined the group.")
		q.wantCount("parked jobs", q.describe("").Parked, 503)
		q.press(".job-groups", "Cancel jobs")
		q.press("#question", cancelJobs)
		q.asks("backlog has grown by 1 job")
		q.do(chromedp.Click(chromedp.CSS("#question .arrivals")))
		q.press("#question", cancelJobs)
		q.says("Cancelled 506 jobs.")
	})
	run("reload", func(q cardQueue) {
		q.push("shown", 3001, acme)
		q.openCard("")
		q.intercept(`if (path.endsWith("/cancel") && ++count === 2) await new Promise(() => {})`)
		q.press(".job-groups", "Cancel jobs")
		q.press("#question", cancelJobs)
		q.says("Group acme: 1,000 of 3,000 jobs cancelled.")
		q.do(chromedp.Reload())
		q.says("Up to 2,000 jobs may be left.")
		q.pictures("interrupted")
		q.press(".job-groups", "Cancel jobs")
		q.press("#question", cancelJobs)
		q.says("Cancelled 2,000 jobs.")
		q.wait("end of the note", `!document.querySelector(".batches")`)
	})
}
