package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// A live cluster is shown, a double click pushes once, and a leader that is killed on the page has
// a successor. What was seen can be saved and played again.
func TestLiveCluster(t *testing.T) {
	t.Parallel()
	url := cluster(t, 5)
	p := open(t, url, 1280, 800)
	p.says("All 5 nodes respond")
	p.wait("messages", "drystone.recording.flights.some(f => f.end < Infinity)")

	p.wait("button to push", `document.querySelector("#panel .strong")`)
	p.run(`(b => [1, 2].forEach(detail => b.dispatchEvent(new MouseEvent("click",
		{ detail, bubbles: true }))))(document.querySelector("#panel .strong"))`) // a double click
	p.says("Duplicate, with the stored reply: stack size 1")
	p.press(".tabs", "State")
	p.wait("value on the stack",
		`/^hello\s+drystone-demo\s+1/.test(document.querySelector(".stacks")?.innerText)`)

	// Any other stack may be an application's queue. Of two pops, only the confirmed one is sent.
	pushInvoices(t, connect(t, url), "jobs", 3)
	p.press(".tabs", "Try it")
	p.enter("#stack", "jobs")
	for _, answer := range []string{"Go back", "Change real data"} {
		p.press("#panel", "Pop")
		p.press("#question", answer)
		p.wait("end of the dialog", `!document.querySelector("#question")`)
	}
	p.wait("one pop", `document.querySelector(".sent li").innerText.includes("; 2 left")`)
	p.picture("try-it.png", "")

	p.press(".tabs", "Lessons")
	p.press(".tour", "Leader election\nThe leader crashes, and the followers elect a new one.")
	for _, button := range []string{"Find the leader", "Kill the leader", "Show the logs"} {
		p.press(".lesson", button)
	}
	p.says("so the cluster works again")

	events := value[int](p, `(async () => {
		const { save } = await import(new URL("page/events.js", document.baseURI));
		const r = drystone.recording, events = [...r.events];
		await drystone.open(await save({ began: r.first, source: r.source, nodes: r.nodes, events }));
		return events.length;
	})()`)
	p.says("Recording")
	p.wait("whole recording", fmt.Sprintf(`drystone.source.kind === "file" &&
		drystone.recording.events.length === %d && drystone.recording.leaders.length > 1`, events))
	p.show("drystone.seek(drystone.recording.last)")
	p.wait("leader at its end", "drystone.scene.leader")
}

// The keys of RaftScope do what they did there, on a phone as well.
func TestKeys(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model5", 390, 844)
	// That somebody leads is not enough for the next key: a leader stays until it hears of a later
	// term, and then there is none for a while. One that all follow stays for good in the model.
	const calm = `(({ leader, nodes }) => leader && nodes.every(({ life, state }) => life === "up" &&
		state.term === leader.state.term && state.commit === leader.state.last))(drystone.scene)`
	const term = "drystone.scene.leader.state.term"
	const next = calm + " && " + term + " > memory && (memory = " + term + ")"
	p.run("drystone.speed(1); memory = 0")
	p.wait("leader", next)
	for _, c := range []struct{ key, does, want string }{
		{"c", "request", "drystone.recording.requests.length > 0"},
		{"r", "next leader", next},
		{"a", "candidates", `drystone.recording.notes.filter(e => e.rule === "C.1" &&
			e.term === memory + 1).length === 4`},
		{"b", "next leader", next},
		{"l", "nodes that stand still", `drystone.scene.nodes.some(n => n.life === "paused")`},
		{"b", "nodes that go on", calm},
		{"h", "heartbeats", "drystone.all && drystone.scene.flights.length > 0"},
		{"m", "message", "drystone.picked.message && drystone.player.paused"},
		{kb.Escape, "no message", "!drystone.picked.message"},
		{" ", "play", "!drystone.player.paused"},
		{"-", "slower play", "drystone.player.speed === 1 / 2"},
		{"+", "faster play", "drystone.player.speed === 1"},
		{".", "pause", "drystone.player.paused && (memory = drystone.player.at)"},
		{kb.ArrowLeft, "step back", "drystone.player.at < memory"},
		{kb.ArrowRight, "step ahead", "drystone.player.at === memory"},
		{",", "way back", "drystone.player.back && drystone.player.at < memory"},
		{"0", "present", `drystone.player.follows && !drystone.player.back &&
			drystone.player.at === drystone.edge`},
		{".", "pause", "drystone.player.paused && (memory = " + term + ")"},
		{"f", "fork", `drystone.told.startsWith("Forked")`},
		{"t", "next leader", next},
		{"?", "help", `document.querySelector("dialog")?.open`},
	} {
		p.key(c.key, c.does, c.want)
	}
	p.do(chromedp.Click(chromedp.CSS("dialog .close")))
	p.wait("page without help", `!document.querySelector("dialog")`)

	if value[bool](p, "document.documentElement.scrollWidth > innerWidth") {
		t.Error("a phone has to scroll sideways")
	}
}

