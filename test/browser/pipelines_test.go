package browser

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// addPending adds a job that waits for parts.
func addPending(t testing.TB, c *client.Client, queue, name string, keep time.Duration,
	parts ...string,
) {
	t.Helper()
	o := client.EnqueueOptions{Unique: name, Keep: keep}
	must(client.NewJobs[string](c, queue).EnqueueWhen(t.Context(), parts, "receipt", o))(t)
}

// runRecorded enqueues a job whose name is not kept, and runs it until it succeeds.
func runRecorded(t testing.TB, c *client.Client, queue, name string, run func(*client.Job) error) {
	t.Helper()
	jobs := client.NewJobs[string](c, queue)
	must(jobs.Enqueue(t.Context(), "order", client.EnqueueOptions{Unique: name}))(t)
	o := client.WorkOptions{
		UntilEmpty: true, History: time.Hour, Worker: "web-1", Backoff: time.Millisecond,
		OnError: func(error) {},
	}
	work := func(_ context.Context, _ string, job *client.Job) error { return run(job) }
	must(0, jobs.Work(t.Context(), work, o))(t)
}

// shows waits until the text of the first element with a selector matches a pattern.
func (p *tab) shows(selector, pattern string) {
	p.Helper()
	p.wait(pattern, fmt.Sprintf(`RegExp(%q, "s").test(document.querySelector(%q)?.innerText)`,
		pattern, selector))
}

// Support finds out what happened to an order, with a token that can only read one prefix.
func TestPipelineSupportQuestion(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	lines := auth.Grant{Name: "root", Role: operation.Admin}.Line("secret-root") +
		auth.Grant{Name: "support", Role: operation.Reader, Prefix: "shop/"}.Line("secret-support")
	must(0, os.WriteFile(tokens, []byte(lines), 0o600))(t)
	url := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--tokens", tokens}}).Node(1).URL()
	store := must(client.New(client.Options{Endpoints: []string{url}, Token: "secret-root"}))(t)
	defer store.Close()

	const order = "order-4711"
	addPending(t, store, "shop/mail", order, 24*time.Hour, "invoice", "stock")
	runRecorded(t, store, "shop/payment", order, func(job *client.Job) error {
		if job.Deliveries == 1 {
			return errors.New("the bank is <b>down</b>")
		}
		return job.SetResult(map[string]any{"charge": uint64(1<<63 + 1), "note": "<img src=x> é"})
	})
	runRecorded(t, store, "shop/invoice", order, func(job *client.Job) error {
		return client.NewJobs[string](store, "shop/mail").Arrive(job, order, "invoice")
	})
	runRecorded(t, store, "shop/invoice", order+"@2", func(*client.Job) error { return nil })
	runRecorded(t, store, "bank/audit", order, func(*client.Job) error { return nil })
	stock := client.NewJobs[string](store, "shop/stock")
	must(stock.Enqueue(t.Context(), "order", client.EnqueueOptions{Unique: order}))(t)
	pushInvoices(t, store, "shop/other", 1)

	p := open(t, url+"/#queues", 1280, 900)
	p.connectWith("secret-support")
	p.enter(".job-search input", order+kb.Enter)
	p.shows(".job-search", `shop/payment: order-4711 is done\.`+
		`\s+failed\s+began .*took \d+.m?s\s+worker web-1.*delivery 1\s+the bank is <b>down</b>`+
		`\s+succeeded.*delivery 2\s+\{"charge": 9223372036854775809, "note": "<img src=x> é"\}`+
		`\s+shop/invoice: order-4711 is done\.\s+succeeded[^:]*:\d\d:\d\d[^:]*no result`+
		`\s+shop/mail: order-4711 is pending\.\s+It waits for 1 of 2 parts, with 24.h left:\s+stock`+
		`\s+Its value:\s+"receipt"\s+shop/stock: order-4711 is waiting\.\s+Found in 4 of 5 queues`)
	q := cardQueue{p, url, "shop/mail"}
	q.pictures("order")
	p.everyLook("an order")

	p.run(`[...document.querySelectorAll(".found a")].find((a) => a.text === "shop/mail").click()`)
	p.shows(".detail .found", `order-4711 is pending`)
	p.shows(".detail .jobs", `"receipt".*named order-4711\s+24.h left`)
	p.says("Pending 1")
	q.pictures("pending")
	p.everyLook("a pending job")
	p.holds("no trouble",
		`!document.querySelector(".overview .chosen .badge, .detail .warning:not(:empty)")`)
}

