package browser

import (
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

var manyKeys = flag.Int("keys", 30_000, "how many keys TestManyKeys writes")

// A cluster that is not of `dev` opens on its members, and leadership moves after a question.
func TestClusterView(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	p := open(t, c.Node(1).URL()+"/", 1440, 800)
	p.wait("three healthy members", `document.querySelectorAll(".member .badge.good").length === 3`)
	p.says("none since the nodes started")
	p.run(`drystone.source.call("GET", "v1/backup")`)
	p.says("ago, by n1")
	p.picture("cluster.webp", "")

	to := c.Followers()[0].ID
	p.press(fmt.Sprintf(".member:nth-child(%d)", to), "Make leader")
	p.press("#question", fmt.Sprintf("Make n%d the leader", to))
	p.says(fmt.Sprintf("n%d is the leader.", to))
	if got := c.WaitLeader().ID; got != to {
		t.Errorf("node %d leads, want node %d", got, to)
	}
	c.Node(3).Kill()
	p.wait("others that miss the member", `drystone.memory.loaded.members.reply.body.members.filter(
		(m) => /node 3 is not responding/.test(m.status?.reason)).length === 2`)
	p.wait("one red badge and one warning", `String([...document.querySelectorAll(".badge, .warnings b")]
		.map((e) => e.className + ":" + e.innerText)) ===
		":n3,badge good:healthy,badge good:healthy,badge bad:no response"`)
	p.picture("member-down.png", "")
	p.everyLook("a member is down")
}

// The cards of the members fill their rows evenly.
func TestMemberRows(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 5)+"#cluster", 1400, 900)
	p.wait("five healthy members", `document.querySelectorAll(".member .badge.good").length === 5`)
	p.uncut("members")
	for _, c := range []struct {
		width   int64
		members int
		want    string
	}{
		{1400, 3, "3"}, {1400, 4, "4"}, {1400, 5, "3,2"}, {1400, 6, "3,3"}, {1400, 7, "4,3"},
		{1400, 9, "3,3,3"}, {1920, 5, "3,2"}, {1200, 4, "2,2"}, {1200, 5, "3,2"}, {390, 3, "1,1,1"},
	} {
		p.do(chromedp.EmulateViewport(c.width, p.height))
		got := value[string](p, fmt.Sprintf(`((real) => {
			const grid = real.cloneNode();
			for (let i = 0; i < %d; i++) grid.append(real.firstElementChild.cloneNode(true));
			real.after(grid);
			const rows = Map.groupBy(grid.children, (e) => e.offsetTop);
			grid.remove();
			return [...rows.values()].map((row) => row.length).join();
		})(document.querySelector(".members"))`, c.members))
		if got != c.want {
			t.Errorf("%d members, %d px: the rows have %s cards, want %s", c.members, c.width, got, c.want)
		}
	}
}

// The view shows the conditions and problems that the node reports, each with its members.
func TestClusterViewOfFailedLink(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#cluster", 1440, 800)
	p.says("healthy")
	p.run(`{ const { call } = drystone.source;
		drystone.source.call = async (...args) => {
			const r = await call(...args);
			for (const m of r.body.members || []) m.condition = m.id < 3 ? "degraded" : "ok";
			r.body.problems = [
				{ nodes: [1, 2], cause: "node 3 is not responding to this node", next: "Check the link." },
				{ nodes: [1, 2, 3], cause: "the disk is slow" }];
			return r;
		} }`)
	p.wait("two warnings", `String([...document.querySelectorAll(".badge.warn, .warnings b")]
		.map((e) => e.innerText)) === "n1 and n2,all,degraded,degraded"`)
	p.picture("failed-link.png", "")
}

// An edit does not overwrite what another client wrote meanwhile, unless the user says so.
func TestConcurrentEdit(t *testing.T) {
	t.Parallel()
	url := cluster(t, 3)
	store, ctx := connect(t, url), t.Context()
	put := func(key, value string, ttl time.Duration) {
		must(store.Put(ctx, key, []byte(value), client.PutOptions{TTL: ttl}))(t)
	}
	holds := func(want string) {
		t.Helper()
		if got := must(store.Get(ctx, "config/colour",
			client.ReadOptions{}))(t); string(got.Value) != want {
			t.Fatalf("the key holds %q, want %q", got.Value, want)
		}
	}
	put("config/colour", "red", time.Hour)
	put("config/limits", `{"uploads":20,"megabytes":500}`, 0)
	put("sessions/7f3a", "ada", 20*time.Minute)
	p := open(t, url+"#data", 1440, 700)
	p.press(".list", "config/colour")
	p.enter("textarea[name=value]", "green")
	p.picture("data.webp", "")
	put("config/colour", "blue", time.Hour)
	p.press(".editor", "Save")
	p.says("Nothing was changed: another client has changed this key meanwhile")
	p.wait("both values", `String([...document.querySelectorAll("textarea")].map((e) => e.value)) ===
		"green,blue"`)
	holds("blue")
	p.everyLook("a conflict")

	p.press(".conflict", "Save mine anyway")
	p.press("#question", "Overwrite")
	p.says("The key is saved, with a TTL of 3")
	holds("green")
	p.wait("TTL that the key had", `/^3\d\d\ds$/.test(document.querySelector("[name=ttl]").value)`)

	p.press(".editor", "Delete")
	p.everyLook("a question")
	p.press("#question", "Go back")
	holds("green")
	p.press(".editor", "Delete")
	p.press("#question", "Delete the key")
	p.wait("list without the key", `document.querySelectorAll(".list tbody tr").length === 2`)
	if _, err := store.Get(ctx, "config/colour", client.ReadOptions{}); !errors.Is(err,
		client.ErrNoSuchKey) {
		t.Errorf("after the deletion: %v", err)
	}
}

