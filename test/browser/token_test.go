package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The page asks for a token, shows what its role allows, and keeps it for its own tab.
func TestToken(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "tokens")
	save := func(grants ...auth.Grant) {
		lines := ""
		for _, g := range grants {
			lines += g.Line("secret-" + g.Name)
		}
		if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	save(auth.Grant{Name: "prom", Role: operation.Monitor},
		auth.Grant{Name: "root", Role: operation.Admin}, auth.Grant{Name: "look", Role: operation.Reader},
		auth.Grant{Name: "shop", Role: operation.Writer, Prefix: "shop/"})
	url := proc.Start(t, proc.Options{Flags: []string{"--tokens", path}}).Node(1).URL() + "/#raft"
	store := must(client.New(client.Options{Endpoints: []string{url[:len(url)-len("/#raft")]},
		Token: "secret-root"}))(t)
	defer store.Close()
	must(store.Put(t.Context(), "colour", []byte("red"), client.PutOptions{}))(t)
	p := open(t, url, 1280, 800)
	login := func(name string) {
		p.wait("dialog", `document.querySelector("#login")?.open`)
		p.do(chromedp.SendKeys(chromedp.CSS("#login input"), "secret-"+name))
		p.press("#login", "Connect")
	}
	shows := func(tabs string) {
		p.says("All 3 nodes respond")
		p.wait("tabs "+tabs, fmt.Sprintf(
			`[...document.querySelectorAll("[role=tab]")].map((b) => b.innerText).join() === %q`, tabs))
	}
	login("wrong")
	p.says("This node does not accept that token")
	p.picture("token.png", "")

	login("prom")
	shows("Lessons,Rules")
	p.view("cluster")
	p.says("commit index")
	p.view("raft")
	p.picture("token-metrics.png", "")
	p.press(".source", "Forget token")

	login("shop")
	shows("Try it,State,Lessons,Rules")
	p.press("#panel", "Push")
	p.says("stack size 1")
	p.says("Bearer $DRYSTONE_TOKEN")
	pushInvoices(t, store, "shop/jobs", 2)
	pushInvoices(t, store, "bank/jobs", 1)
	p.failJob("shop/jobs", "out of stock")
	p.view("queues")
	p.queues("shop/jobs 0 1 0 0 1", "shop/drystone-demo 0 1 0 0 0")
	p.press(".list", "shop/jobs")
	p.press(".detail", "Dead 1")
	p.says("out of stock")
	p.view("raft")
	p.press(".source", "Forget token")

	login("look")
	shows("State,Lessons,Rules")
	p.says("shop/jobs")
	p.changesNothing()
	p.press(".source", "Forget token")

	login("root")
	shows("Try it,State,Lessons,Rules,Faults,Numbers")
	p.do(chromedp.Reload())
	p.wait("messages", "window.drystone?.recording.flights.length > 0")
	if value[bool](p, `/secret-/.test([document.body.innerHTML, location, document.cookie,
		JSON.stringify(localStorage), performance.getEntries().map((e) => e.name)].join())`) {
		t.Error("the token is in the page, a URL, a cookie or the local storage")
	}
	other := openIn(t, p.ctx, url, 1280, 800)
	other.says("This cluster requires a token")
	other.close()

	save()
	p.says("It may be mistyped or revoked")
}

// changesNothing checks that no view offers a write, and that the node refuses those that a script
// sends with the page's token.
func (p *tab) changesNothing() {
	p.Helper()
	for view, name := range map[string]string{"cluster": "", "data": "colour", "queues": "shop/jobs"} {
		p.view(view)
		if name != "" {
			p.press(".list", name)
		}
		p.wait("content of "+view, `document.querySelector(".member, .detail :is(textarea, td)")`)
		if view == "queues" {
			p.press(".detail", "Dead 1")
			p.says("out of stock")
		}
		if offer := value[string](p, `[...document.querySelectorAll(
			".view :is(.strong, .danger, .member button, .editor :read-write, .queues .detail .buttons)")]
			.map((e) => e.outerHTML).join()`); offer != "" {
			p.Errorf("%s offers %s", view, offer)
		}
	}
	statuses := value[string](p, `Promise.all([["PUT", "v1/kv/colour", "x"], ["DELETE", "v1/kv/colour"],
		["POST", "v1/stacks/shop%2Fjobs/requeue", {}], ["DELETE", "v1/stacks/shop%2Fjobs"],
		["POST", "v1/leader/transfer", { to: 2 }],
	].map(async (call) => (await drystone.source.call(...call)).status)).then(String)`)
	if statuses != "403,403,403,403,403" {
		p.Errorf("writes with a read token get %s", statuses)
	}
	p.view("raft")
}
