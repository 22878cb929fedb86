// Package browser tests the page of a node in a real browser. It is a module of its own, since
// users need none of this.
package browser

import (
	"context"
	"flag"
	"fmt"
	neturl "net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

var thorough = flag.Bool("thorough", false, "also take the lessons on three nodes, and run axe at "+
	"a phone's width; with -pictures, save each screen that axe checks")

// maxWait is for machines that do a lot besides.
const maxWait = 2 * time.Minute

// tab is a page that is open in a browser of its own.
type tab struct {
	testing.TB
	ctx           context.Context
	close         func()
	width, height int64
	mu            sync.Mutex
	asked         int      // requests to the nodes
	seen          []string // complaints of the browser, and addresses that are not a node's
}

// open opens a page of a node, in a window of so many pixels. The test fails if the browser
// complains of anything, or asks a host that is not this machine.
func open(t testing.TB, url string, width, height int, more ...chromedp.ExecAllocatorOption) *tab {
	t.Helper()
	port := must(strconv.Atoi(must(neturl.Parse(url))(t).Port()))(t)
	var ports []string // any may be drawn; those of `dev` are 10,000 apart
	for other := port % 10_000; other < 1<<16; other += 10_000 {
		ports = append(ports, strconv.Itoa(other))
	}
	flags := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.Flag("explicitly-allowed-ports", strings.Join(ports, ",")),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-gpu", true),
		chromedp.WindowSize(width, height), chromedp.WSURLReadTimeout(maxWait))
	if os.Geteuid() == 0 { // Chromium does not start as root with its sandbox
		flags = append(flags, chromedp.NoSandbox)
	}
	ctx, cancel := chromedp.NewExecAllocator(t.Context(), append(flags, more...)...)
	t.Cleanup(cancel)
	return openIn(t, ctx, url, width, height)
}

// openIn opens a page in a tab of a browser: ctx is that of another tab, or of a browser to start.
func openIn(t testing.TB, ctx context.Context, url string, width, height int) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	p := &tab{TB: t, ctx: ctx, close: cancel, width: int64(width), height: int64(height)}
	err := chromedp.Listen(ctx, func(event any) {
		p.mu.Lock()
		defer p.mu.Unlock()
		switch e := event.(type) {
		case *runtime.EventExceptionThrown:
			p.seen = append(p.seen, fmt.Sprint(e.ExceptionDetails.Text, e.ExceptionDetails.Exception))
		case *log.EventEntryAdded: // a refused script, style or request among them
			if e.Entry.Level == log.EntryLevelError && e.Entry.Source != log.EntrySourceNetwork {
				p.seen = append(p.seen, e.Entry.Text)
			}
		case *network.EventRequestWillBeSent:
			if u := e.Request.URL; strings.HasPrefix(u, "http://127.0.0.1:") ||
				strings.HasPrefix(u, "https://127.0.0.1:") || strings.HasPrefix(u, "http://localhost:") {
				p.asked++
			} else if !strings.HasPrefix(u, "blob:") {
				p.seen = append(p.seen, "a request to "+u)
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.asked == 0 {
			t.Error("the browser tells of no request, so nobody would notice one to another host")
		}
		for _, complaint := range p.seen {
			t.Error(complaint)
		}
	})
	if _, err := chromedp.Call(ctx, log.Enable, cdp.Empty{}); err != nil {
		t.Fatal(err)
	}
	if _, err := chromedp.Call(ctx, network.Enable, network.EnableParams{}); err != nil {
		t.Fatal(err)
	}
	p.do(chromedp.Navigate(url))
	return p
}

func (p *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	p.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, maxWait)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.Fatal(err)
	}
}

// value is what an expression, or the promise that it is, comes to.
func value[T any](p *tab, expression string) T {
	p.Helper()
	v, err := chromedp.Run(p.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		p.Fatalf("%s: %v", expression, err)
	}
	return v
}

func (p *tab) run(script string) {
	p.Helper()
	value[chromedp.Void](p, script)
}

// wait waits until an expression holds. drystone is the page's App.
func (p *tab) wait(what, expression string) {
	p.Helper()
	err := chromedp.Do(p.ctx, chromedp.Poll[chromedp.Void](expression,
		chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(maxWait)))
	if err != nil {
		p.Fatalf("no %s: %v; the page says:\n%s", what, err,
			value[string](p, "document.body.innerText"))
	}
}

// watch has the page look at an expression after each frame, from when a script calls look(). saw
// says whether it has held.
func (p *tab) watch(expression string) {
	p.Helper()
	p.run(fmt.Sprintf(`saw = false, look = () => {
		const { tick } = drystone;
		drystone.tick = (now) => {
			tick.call(drystone, now);
			if (%s) saw = true, drystone.tick = tick;
		};
	}`, expression))
}

// key presses a key, and waits until an expression holds in a frame after it. wait is not enough:
// it may find the scene from before the key, or come too late for what lasts only a while.
func (p *tab) key(key, what, expression string) {
	p.Helper()
	p.watch(expression)
	p.run(`addEventListener("keydown", look, { once: true })`)
	p.do(chromedp.KeyEvent(key))
	p.wait(fmt.Sprintf("%s after %q", what, key), "saw")
}

// show runs a script, and waits until the page has drawn what it did. Until then the scene and the
// panels are those from before.
func (p *tab) show(script string) {
	p.Helper()
	p.watch("true")
	p.run(script + "\ndrystone.draw(), look()")
	p.wait("next frame", "saw")
}

// says waits for words on the page.
func (p *tab) says(words string) {
	p.Helper()
	p.wait(fmt.Sprintf("%q", words), fmt.Sprintf("document.body.innerText.includes(%q)", words))
}

// press clicks the first button or queue with this text, below an element. It finds and clicks in
// one step, since a frame in between may take the button away.
func (p *tab) press(below, text string) {
	p.Helper()
	button := fmt.Sprintf(`[...document.querySelectorAll(%q)].find(
		b => b.innerText.trim() === %q && !b.disabled)`, below+" :is(button, a.open)", text)
	p.wait("button "+text, "((b) => b && (b.click(), true))("+button+")")
}

// enter replaces the text of a field.
func (p *tab) enter(field, text string) {
	p.Helper()
	p.wait("field "+field, fmt.Sprintf(
		"((e) => e && (e.focus(), e.select(), true))(document.querySelector(%q))", field))
	p.do(chromedp.KeyEvent(text))
}

// view opens a view by its link.
func (p *tab) view(id string) {
	p.Helper()
	p.do(chromedp.Click(chromedp.CSS(fmt.Sprintf(`nav a[href="#%s"]`, id))))
	p.wait("view "+id, fmt.Sprintf("drystone.view === %q", id))
}

// must fails a test if a call has failed, and returns its result.
func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// connect returns a client that is closed with the test.
func connect(t testing.TB, urls ...string) *client.Client {
	t.Helper()
	c := must(client.New(client.Options{Endpoints: urls}))(t)
	t.Cleanup(func() { c.Close() })
	return c
}

// cluster starts some nodes, and returns the address of the first.
func cluster(t testing.TB, nodes int) string {
	t.Helper()
	base := proc.FreeBase(t, nodes)
	proc.StartDev(t, proc.Binary(t), t.TempDir(), "--base-port", strconv.Itoa(base),
		"--nodes", strconv.Itoa(nodes))
	return fmt.Sprintf("http://127.0.0.1:%d/", base+1)
}
