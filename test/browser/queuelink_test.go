package browser

import (
	"fmt"
	neturl "net/url"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/client"
)

// A queue and its tab have a URL, which survives a reload and Back, whatever bytes the name has.
func TestQueueLinks(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store, ctx := connect(t, url), t.Context()
	const markup = `shop/#1?&tab=dead +%41é<img src=x onerror="throw 1">`
	names := [][2]string{ // with how they are shown
		{markup, markup}, {"id:\xfe/#", `id:\xfe/#`}, {"id:\xff/#", `id:\xff/#`}, {"..", ".."},
	}
	for i, n := range names {
		jobs := [][]byte{fmt.Append(nil, "Waiting-", i), fmt.Append(nil, "Reserved-", i)}
		must(store.Push(ctx, n[0], jobs, client.PushOptions{}))(t)
		must(store.Reserve(ctx, n[0], client.ReserveOptions{Lease: time.Hour}))(t)
	}
	p := open(t, url+"#queues", 1440, 700)
	shows := func(i int, tab string) {
		t.Helper()
		p.wait(tab+" of "+names[i][1], fmt.Sprintf(`((card) =>
			card?.querySelector("h2").innerText === %q && card.innerText.includes("%s-%d") &&
			card.querySelector("[aria-pressed=true]").innerText.startsWith(%[2]q)
		)(document.querySelector(".detail"))`, names[i][1], tab, i))
	}
	for i, n := range names[:2] {
		p.press(".list", n[1])
		shows(i, "Waiting")
		p.press(".detail", "Reserved 1")
		shows(i, "Reserved")
		p.do(chromedp.Reload())
		shows(i, "Reserved")
		p.run("history.back()")
		shows(i, "Waiting")
		p.run("history.back()")
		p.wait("list alone", `!document.querySelector(".detail")`)
	}

	// An alert encodes the name as a query does. Its link also leaves the model.
	p.show("drystone.model(3)")
	follow := func(query string) { p.run(fmt.Sprintf("location.hash = %q", "#queues?"+query)) }
	for i, n := range names {
		follow("tab=reserved&db=0&name=" + neturl.QueryEscape(n[0]))
		shows(i, "Reserved")
	}
	if width := value[int64](p, `document.querySelector(".detail").offsetWidth`); width < p.width*2/3 {
		t.Errorf("the open queue has %d of %d px", width, p.width)
	}
	follow("name=..&tab=constructor")
	shows(3, "Waiting")
	follow("name=100%zz/ü")
	p.says("100%zz/ü")
	p.says("Database 0 has no such queue.")
}
