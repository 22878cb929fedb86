package browser

import (
	"fmt"
	"strings"
	"testing"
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
		cells[7].innerText > 0)(document.querySelector(".overview tbody tr").cells)`)

	name := `<img src=x onerror="throw 1">&a=+#%` + strings.Repeat("W", 200)
	worker := "<b>host</b>:" + strings.Repeat("7", 100)
	p.run(fmt.Sprintf(`(async (unique, worker) => {
		await drystone.source.call("POST", "v1/stacks/mail/push", { values: ["hangs"], unique });
		await drystone.source.call("POST", "v1/stacks/mail/reserve", { lease_ms: 3600000 },
			{ "Drystone-Worker": worker });
	})(%q, %q)`, name, worker))
	p.queues("mail 0 0 1 0 1")
	p.press(".list", "mail")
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
	got := value[string](p, `import("./page/rates.js").then((m) =>
		[[0, 500], [30, 510], [60, 540], [90, 540], [120, 540], [122, 1], [124, 2]].map(([s, done]) =>
			m.sampleRates({ name: "samples", done, failed: 0 }, 1000 * s).doneRate).join())`)
	if want := ",20,40,30,0,,30"; got != want {
		t.Errorf("the rates are %q, want %q", got, want)
	}
}
