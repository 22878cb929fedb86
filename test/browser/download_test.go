package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The page exports all pages of a search, within its token's prefix, and saves no cut export.
func TestExport(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	root := auth.Grant{Name: "root", Role: operation.Admin}
	shop := auth.Grant{Name: "shop", Role: operation.Reader, Prefix: "shop/"}
	if err := os.WriteFile(tokens, []byte(root.Line("root")+shop.Line("shop")), 0o600); err != nil {
		t.Fatal(err)
	}
	url := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--tokens", tokens}}).Node(1).URL()
	store := must(client.New(client.Options{Endpoints: []string{url}, Token: "root"}))(t)
	defer store.Close()
	keys := []string{"mail/a", "shop/a", "shop/b"}
	for i := range 51 {
		keys = append(keys, fmt.Sprint("shop/a&", i))
	}
	for _, key := range keys {
		must(store.Put(t.Context(), key, []byte("v"), client.PutOptions{}))(t)
	}
	must(store.CreateStack(t.Context(), "shop/a&stack", client.WriteOptions{}))(t)

	p := open(t, url+"/#data", 1280, 800)
	p.wait("dialog", `document.querySelector("#login")?.open`)
	p.do(chromedp.SendKeys(chromedp.CSS("#login input"), "shop"))
	p.press("#login", "Connect")
	p.says("shop/a&1")
	p.run(`const create = URL.createObjectURL;
		URL.createObjectURL = (blob) => { window.blob = blob; return create(blob); };
		HTMLAnchorElement.prototype.click = async function () {
			window.saved = this.download + "\n" + await window.blob.text();
		}`)
	wantSaved := func(objects int) {
		t.Helper()
		p.press(".tools", "Export")
		p.wait("a file", `Boolean(window.saved)`)
		saved := value[string](p, `window.saved`)
		if strings.Count(saved, `"name"`) != objects || !strings.Contains(saved, ".jsonl\n{") {
			t.Errorf("want %d objects in %s", objects, saved)
		}
		p.run(`window.saved = window.blob = ""`)
	}
	wantSaved(53)
	p.do(chromedp.SendKeys(chromedp.CSS(".search input"), "shop/a&"+kb.Enter))
	p.wait("the result of the search", `document.body.innerText.includes("shop/a&1") &&
		!/shop\/a\s/.test(document.body.innerText)`)
	wantSaved(51)
	p.press(".choice", "All types")
	p.wait("all types", `Boolean(document.querySelector(".objects"))`)
	wantSaved(52)

	p.run(`Response.prototype.blob = async function () {
		return new Blob([(await this.text()).slice(0, -9)]);
	}`)
	p.press(".tools", "Export")
	if p.says("nothing was saved"); value[bool](p, `Boolean(window.blob)`) {
		t.Error("a cut export was saved")
	}
}

// The page's export has the pauses, limits and unique names of a queue.
func TestExportHasDetails(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store, ctx := connect(t, url), t.Context()
	must(store.SetLimit(ctx, "mail", client.QueueLimit{Concurrency: 5}, client.WriteOptions{}))(t)
	must(store.PushUnique(ctx, "mail", "receipt-17", []byte("v"), client.UniqueOptions{}))(t)
	must(store.Pause(ctx, "mail", client.WriteOptions{}))(t)
	p := open(t, url+"#data", 1400, 800)
	p.run(`const create = URL.createObjectURL;
		URL.createObjectURL = (blob) => { window.blob = blob; return create(blob); };
		HTMLAnchorElement.prototype.click = async () => { window.saved = await window.blob.text(); }`)
	p.press(".choice", "Stacks 1")
	p.says("top item")
	p.press(".tools", "Export")
	p.wait("a file", `Boolean(window.saved)`)
	saved := value[string](p, `window.saved`)
	for _, detail := range []string{`"paused":true`, `"concurrency":5`, `"receipt-17"`} {
		if !strings.Contains(saved, detail) {
			t.Errorf("the export lacks %s: %s", detail, saved)
		}
	}
	p.uncut("export")
}