// The first page, a search and the next page each take one request, however many keys there are.
func TestManyKeys(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{RESP: true})
	port := must(respclient.Dial(c.WaitLeader().RESP, maxWait))(t)
	defer port.Close()
	must(0, port.SetDeadline(time.Now().Add(5*maxWait)))(t)
	for i := 0; i < *manyKeys; i += 500 {
		command := []string{"MSET"}
		for k := range 500 {
			command = append(command, fmt.Sprintf("user/%07d", i+k), "x")
		}
		if reply := must(port.Do(command...))(t); reply.ErrorCode() != "" {
			t.Fatal(reply)
		}
	}
	p := open(t, c.Node(1).URL()+"/#data", 1440, 800)
	requests := 0
	shows := func(first string) {
		t.Helper()
		p.wait("page from "+first, fmt.Sprintf(
			`document.querySelector(".list td")?.innerText === %q`, first))
		took := value[[]float64](p, `performance.getEntriesByType("resource")
			.filter((e) => /v1\/(browse|kv)/.test(e.name)).map((e) => e.duration)`)
		if requests++; len(took) != requests {
			t.Fatalf("%d requests for %d pages", len(took), requests)
		}
		t.Logf("of %d keys, the page from %s took one request of %.0f ms", *manyKeys, first,
			took[requests-1])
	}
	shows("user/0000000")
	p.wait("count", fmt.Sprintf(`document.querySelector(".choice small").innerText ===
		(%d).toLocaleString("en")`, *manyKeys))
	p.do(chromedp.SendKeys(chromedp.CSS(".search input"), "user/00251"+kb.Enter))
	shows("user/0025100")
	p.press(".pager", "Next")
	shows("user/0025150")
}

// Names and values stay text, and break no layout.
func TestHostileNames(t *testing.T) {
	t.Parallel()
	url := cluster(t, 3)
	store, ctx := connect(t, url), t.Context()
	names := []string{
		`<img src=x onerror="throw 1"><b>bold</b>`, strings.Repeat("W", 507), "מפתח ארוך (1) של עברית",
		"\u202egnp.exe", strings.Repeat("ب", 250),
	}
	for _, name := range names {
		must(store.Put(ctx, "k"+name, []byte(name), client.PutOptions{}))(t)
		must(store.Push(ctx, name, [][]byte{[]byte(name), []byte(name)}, client.PushOptions{}))(t)
		must(store.Reserve(ctx, name, client.ReserveOptions{Lease: time.Hour}))(t)
	}
	p := open(t, url, 1440, 800)
	p.says("All 3 nodes respond")
	p.press(".tabs", "State")
	p.says("<b>bold</b>")
	p.everyLook("names beside the ring")
	for _, view := range []string{"data", "queues"} {
		p.view(view)
		p.says("<b>bold</b>")
		p.everyLook("names in " + view)
		for i := range names {
			p.show(fmt.Sprintf(`document.querySelectorAll(".view .open")[%d].click()`, i))
			p.wait("card", `document.querySelector(".detail :is(textarea, td)")`)
			p.fits(fmt.Sprintf("name %d in %s", i, view))
		}
	}
	if value[bool](p, `!!document.querySelector("img[onerror]") ||
		document.body.innerText.includes("\u202e")`) {
		t.Error("a name has become markup, or reverses the text")
	}
}

// A service's page has a form for each of its operations, and none for the node's settings.
func TestServiceForms(t *testing.T) {
	t.Parallel()
	binary := filepath.Join(t.TempDir(), "counter")
	build := exec.Command("go", "build", "-C", "../../examples/counter", "-o", binary, ".")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	base := proc.FreeBase(t, 3)
	proc.StartDev(t, binary, t.TempDir(), "--base-port", strconv.Itoa(base))
	p := open(t, fmt.Sprintf("http://127.0.0.1:%d/#operations", base+1), 1440, 800)
	p.wait("forms", `String([...document.querySelectorAll("form.operation")].map((f) => f.ariaLabel))
		=== "get,add"`)
	p.enter("[aria-label=add] input", "seven")
	p.press("[aria-label=add]", "Send")
	p.says("The input is not a number. Nothing was sent.")
	p.enter("[aria-label=add] input", "7")
	p.loseNextReply()
	p.press("[aria-label=add]", "Send")
	p.says("it is executed only once")
	p.press("[aria-label=add]", "Send")
	p.wait("result", `document.querySelector("[aria-label=add] output")`)
	p.press("[aria-label=get]", "Read")
	p.wait("count", `document.querySelector("[aria-label=get] output")?.innerText === "7"`)
	p.everyLook("a service")
}