func TestPipelineCard(t *testing.T) {
	t.Parallel()
	run := cardTests(t)
	put := func(q cardQueue, key, value string) {
		q.postTo("v1/txn", fields{"then": []fields{{"do": "put", "key": q.name + key, "value": value}}})
	}
	run("many-parts", func(q cardQueue) {
		parts := []string{"<i>\u202e"}
		for i := range 2000 {
			parts = append(parts, fmt.Sprintf("part-%04d", i))
		}
		addPending(q, connect(q, q.url), q.name, "big", time.Hour, parts...)
		q.openCard("")
		q.press(".jobs", "Show parts")
		q.shows(".found", `2,001 of 2,001 parts.*<i>\\u202e\s+part-0000.*part-0048\s+and 1,951 more`)
		q.pictures("many-parts")
	})
	run("name-of-dead-job", func(q cardQueue) {
		q.push("old", 1, fields{"unique": "o-1"})
		q.post("nack", fields{"lease": q.reserve().Lease, "dead": true})
		addPending(q, connect(q, q.url), q.name, "o-1", time.Hour, "a")
		q.openCard("&tab=pending")
		q.press(".jobs", "Show parts")
		q.shows(".found", `^o-1 is pending`)
	})
	run("expired", func(q cardQueue) {
		const counter = ".when/o-1/0123456789abcdef"
		put(q, ".runs/o-1@done", `{"job":1,"delivery":1}`) // of an earlier job
		put(q, ".when/o-1", `{"id":"0123456789abcdef","parts":2,"push":{"value":"1"},"alarm":"o-1#x"}`)
		put(q, counter+"/stock", "")
		q.postTo("v1/stacks/"+q.name+".dead/push", fields{"values": []string{"1"}, "unique": "o-1#x"})
		q.openCard("&unique=o-1")
		q.shows(".found", `^o-1 is dead.*did not arrive:\s+stock`)
		q.press(".found", "Delete")
		q.press("#question", "Delete the job")
		q.shows(".found", `^o-1 was removed.*did not arrive:\s+stock`)
		put(q, ".runs/o-1@done", `{"job":1000000,"delivery":1}`) // as after a requeue
		q.shows(".found", `^o-1 is done.*did not arrive:\s+stock`)
	})
	run("malformed", func(q cardQueue) {
		q.push("x", 1, nil)
		for i, record := range []string{
			`not JSON`, `null`, `[1]`, `{"worker":{},"began":7,"ended":"x","error":[],"job":"<b>"}`,
			`{"began":"+275760-09-14T00:00:00Z","error":"late"}`,
		} {
			put(q, fmt.Sprint(".runs/o@", i), record)
		}
		put(q, ".runs/o@done", `{"x":{"result":1}, "result" : [1e400, "\",}", {"a":1.10}] ,"job":3}`)
		for _, head := range []string{
			`{`, `{"id":7,"push":{}}`, `{"id":"` + strings.Repeat("f", 600) + `","push":1}`,
		} {
			put(q, ".when/o", head)
			q.openCard("")
			q.openCard("&unique=o")
			q.shows(".found", `^o is done.*(not a valid record.*){3}failed\s+failed\s+late\s+succeeded`+
				`\s+job 3\s+\[1e400, "\\",\}", \{"a": 1\.10\}\]$`)
		}
		put(q, ".when/o", `{"id":"f","parts":{},"push":{"value":[]},"alarm":3}`)
		put(q, ".when/o/f", "many")
		put(q, ".when/o/f/a", "")
		q.shows(".found", `^o is pending\.\s+It waits for 1 more:\s+a`)
	})
	run("many-runs", func(q cardQueue) {
		q.push("x", 1, nil)
		for batch := range 50 {
			var steps []fields
			for i := range 128 {
				key := fmt.Sprint(q.name, ".runs/o@", batch*128+i)
				steps = append(steps, fields{"do": "put", "key": key, "value": `{"error":"no"}`})
			}
			q.postTo("v1/txn", fields{"then": steps})
		}
		put(q, ".runs/o@done", `{"result":"at last"}`)
		q.openCard("&unique=o")
		q.shows(".found", `^o is done.*Only 25 of its runs.*"at last"$`)
	})
}

