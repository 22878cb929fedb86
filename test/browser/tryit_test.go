package browser

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// send makes a request at the page's node as another client would, and returns the response's body.
func (p *tab) send(method, path, body string) string {
	p.Helper()
	return value[string](p, fmt.Sprintf(
		`fetch(%q, { method: %q, body: %q || undefined }).then((r) => r.text())`, path, method, body))
}

// items returns the items of a stack of the real cluster, the topmost first.
func (p *tab) items(stack string) []string {
	p.Helper()
	return value[[]string](p, fmt.Sprintf(
		`fetch("v1/stacks/%s/items").then((r) => r.json()).then((body) => body.values)`, stack))
}

// forkAt forks at the moment that a script seeks, and sets the model to full speed.
func (p *tab) forkAt(script string) {
	p.Helper()
	p.show(script)
	p.run("document.activeElement.blur()")
	p.key("f", "model", `drystone.source.kind === "model"`)
	p.run("drystone.speed(1)")
}

// popModel pops from a stack of the model, and waits for the words of the reply.
func (p *tab) popModel(stack, reply string) {
	p.Helper()
	p.wait("leader", "drystone.scene.leader")
	p.enter("#stack", stack)
	p.press("#panel", "Pop")
	p.says(reply)
}

func (p *tab) backToCluster() {
	p.Helper()
	p.press(".source", "Back to the cluster")
	p.wait("cluster", `drystone.source.kind === "live" && drystone.scene.leader`)
}

// A fork has the data of its moment, and its requests never reach the cluster.
func TestFork(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1280, 800)
	p.wait("leader", "window.drystone?.scene.leader")
	for _, item := range []string{"a", "b", "c", "d", "e"} {
		p.send("POST", "v1/stacks/orders/push", item)
	}
	p.send("PUT", "v1/kv/color", "red")
	p.send("POST", "v1/stacks/other/push", "x")
	p.wait("last push", `drystone.scene.leader?.state.stack?.name === "other"`)

	p.forkAt("")
	if told := value[string](p, "drystone.told"); told !=
		"This is a model, copied from the cluster's state. It does not affect the cluster." {
		t.Errorf("the fork of a small cluster says %q", told)
	}
	p.wait("pile beside the node", `drystone.scene.leader?.state.stack?.top[0] === "x"`)
	p.press(".tabs", "State")
	p.wait("data", `/e\s+4 more\s+orders.*color\s+red/s.test(
		document.querySelector("#panel").innerText)`)
	p.press(".tabs", "Try it")
	p.popModel("orders", "got e; 4 left")

	p.backToCluster()
	p.wait("list without the model's requests", `!document.querySelector(".sent li")`)
	if got := p.items("orders"); len(got) != 5 {
		t.Errorf("the real stack has %q after a pop on the model", got)
	}

	// The requests after the moment of a fork have not happened in it.
	p.wait("the cluster's last push", `drystone.scene.leader?.state.stack?.name === "other" &&
		(memory = drystone.player.at)`)
	p.send("POST", "v1/stacks/orders/push", "f")
	p.send("POST", "v1/stacks/orders/push", "g")
	p.wait("later pushes", `drystone.scene.leader?.state.stack?.top[0] === "g"`)
	p.forkAt("drystone.seek(memory), drystone.player.paused = true")
	p.popModel("orders", "got e; 4 left")

	p.backToCluster()
	p.send("POST", "v1/stacks/orders/push", "h")
	p.wait("push", `drystone.scene.leader?.state.stack?.top[0] === "h" &&
		(memory = drystone.player.at)`)
	p.send("POST", "v1/stacks/orders/pop", "")
	p.wait("later pop", `drystone.scene.leader?.state.stack?.top[0] === "g"`)
	p.forkAt("drystone.seek(memory), drystone.player.paused = true")
	p.popModel("orders", "got h; 7 left")
	p.popModel("orders", "got g; 6 left")
}

