package browser

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// createBusyQueues creates the queues tenant-00000 and so on, each with one running job.
func createBusyQueues(t testing.TB, store *client.Client, count int) {
	t.Helper()
	const writers = 50
	var running sync.WaitGroup
	for first := range writers {
		running.Go(func() {
			for i := first; i < count; i += writers {
				name := fmt.Sprintf("tenant-%05d", i)
				_, err := store.Push(t.Context(), name, [][]byte{[]byte("job")}, client.PushOptions{})
				if err == nil {
					_, err = store.Reserve(t.Context(), name, client.ReserveOptions{Lease: time.Hour})
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
}

// abandonQueue leaves seven jobs in a queue whose worker has finished one.
func abandonQueue(t testing.TB, store *client.Client, name string) {
	t.Helper()
	for range 8 {
		must(store.Push(t.Context(), name, [][]byte{[]byte("job")}, client.PushOptions{}))(t)
	}
	job := must(store.Reserve(t.Context(), name, client.ReserveOptions{Lease: time.Hour}))(t)
	must(store.Ack(t.Context(), name, job.Lease, client.WriteOptions{}))(t)
}

// awaitStuckQueue waits until the node at url reports a stuck queue.
func awaitStuckQueue(t testing.TB, url string) {
	t.Helper()
	poll.Eventually(t, "a stuck queue", func() bool {
		response := must(http.Get(url + "v1/queue-overview?limit=1"))(t)
		defer response.Body.Close()
		return strings.Contains(string(must(io.ReadAll(response.Body))(t)), `"stuck"`)
	}, poll.Every(500*time.Millisecond))
}

// createTroubledQueues creates one queue for each trouble. Their names sort last, and in the
// reverse order of their urgency.
func createTroubledQueues(t *testing.T, url string, store *client.Client) {
	t.Helper()
	ctx := t.Context()
	abandonQueue(t, store, "z-webhooks")

	retry := client.ReserveOptions{Lease: time.Hour, Backoff: time.Hour}
	group := strings.NewReader(`{"values":["1","2","3"],"group":"account-7","group_concurrency":1}`)
	response := must(http.Post(url+"v1/stacks/y-orders/push", "application/json", group))(t)
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Fatal(response.Status)
	}
	finishJobs(t, store, "x-mail", 1)
	pushInvoices(t, store, "x-mail", 5)
	for _, name := range []string{"y-orders", "x-mail", "x-mail", "x-mail", "x-mail", "x-mail"} {
		job := must(store.Reserve(ctx, name, retry))(t)
		must(store.Nack(ctx, name, job.Lease, client.WriteOptions{}))(t)
	}
	pushInvoices(t, store, "w-invoices.dead", 30)
	pushInvoices(t, store, "v-reports", 2)
	must(store.Pause(ctx, "v-reports", client.WriteOptions{}))(t)
}

// firstQueues waits until the list begins with these names and badges.
func (p *tab) firstQueues(want string) {
	p.Helper()
	p.wait("first queues "+want, fmt.Sprintf(`[...document.querySelectorAll(".overview .name")]
		.map((e) => e.innerText.replace(/\s+/g, " ")).join().startsWith(%q)`, want))
}

// inWindow waits until all of an element is inside the window.
func (p *tab) inWindow(element string) {
	p.Helper()
	p.wait(element+" inside the window", fmt.Sprintf(
		`((b) => b?.height > 0 && b.top >= 0 && b.bottom <= innerHeight)(
			document.querySelector(%q)?.getBoundingClientRect())`, element))
}

// visit loads a view in a window of so many pixels, without any state of the page before it.
func (p *tab) visit(hash string, width, height int64) {
	p.Helper()
	p.width = width
	p.height = height
	p.do(chromedp.EmulateViewport(width, height))
	p.run(fmt.Sprintf(`scrollTo(0, 0), history.replaceState(null, "", %q)`, hash))
	p.do(chromedp.Reload())
}

// checkCardKeepsPlace opens and closes the card of a name that is far down in the list.
func (p *tab) checkCardKeepsPlace(name string) {
	p.Helper()
	link := fmt.Sprintf(`[...document.querySelectorAll(".list .open")]
		.find((e) => e.textContent === %q)`, name)
	p.wait(name, "Boolean("+link+")")
	top := value[float64](p, fmt.Sprintf(
		`((e) => (e.scrollIntoView({ block: "center" }), e.getBoundingClientRect().top))(%s)`, link))
	p.holds("long way down", "scrollY > 500")
	isInPlace := fmt.Sprintf("Math.abs(%s.getBoundingClientRect().top - %f) < 3", link, top)
	p.press(".list", name)
	p.says("Delete queue")
	p.inWindow(".detail h2")
	if p.width > 900 {
		p.holds("row in its place beside the card", isInPlace)
	}
	p.press(".detail", "✕")
	p.wait("list alone", `!document.querySelector(".detail")`)
	p.holds("row in its place after the card", isInPlace)
	p.holds("focus on the row", "document.activeElement === "+link)
}

var listScreens = [][2]int64{{1280, 800}, {390, 720}, {740, 360}}

// Somebody on call finds the queues in trouble among 300. With -pictures, the test saves the list
// and a card at three sizes.
func TestQueueList(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store := connect(t, url)
	createTroubledQueues(t, url, store)
	createBusyQueues(t, store, 295)
	awaitStuckQueue(t, url)
	browser := open(t, url+"#cluster", 1280, 800)
	run := func(name string, test func(p *tab)) {
		t.Run(name, func(t *testing.T) { test(openIn(t, browser.ctx, url+"#cluster", 1280, 800)) })
	}
	const troubled = "z-webhooks stuck,y-orders blocked group,x-mail in backoff," +
		"w-invoices dead jobs,v-reports paused,tenant-00000,"

	run("trouble comes first", func(p *tab) {
		p.wait("page", "window.drystone")
		p.run(`new MutationObserver(() => {
			window.firstRow ||= document.querySelector(".overview .name")?.textContent.trim();
		}).observe(document.body, { childList: true, subtree: true })`)
		p.view("queues")
		p.firstQueues(troubled)
		p.holds("badge in the first frame of the list", `firstRow === "z-webhooksstuck"`)
		p.says("1\u00a0stuck, 1\u00a0with a blocked group, 1\u00a0in backoff, 1\u00a0with dead jobs")

		p.press(".list", "z-webhooks")
		p.wait("warning in the card", `/Jobs are waiting, but/.test(
			document.querySelector(".detail .warning")?.innerText)`)
		p.holds("single age", `document.querySelector(".detail").innerText.includes(
			"has waited " + document.querySelector(".chosen td:last-child").innerText + ",")`)
	})

	run("order, page and search survive a reload", func(p *tab) {
		p.visit("#queues", 1280, 800)
		p.press("thead", "delayed")
		p.firstQueues("x-mail in backoff,y-orders blocked group,tenant-00000,")
		p.press("thead", "queue")
		p.press("thead:has([aria-sort=ascending])", "queue")
		p.firstQueues("z-webhooks stuck,")
		p.enter(".search input", "tenant-001")
		p.firstQueues("tenant-00199,")
		p.inWindow(".pager")
		p.press(".pager", "Next")
		p.firstQueues("tenant-00149,")
		p.press(".list", "tenant-00148")
		p.do(chromedp.Reload())
		p.press(".detail", "✕")
		p.firstQueues("tenant-00149,")
		p.says("51–100 of 100")
		p.holds("search", `document.querySelector(".search input").value === "tenant-001"`)
		p.press(".overview", "Trouble first")
		p.firstQueues("tenant-00100,")
		p.view("queues")
		p.firstQueues(troubled)
		p.holds("empty search", `document.querySelector(".search input").value === ""`)
	})

	run("invalid links", func(p *tab) {
		p.visit("#queues?name=x-mail&db=abc&sort=constructor&page=99", 1280, 800)
		p.says("its database is “abc”, and not a number from 0 to 15")
		p.says("251–300 of 300")
		p.holds("list alone", `!document.querySelector(".detail")`)
	})

	run("card scrolls beside the list", func(p *tab) {
		p.visit("#queues?name=w-invoices", 1280, 800)
		p.firstQueues(troubled)
		p.wait("dead jobs", `document.querySelectorAll(".jobs li").length === 30`)
		p.run("scrollTo(0, 200)")
		must(chromedp.Call(p.ctx, input.DispatchMouseEvent, input.DispatchMouseEventParams{
			Type: input.DispatchMouseEventTypeMouseWheel, X: 800, Y: 400, DeltaX: 1, DeltaY: 5000,
		}))(p)
		p.inWindow(".jobs li:last-child")
		p.holds("list that has stayed", "scrollY === 200")
	})

	for _, screen := range listScreens {
		size := fmt.Sprintf("%dx%d", screen[0], screen[1])
		run("card keeps the place at "+size, func(p *tab) {
			p.visit("#queues", screen[0], screen[1])
			p.firstQueues(troubled)
			p.inWindow(".overview tbody .name")
			p.picture("queue-list-"+size+".png", "")
			p.checkCardKeepsPlace("tenant-00030")

			p.visit("#data", screen[0], screen[1])
			p.press(".choice", "Stacks 300")
			p.checkCardKeepsPlace("tenant-00030")

			p.visit("#queues?name=z-webhooks", screen[0], screen[1])
			p.says("Jobs are waiting, but")
			p.inWindow(".detail .warning")
			p.picture("queue-card-"+size+".png", "")
		})
	}
}

// BenchmarkStuckQueueOnScreen measures the time from a click on Queues until the stuck queue is
// the first row of the list.
func BenchmarkStuckQueueOnScreen(b *testing.B) {
	for _, count := range []int{300, 10_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			url := cluster(b, 1)
			store := connect(b, url)
			abandonQueue(b, store, "z-webhooks")
			createBusyQueues(b, store, count-1)
			awaitStuckQueue(b, url)
			p := open(b, url+"#cluster", 1280, 800)
			for b.Loop() {
				b.StopTimer()
				p.visit("#cluster", 1280, 800)
				p.says("commit index")
				b.StartTimer()
				p.view("queues")
				p.firstQueues("z-webhooks stuck,")
			}
		})
	}
}
