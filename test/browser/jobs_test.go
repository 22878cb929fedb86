package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// An operator sees a queue's rates and a running job's worker, gives that job up, and follows it by
// its unique name. The name and the worker stay text.
func TestStuckJob(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	pushInvoices(t, connect(t, url), "mail", 1)
	p := open(t, url+"#queues", 1440, 800)
	p.queues("mail 0 1 0 0 0")
	p.failJob("mail", "an earlier failure")
	p.wait("a rate of failures only", `((cells) => cells[6].innerText === "0" &&
		parseInt(cells[7].innerText) === 1)(document.querySelector(".overview tbody tr").cells)`)

	name := `<img src=x onerror="throw 1">&a=+#%` + strings.Repeat("W", 200)
	worker := "<b>host</b>:" + strings.Repeat("7", 100)
	p.run(fmt.Sprintf(`(async (unique, worker) => {
		await drystone.source.call("POST", "v1/stacks/mail/push", { values: ["hangs"], unique });
		await drystone.source.call("POST", "v1/stacks/mail/reserve", { lease_ms: 3600000 },
			{ "Drystone-Worker": worker });
	})(%q, %q)`, name, worker))
	p.queues("mail 0 0 1 0 1")
	p.press(".list", "mail")
	p.says("Jobs are failing: 1 failure and no success")
	if value[bool](p, `document.body.innerText.includes("No job is waiting")`) {
		t.Error("a queue whose jobs fail is summarized as idle")
	}
	p.press(".detail", "Reserved 1")
	p.says("worker " + worker)
	p.says("named " + name)
	p.says("running for")

	p.enter(".find input", "other")
	p.press(".find", "Find")
	p.says("No job has the name other.")
	p.run(fmt.Sprintf(`document.querySelector(".find input").value = %q`, name)) // typing is slow
	p.press(".find", "Find")
	p.says(name + " is reserved.")
	p.uncut("running")
	p.accessible("running jobs")

	p.press(".jobs", "Give up")
	p.press("#question", "Give up the job")
	p.says(name + " is dead.")
	p.press(".detail", "Dead 2")
	p.wait("the newest dead job first", `/given up on the dashboard.*an earlier failure/s.test(
		document.querySelector(".jobs")?.innerText)`)

	// The samples are seconds and counts. The worker hangs, and then the stack is created again.
	// Before a full minute, the figure is a count with its span.
	got := value[string](p, `import("./page/rates.js").then((m) =>
		[[0, 500], [12, 507], [30, 510], [60, 540], [90, 540], [120, 540], [122, 1], [124, 2], [212, 31]]
			.map(([s, done]) => m.sampleRates({ name: "samples", done, failed: 0 }, 1000 * s))
			.map((r) => r.partialMs ? r.doneRate + " in " + r.partialMs / 1000 : r.doneRate).join())`)
	if want := ",7 in 12,10 in 30,40,30,0,,1 in 2,20"; got != want {
		t.Errorf("the rates are %q, want %q", got, want)
	}

	checkStalls(p)
}