// An entry that is not committed at the moment of a fork takes effect once the model commits it.
func TestForkCommitsCopiedEntry(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1280, 800)
	p.wait("leader", "window.drystone?.scene.leader")
	p.run(`(async () => {
		const log = [{ index: 7, term: 2, kind: "command", text: 'push jobs "old"' },
			{ index: 8, term: 2, kind: "command", text: 'push jobs "a, \\"b\\"", put key k "v"' }];
		const events = [1, 2, 3].map((node) => ({ at: 1, node, kind: "node", up: true, term: 2,
			role: node === 1 ? "leader" : "follower", leader: 1, commit: 7, last: node === 1 ? 8 : 7,
			log: node === 1 ? log : log.slice(0, 1), members: { voters: [1, 2, 3] },
			peers: node === 1 ? [2, 3].map((id) => ({ id, match: 7, next: 8 })) : null,
			stack: { name: "jobs", size: 1000, top: ["old", "older", "oldest"], index: 7 } }));
		await drystone.open(new Blob([events.map((e) => JSON.stringify(e)).join("\n")]));
	})()`)
	p.wait("recording", `drystone.source.kind === "file" && drystone.scene.nodes.length === 3`)
	p.forkAt("")
	p.wait("notice", `drystone.told.includes("only a part of the data")`)
	p.wait("commit", "drystone.scene.nodes.every((n) => n.state.commit >= 8)")
	for _, reply := range []string{`got a, "b"; 1000 left`, "got old; 999 left",
		"got older; 998 left", "got oldest; 997 left", "got (not copied); 996 left"} {
		p.popModel("jobs", reply)
	}
}

// "Try it" changes real data only as its dialog has shown it.
func TestTryItRealData(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1280, 800)
	p.wait("leader", "window.drystone?.scene.leader")
	p.send("POST", "v1/stacks/orders/push", "seen")
	p.enter("#stack", "orders")
	p.press("#panel", "Pop")
	p.says("its top is seen")
	p.send("POST", "v1/stacks/orders/push", "newer")
	p.press("#question", "Change real data")
	p.says("The stack has another top now.")
	p.says("its top is newer")
	if got := p.items("orders"); !slices.Equal(got, []string{"newer", "seen"}) {
		t.Errorf("the stack has %q before the second consent", got)
	}
	p.press("#question", "Change real data")
	p.wait("reply with its time", `/got newer; 1 left · [\d.]+\u00a0ms/.test(
		document.querySelector(".sent").innerText)`)
	if value[bool](p, `!!document.querySelector(".sent button")`) {
		t.Error("a pop of real data can be retried without a question")
	}
	p.press("#panel", "Pop")
	p.says("its top is seen")
	p.press("#question", "Go back")

	p.wait("end of the dialog", `!document.querySelector("#question")`)
	p.enter("#key", "color")
	p.press("#panel", "Put")
	p.says("The key does not exist yet.")
	p.send("PUT", "v1/kv/color", "blue")
	p.press("#question", "Change real data")
	p.says("It replaces the value blue.")
	if got := p.send("GET", "v1/kv/color", ""); got != "blue" {
		t.Errorf("the key is %q before the second consent", got)
	}
	p.press("#question", "Change real data")
	p.says("revision r")
	if got := p.send("GET", "v1/kv/color", ""); got != "red" {
		t.Errorf("the key is %q after the second consent", got)
	}
}

// Playback stays within a recording, its keys work after a click on the timeline, and the URL names
// a model only while one is shown.
func TestPlayback(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1)+"#model3", 1280, 800)
	p.run("drystone.speed(1)")
	p.wait("leader", "drystone.scene.leader?.state.commit > 0")
	p.run(`(async () => {
		const { save } = await import(new URL("page/events.js", document.baseURI));
		const { first, source, nodes, events } = drystone.recording;
		await drystone.open(await save({ began: first, source, nodes, events }));
	})()`)
	p.wait("URL without the model", `drystone.source.kind === "file" && location.hash === "#raft"`)
	p.press("#time", "To the end")
	p.wait("end", "drystone.player.at === drystone.recording.last")
	for range 30 {
		p.do(chromedp.KeyEvent(kb.ArrowRight))
	}
	p.show("")
	if beyond := value[float64](p, "drystone.player.at - drystone.recording.last"); beyond != 0 {
		t.Errorf("the player is %v ms beyond the end of the recording", beyond)
	}

	p.do(chromedp.Click(chromedp.CSS(".history input")))
	p.key(" ", "play", "!drystone.player.paused")
	p.key("?", "help", `document.querySelector("dialog")?.open`)
}
