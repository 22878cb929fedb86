package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
)

// A message is lost by hand. Then a line across the ring leaves the leader with one other node: it
// commits nothing from then on, and the larger side goes on. The page can go back to before that.
func TestPartition(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 5), 1280, 800)
	p.says("All 5 nodes respond")
	const lead = `!drystone.scene.faults.length && (drystone.scene.leader?.id === 1 ||
		(drystone.source.call("POST", "v1/leader/transfer", { to: 1 }), false))`
	p.wait("leader that serves this page", lead)

	p.key("h", "heartbeats", "drystone.all")

	// M pauses, and goes through the messages of one scene. If none of them is the right one, the
	// player goes on until the next look: else the scene would stay the same for ever.
	p.wait("heartbeat of the leader: there will be more", `drystone.scene.flights.some(() => {
		dispatchEvent(new KeyboardEvent("keydown", { key: "m" }));
		const { message } = drystone.picked;
		return message?.from === 1 && message.event.type === "Heartbeat";
	}) || (drystone.player.live(), false)`)
	p.press(".details", "Drop the next such message")
	p.wait("lost message", "drystone.recording.flights.some((f) => f.lost)")
	p.run("drystone.pick(0); drystone.player.live(); drystone.all = false")
	if *pictures != "" { // nodes report only a sample until somebody listens
		p.wait("exact events", "drystone.edge - (drystone.recording.skips.at(-1) || 0) > 1500")
	}
	p.press("#panel", "Push")
	p.says("stack size 1")
	p.run(`memory = drystone.recording.flights.findLast((f) => f.event.type === "AppendEntries").start
		drystone.speed(1 / 200), drystone.seek(memory + 1), drystone.player.paused = true`)
	p.picture("ring.webp", "")
	p.show("drystone.player.live()")

	p.run(`answers = [], pushes = setInterval(async () => {
		const cut = drystone.scene.faults[0]?.id;
		const r = await drystone.source.call("POST", "v1/stacks/s/push", "x",
			{ "Drystone-Timeout": "1s" });
		answers.push({ cut, applied: r.status === 200 });
	}, 50)`)
	for seen := false; !seen; {
		p.wait("leader that serves this page", lead)
		p.cut([2]int{1, 5}, [2]int{2, 3}) // parts nodes 1 and 2 from the others
		p.wait("cut", `memory = drystone.scene.faults.find((e) => String(e.fault.cut) === "1,2")`)
		p.wait("leader of the larger side", "drystone.scene.leader?.id > 2")
		p.wait("answers to those who pushed to the smaller side",
			"answers.filter((a) => a.cut === memory.id).length > 1")
		if value[bool](p, "answers.some((a) => a.cut === memory.id && a.applied)") {
			t.Error("the smaller side has committed something")
		}
		seen = value[bool](p, `drystone.recording.states.get(1).some((e) => e.at > memory.at &&
			e.last > e.commit && e.term < drystone.scene.leader.state.term)`)
		if !seen { // on a busy machine, another may have led just before the cut
			p.do(chromedp.KeyEvent("b"))
		}
	}
	p.run("clearInterval(pushes)")
	const unknown = `drystone.recording.writes.filter((e) => e.outcome === "unknown")`
	if value[bool](p, unknown+".some((e) => e.index)") {
		t.Error("the event of a write with an unknown outcome has a log index")
	}
	p.run(`drystone.seek(drystone.recording.leaders.at(-1).at + 60)
		drystone.speed(1 / 10), drystone.player.paused = true`)
	p.picture("partition.webp", "")
	p.picture("logs.webp", "#logs")

	p.run("drystone.player.live(), drystone.seek(memory.at + 200)")
	p.key(",", "time before the cut", `!drystone.scene.faults.length &&
		drystone.scene.leader?.id === 1`)
	p.key("b", "cluster that is whole again", `!drystone.scene.faults.length &&
		drystone.player.follows && drystone.scene.leader && drystone.scene.nodes.every((n) =>
		n.state.commit === drystone.scene.leader.state.last)`)
}

// cut draws a line across the ring, from between two nodes to between two others.
func (p *tab) cut(from, to [2]int) {
	p.Helper()
	between := func(pair [2]int) []float64 {
		p.Helper()
		return value[[]float64](p, fmt.Sprintf(`(() => {
			const nodes = [...document.querySelectorAll(".node")];
			const boxes = [%d, %d].map((id) => nodes.find((n) => n.querySelector(".id").textContent ===
				"n" + id).querySelector(".body").getBoundingClientRect());
			return ["x", "y"].map((way) => (boxes[0][way] + boxes[1][way] + boxes[0].width) / 2);
		})()`, pair[0], pair[1]))
	}
	a, b := between(from), between(to)
	p.do(chromedp.DragAndDropXY(a[0], a[1], b[0], b[1], 5))
}
