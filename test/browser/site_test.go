package browser

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// openSite serves the folder of `make site` below a path, and opens it. The test fails on any
// request that fails or leaves that path, and on any error in the console.
func openSite(t *testing.T) (p *tab, url, dir string) {
	t.Helper()
	dir = t.TempDir()
	build := exec.Command("go", "run", "-C", "../../tools", "-buildvcs=false", "./site", "-out", dir)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	const path = "/a/course/raft/"
	server := httptest.NewServer(http.StripPrefix(path, http.FileServer(http.Dir(dir))))
	t.Cleanup(server.Close)
	url = server.URL + path
	p = open(t, url, 1366, 768)
	p.says("Learn Raft")
	err := chromedp.Listen(p.ctx, func(event any) {
		p.mu.Lock()
		defer p.mu.Unlock()
		switch e := event.(type) {
		case *network.EventRequestWillBeSent:
			if !strings.HasPrefix(e.Request.URL, url) {
				p.seen = append(p.seen, "a request outside the site: "+e.Request.URL)
			}
		case *network.EventResponseReceived:
			if e.Response.Status >= 400 {
				p.seen = append(p.seen, fmt.Sprint(e.Response.URL, ": status ", e.Response.Status))
			}
		case *network.EventLoadingFailed:
			if !e.Canceled { // by the next navigation
				p.seen = append(p.seen, "a request failed: "+e.ErrorText)
			}
		case *runtime.EventConsoleAPICalled:
			p.seen = append(p.seen, fmt.Sprint("a call of console.", e.Type))
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	p.load(url) // again, now that every request is checked
	p.says("Learn Raft")
	return p, url, dir
}

// load opens a link as a new document, even if only its fragment is new.
func (p *tab) load(url string) {
	p.Helper()
	p.do(chromedp.Navigate("about:blank"), chromedp.Navigate(url))
}

// links returns the links of a kind in the page's lists, of which there must be at least so many.
func (p *tab) links(kind string, atLeast int) []string {
	p.Helper()
	links := value[[]string](p,
		`[...document.querySelectorAll('.links a[href^="#`+kind+`="]')].map((a) => a.href)`)
	if len(links) < atLeast {
		p.Fatalf("the links of the kind %s are only %q", kind, links)
	}
	return links
}

// showsKind waits until the header says that it shows a real cluster, a recording or the model.
func (p *tab) showsKind(kind string) {
	p.Helper()
	p.wait(kind, fmt.Sprintf(`((e) => e?.checkVisibility() && e.innerText === %q)(
		document.querySelector(".kind"))`, kind))
}

func TestSiteLessons(t *testing.T) {
	t.Parallel()
	p, _, _ := openSite(t)
	p.load(p.links("lesson", 9)[0])
	p.showsKind("Model")
	p.takeLessons(t, "model", nil)
	p.says("Learn Raft")
	p.do(chromedp.Click(chromedp.CSS(`a[href="#model5"]`)))
	p.showsKind("Model")
	for _, tab := range []string{"Try it", "State", "Lessons", "Rules", "Faults", "Numbers"} {
		p.press(".tabs", tab)
		p.show("")
	}
	p.press("#top", "Home")
	p.says("Learn Raft")
	p.picture("welcome.png", "")
}

func TestSiteRules(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	p, url, dir := openSite(t)
	p.everyLook("the welcome")
	for _, link := range p.links("rule", 5) {
		p.load(link)
		p.playRule(true)
		p.press(".rule", "Now with the rule")
		p.playRule(false)
	}
	p.everyLook("a rule")
	p.onBothScreens(func() {
		p.showsKind("Recording")
		p.picture(fmt.Sprintf("rule-%d.png", p.width), "")
	})
	p.press(".rule", "Back")
	p.says("4 of 5")
	p.press(".rule", "← All rules")
	p.says("Learn Raft")
	p.run("history.back()")
	p.says("The rule is in place")
	p.load(url + "#rule=none")
	p.says("There is no such rule")

	response := must(http.Get(url + "licences.txt"))(t)
	defer response.Body.Close()
	licences := string(must(io.ReadAll(response.Body))(t))
	for _, name := range []string{"preact", "htm", "figtree"} {
		if !strings.Contains(licences, "page/vendor/"+name) {
			t.Errorf("the site lacks the licence of %s", name)
		}
	}

	ctx, cancel := chromedp.NewContext(p.ctx) // unchecked, since the browser refuses its modules
	defer cancel()
	if err := chromedp.Do(ctx, chromedp.Navigate("file://"+dir+"/index.html")); err != nil {
		t.Fatal(err)
	}
	(&tab{TB: t, ctx: ctx}).says("This folder needs a web server")
}
