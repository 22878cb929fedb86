package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// serveHistory replaces the node's replies to requests for a history. The samples are an expression
// for an array of [seconds ago, waiting, done, failed, held], or null for a 404. The clock of that
// node is three hours behind the browser's.
func (p *tab) serveHistory(samples string) {
	p.Helper()
	p.wait("page", "window.drystone")
	p.run(fmt.Sprintf(`{
		const call = (window.realCall ||= drystone.source.call.bind(drystone.source));
		const samples = %s, behindMs = 3 * 3600e3;
		served = Date.now();
		asked = [];
		drystone.source.call = async (method, path, ...rest) => {
			if (!path.includes("/history")) return call(method, path, ...rest);
			asked.push(path);
			if (!samples) return call(method, "v1/no-such-route");
			const received = Date.now();
			const headers = new Headers({ Date: new Date(received - behindMs).toUTCString() });
			return { status: 200, received, headers, body: { samples: samples.map(
				([ago, waiting, done, failed, held]) => ({ waiting, done, failed, held,
					at: new Date(served - behindMs - 1000 * ago).toISOString() })) } };
		};
	}`, samples))
}

// charts waits until the captions of all charts match a regular expression.
func (p *tab) charts(pattern string) {
	p.Helper()
	p.wait("charts "+pattern, fmt.Sprintf(`RegExp(%q).test([...document.querySelectorAll(
		".charts figcaption > *")].map((e) => e.innerText).join())`, pattern))
}

// holds checks an expression without waiting for it.
func (p *tab) holds(what, expression string) {
	p.Helper()
	if !value[bool](p, expression) {
		p.Errorf("no %s; the page says:\n%s", what, value[string](p, "document.body.innerText"))
	}
}

// hover moves the mouse to a share of the first chart's width.
func (p *tab) hover(share float64) {
	p.Helper()
	at := value[[]float64](p, fmt.Sprintf(`((b) => [b.x + %f * b.width, b.y + 10])(
		document.querySelector(".plot").getBoundingClientRect())`, share))
	p.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, at[0], at[1]))
}

// The charts and the warning of an open queue reach back to before the page was opened. A gap
// breaks the line, and the jobs that were done in it make no bar.
func TestHistoryOfOpenQueue(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store := connect(t, url)
	finishJobs(t, store, "mail", 50)
	pushInvoices(t, store, "mail", 8)
	p := open(t, url+"#queues", 1400, 800)
	p.failJob("mail", "smtp: timeout")
	// The page must not have seen the queue before that failure.
	p.do(chromedp.Reload())
	p.serveHistory(`[[3000, 900, 0, 0], [2985, 900, 4, 0], [2970, 900, 4, 0],
		...Array.from({ length: 80 }, (_, i) => [1200 - 15 * i, 7, 50, i < 40 ? 0 : 1])]`)
	p.queues("mail 0 7 0 0 1")
	p.holds("list without requests for histories", "asked.length === 0")
	p.press(".list", "mail")
	p.charts(`^Waiting: 7,peak 900,Done: 0 in [67]\d\u00a0s,50 in all,` +
		`Failed: 0 in [67]\d\u00a0s,1 in all$`)
	p.holds("request for the open queue", `asked[0] === "v1/stacks/mail/history?db=0"`)
	const shapes = `document.querySelector(%q).getAttribute("d").split("M").length - 1 === %d`
	p.holds("line in two parts", fmt.Sprintf(shapes, ".waiting path + path", 2))
	p.holds("single bar of done jobs", fmt.Sprintf(shapes, ".done path", 1))
	p.holds("single bar of failed jobs", fmt.Sprintf(shapes, ".failed path", 1))
	p.holds("axis on the browser's clock", `[-3000, 3000].some((error) =>
		document.querySelector(".axis span").innerText ===
		new Date(served - 3000e3 + error).toTimeString().slice(0, 5))`)
	p.wait("stall since the gap", `/none was done for at least 2[012]\u00a0min/.test(
		document.querySelector(".detail .warning")?.innerText)`)

	p.hover(0.001)
	p.charts(`^Waiting: 900,\d\d:\d\d:\d\d,Done: 4 in 30\u00a0s,[\d:]+,Failed: 0 in 30\u00a0s,`)
	p.hover(-0.1)
	p.charts(`^Waiting: 7,peak 900,`)
	p.run(`document.querySelector(".plot").focus()`)
	p.do(chromedp.KeyEvent(kb.Home))
	p.charts(`^Waiting: 900,\d`)
	for range 3 {
		p.show("")
		p.do(chromedp.KeyEvent(kb.ArrowRight))
	}
	p.charts(`^Waiting: 7,[\d:]+,Done: 0 in `)
	p.run(`document.activeElement.blur()`)

	p.press(".detail", "Dead 1")
	p.says("smtp: timeout")
	p.uncut("history")
	p.onBothScreens(func() {
		p.holds("dead job on the first screen",
			`document.querySelector(".jobs li").getBoundingClientRect().bottom + scrollY < innerHeight`)
	})
	p.accessible("history")
	if *pictures != "" {
		p.close()
		pictureOfQueues(t)
	}
}