// The list shows a count with its time span, until it has sampled a queue for a minute.
func TestRateBeginsAsCount(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store := connect(t, url)
	limit := client.QueueLimit{Rate: 300, Per: time.Minute}
	must(store.SetLimit(t.Context(), "mail", limit, client.WriteOptions{}))(t)
	p := open(t, url+"#queues", 1400, 800)
	p.says("limit 300 per minute")

	// The test sets the times of all further samples, which begin long after the earlier ones.
	p.run(`{
		const call = drystone.source.call.bind(drystone.source);
		start = Date.now() + 3600e3;
		seconds = 0;
		drystone.source.call = async (...args) => {
			const received = start + 1000 * seconds, reply = await call(...args);
			return Object.assign(reply, { received });
		};
	}`)
	sampleAt := func(seconds int) {
		t.Helper()
		p.run(fmt.Sprint("seconds = ", seconds))
		p.refresh()
		p.wait("a sample", `(({ received, body }) => received === start + 1000 * seconds &&
			Boolean(body.decoded))(drystone.memory.loaded.queues.reply)`)
	}
	sampleAt(0)
	sampleAt(12) // so that no sample of the time 0 includes a job
	finishJobs(t, store, "mail", 7)
	pushInvoices(t, store, "mail", 1)
	p.failJob("mail", "smtp: timeout")
	for _, c := range []struct {
		seconds     int
		phone, wide string
	}{
		{12, `^1 dead,7 done in 12\u00a0s,1 failed in 12\u00a0s$`,
			`^0,0,0,1,7 in 12\u00a0s,1 in 12\u00a0s,0,`},
		{70, `^1 dead,6 done/min,1 failed/min$`, `^0,0,0,1,6,1,0,`},
	} {
		sampleAt(c.seconds)
		p.onBothScreens(func() { p.figures(map[int64]string{390: c.phone, 1400: c.wide}[p.width]) })
		p.uncut(fmt.Sprint("rates-after-", c.seconds))
	}
}

// checkStalls samples queues at six moments, and checks for how many seconds each is stalled.
func checkStalls(p *tab) {
	p.Helper()
	for _, c := range []struct{ name, fields, want string }{ // s is the time in seconds
		{"dead workers", "", ",,10,30,60,70"},
		{"no worker yet", "done: 0", ",,10,30,60,70"},
		{"hung job", "reserved: 1", ",,,,60,70"},
		{"failing jobs", "reserved: 1, failed: s", ",,10,30,60,70"},
		{"long job, no backlog", "reserved: 1, waiting: 0", ",,,,,"},
		{"long jobs, backlog", "reserved: 1, done: Math.floor(s / 28)", ",,,,,"},
		{"idle at first", "waiting: s < 30 ? 0 : 1", ",,,,30,40"},
		{"paused at first", "paused: s < 60", ",,,,,10"},
		{"slow rate", "throttled_ms: 1000", ",,,,,"},
		{"slow rate, next job allowed", "throttled_ms: s < 70 ? 1000 : undefined", ",,,,,"},
		{"slow rate, dead workers", "throttled_ms: s < 30 ? 1000 : undefined", ",,,,30,40"},
		{"slow rate, long job", "throttled_ms: 1000, reserved: 1, limit: {concurrency: 2}", ",,,,,"},
		{"slow rate, all leases held", "throttled_ms: 1000, reserved: 2, limit: {concurrency: 2}",
			",,,,60,70"},
		{"slow rate, one failure", "throttled_ms: 1000, failed: s < 9 ? 0 : 1", ",,,,,"},
		{"slow rate, failing jobs", "throttled_ms: 1000, failed: s", ",,,21,51,61"},
		{"popped backlog", "waiting: 100 - s", ",,,,,"},
		{"popped at once", "oldest_ms: 256", ",,,,,"},
		{"Redis list", "done: undefined, failed: undefined", ",,,,,"},
	} {
		got := value[string](p, fmt.Sprintf(`import("./page/rates.js").then((m) =>
			[0, 9, 10, 30, 60, 70].map((s) => m.sampleRates({ name: %q, waiting: 5, reserved: 0,
				oldest_ms: 3600e3, done: 5, failed: 0, %s }, 1000 * s).stalledMs / 1000 || "").join())`,
			c.name, c.fields))
		if got != c.want {
			p.Errorf("%s: the stalls are %q, want %q", c.name, got, c.want)
		}
	}
}

