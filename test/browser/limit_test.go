package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/drystone-store/drystone/client"
)

// limitFields waits until the fields of the limit's form have these values, joined by commas.
func (p *tab) limitFields(want string) {
	p.Helper()
	p.wait("fields "+want, fmt.Sprintf(
		`[...document.querySelectorAll(".limit-form [name]")].map((e) => e.value).join() === %q`, want))
}

// An operator sees the limit of a queue, changes it after a refusal, and removes it. checkStalls
// covers the badges of limited queues.
func TestQueueLimit(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store, ctx := connect(t, url), t.Context()
	const name = "<b>a/b</b>"
	setLimit := func(limit client.QueueLimit) {
		t.Helper()
		must(store.SetLimit(ctx, name, limit, client.WriteOptions{}))(t)
	}
	setLimit(client.QueueLimit{Concurrency: 5, Rate: 1, Per: time.Hour})
	finishJobs(t, store, name, 1)
	pushInvoices(t, store, name, 3)
	p := open(t, url+"#queues", 1440, 800)
	p.says("limit 5 at once, 1 per hour; next job in ")
	p.press(".list", name)
	p.says("The limit is 5 at once and 1 per hour. The next job may start in ")

	// A period that is not a whole number of seconds survives the form.
	setLimit(client.QueueLimit{Rate: 100, Per: 1500 * time.Millisecond})
	p.refresh()
	p.says("The limit is 100 per 1,500 milliseconds.")
	p.press(".state", "Change limit")
	p.limitFields(",100,1500,1")
	p.wait("focus in the form", `document.activeElement.name === "concurrency"`)
	p.says("Redis clients and pops ignore it.")

	p.enter("[name=concurrency]", "2000000"+kb.Enter)
	p.wait("a refusal",
		`/Jobs at once/.test(document.querySelector(".limit-form [role=alert]")?.innerText)`)
	p.uncut("limit")
	p.accessible("the form of a limit")

	// A refresh leaves the form alone, even if it brings another limit.
	p.enter("[name=concurrency]", "2")
	setLimit(client.QueueLimit{Concurrency: 9})
	p.refresh()
	p.says("The limit is 9 at once.")
	p.limitFields("2,100,1500,1")
	p.press(".limit-form", "Save limit")
	p.says("Another client has set the limit to 9 at once.")
	p.enter("[name=rate]", "100"+kb.Enter)
	p.queues(name + " limit 2 at once, 100 per minute 0 3 0 0 0")
	p.wait("focus on the button", `document.activeElement.innerText === "Change limit"`)

	p.says("The limit is 2 at once and")
	p.press(".state", "Change limit")
	p.enter("[name=rate]", kb.Backspace+kb.Enter)
	p.says("The limit is 2 at once.")
	p.press(".state", "Change limit")
	p.limitFields("2,,1,60000")
	p.press(".limit-form", "Remove limit")
	p.queues(name + " 0 3 0 0 0")
	p.says("Set limit")
}

// Each button that deletes a stack warns of that stack's limit. The request for the limit neither
// delays nor fails a deletion.
func TestDeletionWarnsOfLimit(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store, ctx := connect(t, url), t.Context()
	for name, limit := range map[string]client.QueueLimit{
		"mail":      {Concurrency: 5, Rate: 30, Per: time.Minute},
		"mail.dead": {Concurrency: 1},
		"plain":     {},
	} {
		pushInvoices(t, store, name, 2)
		must(store.SetLimit(ctx, name, limit, client.WriteOptions{}))(t)
	}
	p := open(t, url+"#queues?name=mail&tab=dead", 1400, 800)
	goBack := func() {
		t.Helper()
		p.press("#question", "Go back")
		p.wait("end of the dialog", `!document.querySelector("#question")`)
	}
	warns := func(picture, button, bounds string) {
		t.Helper()
		p.press(".detail", button)
		p.says("This also removes the limit of " + bounds + ", so new jobs will run at full speed")
		p.uncut(picture)
		goBack()
	}
	isSilent := func(what string) {
		t.Helper()
		p.says("will be gone for good")
		p.show("")
		if value[bool](p, `document.querySelector("#question").innerText.includes("limit")`) {
			t.Errorf("%s: the confirmation mentions a limit", what)
		}
	}
	warns("delete-queue", "Delete queue", "5 at once and 30 per minute")
	p.press(".detail", "Delete dead jobs")
	isSilent("dead jobs, whose stack keeps its limit")
	goBack()

	p.view("data")
	p.press(".choice", "Stacks 3")
	p.press(".list", "plain")
	p.says("Set limit")
	p.press(".detail", "Delete queue")
	isSilent("a stack without a limit")
	goBack()

	openList := func(name string) {
		t.Helper()
		p.press(".objects", name)
		p.wait("card of "+name,
			fmt.Sprintf(`document.querySelector(".detail h2")?.innerText === %q`, name))
	}
	p.press(".choice", "All types")
	openList("mail")
	warns("delete-list", "Delete", "5 at once and 30 per minute")
	openList("plain")
	p.press(".detail", "Delete")
	isSilent("a list without a limit")
	goBack()

	// Without the stack's description, the page cannot say what the list has, and deletes nothing.
	p.run(`{
		const call = drystone.source.call.bind(drystone.source);
		drystone.source.call = async (method, path, ...rest) =>
			path === "v1/stacks/mail" ? { status: 503, body: null } : call(method, path, ...rest);
	}`)
	openList("mail")
	p.press(".detail", "Delete")
	p.says("Nothing was changed. The request failed with status 503.")
}