// The stall of a queue begins after its pause. A swipe across a chart leaves no sample picked.
func TestHistoryAfterPauseAndSwipe(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store := connect(t, url)
	finishJobs(t, store, "mail", 5)
	pushInvoices(t, store, "mail", 7)
	p := open(t, url+"#queues", 1400, 800)
	p.serveHistory(`Array.from({ length: 80 }, (_, i) => [1200 - 15 * i, 7, 5, 0, i < 58])`)
	p.press(".list", "mail")
	p.wait("stall since the resume", `/none was done for at least [5-9]\u00a0min/.test(
		document.querySelector(".detail .warning")?.innerText)`)

	// A slow rate excuses the wait of a healthy queue, but not of one whose jobs all fail.
	p.run(`import("./page/rates.js").then(({ prependHistory, ratesOf, sampleRates }) => {
		stalls = [0, 0.75].map((failuresPerStep) => {
			const failed = (step) => Math.floor(step * failuresPerStep);
			const past = Array.from({ length: 80 }, (_, i) =>
				({ at: 15e3 * i, waiting: 7, done: 5, failed: failed(i), held: true }));
			const queue = { db: 0, name: "rate " + failuresPerStep, waiting: 7, done: 5,
				failed: failed(80), oldest_ms: 1200e3, throttled_ms: 5000 };
			for (const at of [1200e3, 1201e3]) {
				sampleRates(queue, at);
				prependHistory(queue, past);
			}
			return Math.floor((ratesOf(queue).stalledMs || 0) / 60e3);
		});
	})`)
	p.wait("stalls under a rate", "window.stalls")
	p.holds("stall of 19 minutes for the failing queue alone", `stalls.join() === "0,19"`)

	must(chromedp.Call(p.ctx, emulation.SetTouchEmulationEnabled,
		emulation.SetTouchEmulationEnabledParams{Enabled: true}))(t)
	p.swipe(".plot", 60)
	p.charts(`^Waiting: 7,\d\d:\d\d:\d\d,`)
	// The browser ignores a tap that ends the momentum of a swipe.
	poll.Eventually(t, "a tap elsewhere ends the pick", func() bool {
		p.swipe(".detail h2", 0)
		return value[bool](p, "!drystone.memory.chartAt")
	}, poll.Every(500*time.Millisecond))
	p.charts(`^Waiting: 7,peak 7,`)
}

// swipe touches an element, moves the finger to the right by so many pixels, and lifts it.
func (p *tab) swipe(selector string, pixels float64) {
	p.Helper()
	at := value[[]float64](p, fmt.Sprintf(`((b) => [b.x + 10, b.y + 8])(
		document.querySelector(%q).getBoundingClientRect())`, selector))
	events := []input.DispatchTouchEventParams{
		{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: at[0], Y: at[1]}}},
		{Type: "touchMove", TouchPoints: []*input.TouchPoint{{X: at[0] + pixels, Y: at[1]}}},
		{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}},
	}
	for _, event := range events {
		if _, err := chromedp.Call(p.ctx, input.DispatchTouchEvent, event); err != nil {
			p.Fatal(err)
		}
	}
}