// In the model, the very message that was clicked is lost.
func TestDropClickedMessage(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model3", 1280, 800)
	p.run("drystone.speed(1)")
	p.wait("leader", "drystone.scene.leader?.state.commit > 0")
	p.watch(`(memory = drystone.scene.flights.find((f) => f.way < 0.5 &&
		f.flight.event.type === "AppendEntries")?.flight) && (drystone.pick(0, memory), true)`)
	p.run("drystone.speed(1 / 10), look()")
	p.do(chromedp.KeyEvent("c"))
	p.press(".details", "Drop this message")
	p.wait("loss of that message, and of no other", `((lost) => lost.length === 1 &&
		lost[0].start === memory.start && lost[0].to === memory.to)(
		drystone.recording.flights.filter((f) => f.lost))`)
}

// Slow motion goes back to the push that the user has just made, and forward to one that is made
// while it lags. It does not take the user away from a moment of their own choice.
func TestSlowMotionGoesToPush(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	const slowest = `((e) => (e.value = 0, e.dispatchEvent(new Event("input"))))(
		document.querySelector(".speed input"))`
	// A starved node may leave the message out. The player is then where the entry is first reported.
	const pushInFlight = `((index) => drystone.scene.flights.some((f) =>
		f.flight.event.fields?.entries?.some((e) => parseInt(e) === index)) || drystone.scene.sampled &&
		Math.abs(drystone.player.at - drystone.recording.events.find((e) => e.last >= index)?.at) < 1
	)(drystone.memory.corner.sent[0].reply?.body.index)`
	push := func(size int) {
		p.press("#panel", "Push")
		p.says(fmt.Sprint("stack size ", size))
	}
	push(1)
	p.wait("commit of the push", `drystone.scene.nodes.every((n) =>
		n.state.commit >= drystone.memory.corner.sent[0].reply.body.index)`)
	p.run("memory = drystone.edge")
	p.wait("a later moment", "drystone.player.at > memory + 500")
	p.watch(pushInFlight)
	p.run(slowest + ", look()")
	p.wait("first push in slow motion", "saw")
	p.picture("slow-motion.png", "")

	p.watch("drystone.memory.corner.sent.length === 2 && " + pushInFlight)
	p.run("look()")
	push(2)
	p.wait("second push in slow motion", "saw")

	p.show("drystone.player.live()")
	push(3)
	p.show("drystone.seek(memory), " + slowest)
	if value[bool](p, `drystone.scene.nodes.some((n) =>
		n.state.last >= drystone.memory.corner.sent[0].reply.body.index)`) {
		t.Error("slow motion has left the moment that the user chose")
	}
}

// A short message is seen also if the next frame comes late, and then it goes.
func TestMessageBeforeLateFrame(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model3", 1280, 800)
	p.run(`drystone.say("hello"), memory = performance.now();
		seen = [6000, 10000, 12000].map((late) => {
			drystone.tick(memory + late);
			return document.querySelector("#told")?.textContent || "nothing";
		})`)
	if got, want := value[string](p, "String(seen)"), "hello,hello,nothing"; got != want {
		t.Errorf("frames after 6, 10 and 12 seconds show %s, want %s", got, want)
	}
}
