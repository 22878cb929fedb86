package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/drystone-store/drystone/client"
)

// An edit changes only the bytes that the user has touched.
func TestEditKeepsBytes(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store, ctx := connect(t, url), t.Context()
	type edit struct {
		at   int // in the text area
		keys string
	}
	cases := []struct {
		value string
		edits []edit
		want  string
	}{
		{"a\r\nb\r\n", []edit{{1, "x" + kb.Enter + "y"}}, "ax\r\ny\r\nb\r\n"},
		{"a\rb\r", []edit{{2, "x"}}, "a\rxb\r"},
		{"a\nb\r\nc\rd\n", []edit{{0, "x"}, {8, "y"}}, "xa\nb\r\nc\rdy\n"},
		{"\n\r\n\n", []edit{{1, kb.Backspace}}, "\r\n\n"},
		{"\ufeffa\r\n", []edit{{0, "x"}}, "\ufeffxa\r\n"},
		{"a\x00\u2028\u0085\ufeff😀", []edit{{1, "x"}}, "ax\x00\u2028\u0085\ufeff😀"},
		{"a", []edit{{1, kb.Backspace}}, ""},
		{"a\xff\r\n", []edit{{0, "x"}}, "a\xff\r\n"}, // read-only
	}
	for i, c := range cases {
		must(store.Put(ctx, fmt.Sprint("k", i), []byte(c.value), client.PutOptions{}))(t)
	}
	p := open(t, url+"#data", 1440, 700)
	for i, c := range cases {
		key := fmt.Sprint("k", i)
		p.press(".list", key)
		p.wait("editor", fmt.Sprintf(`document.querySelector(".detail h2")?.innerText === %q &&
			document.querySelector(".editor textarea")`, key))
		for _, e := range c.edits {
			p.run(fmt.Sprintf(`((e) => (e.focus(), e.setSelectionRange(%d, %[1]d)))(
				document.querySelector(".editor textarea"))`, e.at))
			p.do(chromedp.KeyEvent(e.keys))
		}
		if i == 4 {
			p.says("Saving keeps its line endings (CR or CRLF) and its byte-order mark.")
			p.picture("line-endings.png", "")
		}
		p.run("memory = drystone.memory.browser.editor.base.revision")
		p.press(".editor", "Save")
		p.wait("new revision", "drystone.memory.browser.editor.base.revision !== memory")
		if got := must(store.Get(ctx, key, client.ReadOptions{}))(t); string(got.Value) != c.want {
			t.Errorf("%q has become %q, want %q", c.value, got.Value, c.want)
		}
	}
}

// Names that are not UTF-8, or that a browser removes from a path, can be opened and deleted.
func TestAnyName(t *testing.T) {
	t.Parallel()
	url := cluster(t, 1)
	store, ctx := connect(t, url), t.Context()
	names := [][2]string{ // with how they are shown
		{".", "."}, {"..", ".."}, {"-", "-"}, {"%FF/\x00\n", `%FF/\u0000\n`}, {"id:\xfe", `id:\xfe`},
		{"id:\xff", `id:\xff`}, {"\U0001f4a9", "\U0001f4a9"},
	}
	p := open(t, url+"#data", 1440, 700)
	for _, n := range names {
		must(store.Put(ctx, n[0], []byte("of "+n[1]), client.PutOptions{}))(t)
	}
	p.press(".tools", "Refresh")
	for _, n := range names {
		p.press(".list", n[1])
		p.wait("value of "+n[1], fmt.Sprintf(`document.querySelector("textarea")?.value === %q &&
			document.querySelectorAll(".chosen").length === 1`, "of "+n[1]))
		if n[0] == "id:\xfe" {
			p.picture("binary-name.png", "")
		}
		p.press(".editor", "Delete")
		p.press("#question", "Delete the key")
		p.wait("end of the editor", `!document.querySelector(".editor")`)
	}
	p.says("There are no keys")

	for _, n := range names {
		items := [][]byte{[]byte("waiting in " + n[1]), []byte("leased in " + n[1]), []byte("dead")}
		must(store.Push(ctx, n[0], items, client.PushOptions{}))(t)
		o := client.ReserveOptions{Lease: time.Hour, MaxDeliveries: 1}
		must(store.Nack(ctx, n[0], must(store.Reserve(ctx, n[0], o))(t).Lease, client.WriteOptions{}))(t)
		must(store.Reserve(ctx, n[0], o))(t)
	}
	p.view("queues")
	for _, n := range names {
		p.press(".list", n[1])
		p.says("waiting in " + n[1])
		p.press(".detail", "Reserved 1")
		p.says("leased in " + n[1])
		p.press(".detail", "Dead 1")
		p.press(".detail", "Delete dead jobs")
		p.press("#question", "Delete the dead jobs")
		p.says("Dead 0")
		p.press(".detail", "Waiting 1")
		p.press(".detail", "Delete queue")
		p.press("#question", "Delete the queue")
		p.wait("end of the card", `!document.querySelector(".detail")`)
	}
	p.says("There are no queues")

	must(store.Decide(ctx, "\xff", []byte("at dawn"), client.WriteOptions{}))(t)
	p.view("data")
	p.press(".choice", "Decisions 1")
	p.press(".list", `\xff`)
	p.wait("decision", `document.querySelector("textarea")?.value === "at dawn"`)
}