// A history without totals has only the chart of waiting jobs. Without a history, the charts appear
// with the page's second sample.
func TestHistoryIncomplete(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store := connect(t, url)
	p := open(t, url+"#queues", 1400, 800)
	p.serveHistory(`[[35, 40], [20, 60], [5, 0]]`)
	p.run(`location.hash = "#queues?name=celery&db=1"`)
	p.charts(`^Waiting: 0,peak 60$`)
	p.holds("request with the database", `asked[0] === "v1/stacks/celery/history?db=1"`)

	for _, c := range []struct{ name, samples string }{{"old", "null"}, {"new", "[]"}} {
		p.serveHistory(c.samples)
		// While isFrozen is set, all samples of the page have the same time.
		p.run(`{
			const call = drystone.source.call;
			isFrozen = true;
			drystone.source.call = async (...args) => {
				const reply = await call(...args);
				return isFrozen ? { ...reply, received: served } : reply;
			};
		}`)
		p.refresh() // discards the replies to earlier requests
		p.show("")
		pushInvoices(t, store, c.name, 3)
		p.press(".list", c.name)
		p.says("Waiting 3")
		p.wait("reply without a history", "asked.length > 0 && drystone.memory.loaded.history.reply")
		p.show("")
		p.holds("card without charts or errors", `!document.querySelector(".charts, [role=alert]")`)
		p.run("isFrozen = false")
		finishJobs(t, store, c.name, 2)
		p.charts(`^Waiting: 3,peak \d,Done: 2 in \d+\u00a0s,2 in all,Failed: 0 in `)
	}
}

// pictureOfQueues takes the README's first picture. A queue grows, drains and fails for five
// minutes before the page is opened, and the first view must show all three.
func pictureOfQueues(t *testing.T) {
	url := cluster(t, 3)
	store, ctx := connect(t, url), t.Context()
	sizes := map[string]int{"exports": 12, "invoices": 87, "payments": 9, "reminders": 140,
		"reports": 6, "search-index": 55, "thumbnails": 115, "webhooks": 41}
	for name, size := range sizes {
		finishJobs(t, store, name, 1)
		pushInvoices(t, store, name, size)
		for range size % 5 {
			must(store.Reserve(ctx, name, client.ReserveOptions{Lease: time.Hour}))(t)
		}
	}
	// work pushes jobs to the queue "mail", and then finishes and fails some of its oldest.
	work := func(pushed, done, failed int) {
		pushInvoices(t, store, "mail", pushed)
		for i := range done + failed {
			o := client.ReserveOptions{End: client.Bottom, Lease: time.Hour}
			lease := must(store.Reserve(ctx, "mail", o))(t).Lease
			if i < done {
				must(store.Ack(ctx, "mail", lease, client.WriteOptions{}))(t)
			} else {
				must(store.Nack(ctx, "mail", lease, client.WriteOptions{}))(t)
			}
		}
	}
	ticks := time.Tick(time.Second)
	for seconds := range 300 {
		<-ticks
		wave := seconds / 15 * 7 % 3
		switch {
		case seconds < 120:
			work(15, 3+wave, 0)
		case seconds < 220:
			work(2, 11+wave, 0)
		default:
			work(3, 0, 5+wave)
		}
	}
	for _, cause := range []string{"smtp: 550 no such mailbox",
		"exit status 1\n  File \"send.py\", line 12\nKeyError: 'address'",
		"render the PDF: context deadline exceeded"} {
		o := client.ReserveOptions{End: client.Bottom, Lease: time.Hour, MaxDeliveries: 1}
		lease := must(store.Reserve(ctx, "mail", o))(t).Lease
		must(store.NackWith(ctx, "mail", lease, client.NackOptions{Error: cause}))(t)
	}

	p := open(t, url+"#queues?name=mail&tab=dead", 1400, 800)
	p.charts(`^Waiting: \d+,peak 1,\d+,Done: 0 in \d+\u00a0s,[\d,]+ in all,Failed: \d+ in `)
	p.holds("bars of done jobs, and then of failed jobs", `(([done, failed]) => done.width > 100 &&
		failed.width > 50 && failed.x > done.x + 100)([".done path", ".failed path"].map(
		(bars) => document.querySelector(bars).getBBox()))`)
	p.says("Jobs are failing")
	p.says("no such mailbox")
	p.uncut("first-view")

	for round := range 12 { // the workers of all other queues but one finish jobs
		work(3, 0, 6)
		for name, size := range sizes {
			if name != "thumbnails" {
				finishJobs(t, store, name, 1+round*size%4)
			}
		}
		<-ticks
	}
	p.press("thead", "waiting") // the open queue comes first
	p.width, p.height = 1280, 720
	p.picture("queues.webp", "")
}