// An operator takes a job through its states from Find. Its name stays taken until the operator
// frees it. Meanwhile, the queues whose jobs wait in vain get a badge.
func TestFoundJobActions(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store, ctx := connect(t, url), t.Context()
	isDuplicate := func() bool {
		job := `{"order":17,"to":"ada@example.com","template":"receipt","total":"49.90","lang":"en"}`
		o := client.UniqueOptions{Keep: time.Hour}
		return must(store.PushUnique(ctx, "mail", "receipt-17", []byte(job), o))(t).Duplicate
	}
	reserve := func() uint64 {
		o := client.ReserveOptions{Lease: time.Hour, Backoff: time.Hour}
		return must(store.Reserve(ctx, "mail", o))(t).Lease
	}
	finishJobs(t, store, "abandoned", 1)
	pushInvoices(t, store, "abandoned", 1)
	pushInvoices(t, store, "idle", 1)
	pushInvoices(t, store, "mail", 100) // the job's lease will not be on the first page
	for range 100 {
		reserve()
	}
	isDuplicate()
	p := open(t, url+"#queues?name=mail&unique=receipt-17", 1440, 800)
	offers := func(state, buttons string) {
		t.Helper()
		p.refresh()
		p.wait(state+" with the buttons "+buttons, fmt.Sprintf(
			`String([...document.querySelectorAll(".found :is(b, button)")].map((e) => e.innerText))
				=== %q`, strings.TrimSuffix(state+","+buttons, ",")))
	}
	act := func(button, confirmation string) {
		t.Helper()
		p.press(".found", button)
		p.press("#question", confirmation)
	}
	const hasBar = `document.querySelector(".curve.%s path")?.getBBox().height > 0`
	offers("waiting", "")
	finishJobs(t, store, "mail", 3)
	p.wait("bar of done jobs", fmt.Sprintf(hasBar, "done"))
	if value[bool](p, fmt.Sprintf(hasBar, "failed")) {
		t.Error("the chart has failures before any job has failed")
	}
	reserve()
	offers("reserved", "Give up")
	act("Give up", "Give up the job")
	offers("dead", "Retry,Delete")
	p.says("you can free the name here after you delete the job")
	p.wait("bar of failed jobs", fmt.Sprintf(hasBar, "failed"))

	const place = `JSON.stringify(document.querySelector(".state .danger").getBoundingClientRect())`
	before := value[string](p, place)
	p.press(".detail", "Dead 1")
	p.says("Delete dead jobs")
	if after := value[string](p, place); after != before {
		t.Errorf("Delete queue has moved from %s to %s", before, after)
	}
	p.everyLook("a found job")

	act("Retry", "Run the job")
	offers("waiting", "")
	must(store.Nack(ctx, "mail", reserve(), client.WriteOptions{}))(t)
	offers("delayed", "Run now,Cancel")
	p.press(".detail", "Delayed 1")
	p.wait("retry with one ID", `((facts) => /^job \d.*due in/s.test(facts) && !/ID/.test(facts))(
		document.querySelector(".jobs small")?.innerText)`)
	p.press(".found", "Cancel")
	p.says("the name stays taken")
	p.picture("cancel.png", "")
	p.press("#question", "Cancel the job")
	offers("removed", "Free the name")
	if !isDuplicate() {
		t.Fatal("Cancel has freed the name")
	}
	p.press(".detail", "Delete queue")
	p.says("This frees 1 kept name,")
	p.picture("delete-queue.png", "")
	p.press("#question", "Go back")
	p.wait("end of the dialog", `!document.querySelector("#question")`)
	act("Free the name", "Free the name")
	p.says("No job has the name receipt-17.")
	if isDuplicate() {
		t.Error("the name is still taken")
	}
	p.press(".detail", "✕")
	p.press("thead", "queue")
	p.wait("count of kept names", `!document.querySelector(".detail") &&
		document.querySelector(".overview tbody tr:last-child").cells[8].innerText === "1"`)
	p.wait("badges", `/^abandoned\s+stuck,idle\s+no worker yet,mail/.test(
		[...document.querySelectorAll(".overview .name")].map((e) => e.innerText))`)
	if *thorough {
		p.everyLook("a stalled queue")
	}
	p.press(".list", "abandoned")
	p.says("Jobs are waiting, but none is reserved, and none was done")
	p.says("Check that this queue’s workers are running")
}