// No deletion on the dashboard takes the alarm of a pending job with it.
func TestPipelineAlarmsOutlastDeletions(t *testing.T) {
	t.Parallel()
	run := cardTests(t)
	// addAlarmBeforeDelete does the work of EnqueueWhen right before the page deletes a stack.
	addAlarmBeforeDelete := func(q cardQueue) {
		q.intercept(fmt.Sprintf(`if (body?.then?.some((step) => step.do === "delete") && !count++) {
			await call("POST", "v1/txn", { then: [{ do: "create", stack: %[1]q },
				{ do: "push", stack: %[1]q + ".dead", value: "1", unique: "o", delay_ms: 3600000 }] });
		}`, q.name))
	}
	wantDead := func(q cardQueue, letters, alarms int) {
		q.Helper()
		q.wantCount("dead jobs", q.describe(".dead").Size, letters)
		q.wantCount("alarms", q.describe(".dead").Delayed, alarms)
	}
	pushDead := func(q cardQueue) {
		q.postTo("v1/stacks/"+q.name+".dead/push", fields{"values": []string{"a", "b"}})
	}
	ways := map[string]func(cardQueue) (title string){
		"card": func(q cardQueue) string {
			q.name += ".dead"
			q.openCard("")
			q.press(".detail", "Delete queue")
			return "Delete the queue"
		},
		"data": func(q cardQueue) string {
			q.view("data")
			q.press(".choice", "All types")
			q.press("", "Refresh")
			q.press(".list", q.name+".dead")
			q.press(".detail", "Delete")
			return "Delete the list"
		},
	}
	for way, begin := range ways {
		run(way+"-pending", func(q cardQueue) {
			addPending(q, connect(q, q.url), q.name, "o", time.Hour, "a")
			pushDead(q)
			begin(q)
			q.answer("stores the alarms of pending jobs", "Delete the dead jobs")
			q.says("Deleted 2 jobs")
			wantDead(q, 0, 1)
		})
		run(way+"-race", func(q cardQueue) {
			pushDead(q)
			addAlarmBeforeDelete(q)
			q.press("#question", begin(q))
			q.says("Nothing was changed. The stack " + q.name + ".dead stays")
			wantDead(q, 2, 1)
		})
		run(way+"-unused", func(q cardQueue) {
			pushDead(q)
			q.press("#question", begin(q))
			q.says("Deleted")
			wantDead(q, 0, 0)
		})
	}
	run("dead-jobs", func(q cardQueue) {
		pushDead(q)
		addAlarmBeforeDelete(q)
		q.openCard("&tab=dead")
		q.press(".detail", "Delete dead jobs")
		q.press("#question", "Delete the dead jobs")
		q.says("Deleted 2 jobs")
		wantDead(q, 0, 1)
	})
	run("queue", func(q cardQueue) {
		addPending(q, connect(q, q.url), q.name, "o", time.Hour, "a")
		q.openCard("")
		q.press(".detail", "Delete queue")
		q.answer("Its pending jobs stay", "Delete the queue")
		q.says("Deleted the queue")
		wantDead(q, 0, 1)
	})
	run("emptied-queue", func(q cardQueue) {
		q.kill("mail", 1)
		q.post("requeue", fields{})
		q.openCard("")
		q.press(".detail", "Delete queue")
		q.press("#question", "Delete the queue")
		q.says("Deleted the queue")
		_, list := q.request("GET", "v1/queues?prefix="+q.name, nil)
		if strings.Contains(string(list), q.name) {
			q.Errorf("the queue is still listed: %s", list)
		}
	})
}
