package browser

import (
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// ringHelpers read the ring, and make calls as the page does.
const ringHelpers = `
	texts = (css, below = document) => [...below.querySelectorAll(css)].map((e) => e.textContent);
	stacks = () => [...document.querySelectorAll(".machine")].map((m) => texts("text", m).join(" "));
	post = async (path, body, key = crypto.randomUUID()) => {
		for (let status; status !== 200;) {
			({ status } = await drystone.source.call("POST", path, body, { "Idempotency-Key": key }));
			await new Promise((done) => setTimeout(done, 40)); // so that no node samples its events
		}
	};
	push = (value, key) => post("v1/stacks/s/push", value, key);
	showAt = (at) => {
		drystone.seek(at);
		// So slowly that a request does not linger, even where a node has sampled its events.
		Object.assign(drystone.player, { paused: true, speed: 1 / 2000 });
		drystone.tick(performance.now());
	}`

func (p *tab) waitForStacks(count int, want string) {
	p.Helper()
	p.wait(fmt.Sprintf("%d stacks %q", count, want),
		fmt.Sprintf("stacks().filter((s) => s === %q).length === %d", want, count))
}

// Each node's stack is its own, also after a duplicate and beyond the reported end of the log.
func TestRingShowsStacksAndClient(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1366, 768)
	p.says("All 3 nodes respond")
	p.run(ringHelpers)
	for _, source := range []string{"", "drystone.model(3), drystone.speed(1)"} {
		p.show(source)
		p.run(`(async () => {
			for (let i = 0; i < 30; i++) await push("shipment-no-" + i);
		})()`)
		p.run(`push("<b>\u202e", "twice").then(() => push("<b>\u202e", "twice"))`)
		const before = `<b>\u202e …ent-no-29 …ent-no-28 + 28 s`
		p.waitForStacks(3, before)
		p.wait("duplicate", "memory = drystone.recording.writes.findLast((e) => e.replayed)")
		p.wait("labels that show their difference", `((cells) => cells.length >= 3 && cells.every((e) =>
			e.textContent.endsWith(e.closest(".key").title.match(/\d+"/)[0]) &&
			e.scrollWidth <= e.clientWidth
		))([...document.querySelectorAll('.key[title*="shipment"] span:last-child')])`)

		p.run(`late = drystone.now.leader?.id === 2 ? 3 : 2;
			drystone.source.call("POST", "v1/faults", { cut: [late] }).then(() => push("new"))`)
		p.waitForStacks(2, `new <b>\u202e …ent-no-29 + 29 s`)
		p.waitForStacks(1, before)
		p.wait("reply", `(e = drystone.recording.writes.at(-1)).index > memory.index &&
			drystone.edge > e.at + 1`)
		got := value[[]string](p, `[memory.at + 0.3, e.at - e.ms - 0.1, e.at - e.ms + 0.01, e.at + 0.1, e.at + 1]
			.map((at) => (showAt(at), texts(".packet").length + " " + texts(".asks") + ": " +
				texts(".progress")[0].replace(/\d+/, "N")))`)
		want := []string{`0 push s "<b>\u202e": ✓ duplicate: same reply`, `1 push s "new": to nN`,
			`0 push s "new": waits for nN`, `1 push s "new": entry N committed`, `0 push s "new": ✓ done`}
		if !slices.Equal(got, want) {
			t.Errorf("%q: the client is drawn as\n%q, want\n%q", source, got, want)
		}
		p.picture("client.png", "")
		p.run("showAt(e.at - e.ms - 0.1)")
		p.waitForStacks(3, before)
	}
}

// In a simulated run with faults, no stack is ahead of its node's commit index, and equal indexes
// have equal stacks.
func TestRingOfSimulator(t *testing.T) {
	t.Parallel()
	trace := must(exec.Command(proc.Binary(t), "sim", "--seed", "3", "--nodes", "3", "--time", "5s",
		"--ops", "40", "--trace", "--trace-format", "json").Output())(t)
	p := open(t, cluster(t, 1), 1366, 768)
	p.says("It is the only node")
	p.run(ringHelpers)
	p.run(fmt.Sprintf("drystone.open(new Blob([%q]))", trace))
	problem := value[string](p, `(() => {
		const seen = new Map();
		for (const e of drystone.recording.writes.filter((_, i, all) => i % (all.length >> 4) === 0)) {
			showAt(e.at + 0.1);
			if (!texts(".client").length) return "no client at " + e.at;
			for (const { state: { stack, commit } } of drystone.scene.nodes.filter((n) => n.state.stack)) {
				const [key, content] = [stack.index + stack.name, JSON.stringify(stack)];
				if (stack.index > commit || (seen.get(key) ?? content) !== content) return content;
				seen.set(key, content);
			}
		}
		return seen.size < 3 ? "too few stacks" : "";
	})()`)
	if problem != "" {
		t.Error(problem)
	}
}

// No stack covers a node, its words or another stack, or leaves the stage.
func TestRingIsLegible(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1366, 768)
	p.says("It is the only node")
	p.run(ringHelpers)
	for _, p.width = range []int64{1366, 390} {
		p.do(chromedp.EmulateViewport(p.width, p.height))
		for nodes := 1; nodes <= 9; nodes++ {
			p.show(fmt.Sprintf(`drystone.model(%d), drystone.source.edge(3000);
				for (const v of ["one", "two", "three", "a long value"]) push(v);
				drystone.source.edge(200), showAt(3200)`, nodes))
			p.wait("stage", `document.querySelector("#ring svg").clientHeight === stage.clientHeight`)
			p.picture(fmt.Sprintf("ring-%d-%d.png", p.width, nodes), "")
			if got := value[int](p, "stacks().length"); got != nodes && (p.width > 390 || nodes <= 6) {
				t.Errorf("%d nodes, %d px: %d stacks", nodes, p.width, got)
			}
			covered := value[[]string](p, `[...document.querySelectorAll(".machine")].filter((m) => {
				const [a, all] = [m, stage].map((e) => e.getBoundingClientRect());
				return a.left < all.left - 1 || a.right > all.right + 1 ||
					a.top < all.top || a.bottom > all.bottom ||
					[...stage.querySelectorAll(".machine, .body, .role, .client > text, .summary text")]
						.filter((e) => e !== m).map((e) => e.getBoundingClientRect())
						.some((b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom);
			}).map((m) => m.dataset.node)`)
			if len(covered) > 0 {
				t.Errorf("%d nodes, %d px: the stacks of %v collide", nodes, p.width, covered)
			}
		}
	}
}

func TestRingLabelsDiffer(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1366, 768)
	got := value[[]string](p, `import(new URL("page/labels.js", document.baseURI)).then((m) => [
		['push lesson "two"', 'push lesson "three"'],
		['decide attack-17 "dawn"', 'decide attack-17 "noon"'],
		['push a "x"', 'push b "x"'], ["pop orders-of-eu", "pop orders-of-us"], ["open session"],
	].map((texts) => [...m.entryLabels(texts).values()].map((parts) => parts.join("|")).join(" ")))`)
	want := []string{`push|"two" push|"three"`, `decide|"dawn" decide|"noon"`, "push|a push|b",
		"pop|…ers-of-eu pop|…ers-of-us", "open session|"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	request := value[string](p, `import(new URL("page/labels.js", document.baseURI))
		.then((m) => m.requestLabel('decide attack-my7mktz0 "midnight"', 28))`)
	if want := `decide attack-my… "midnight"`; request != want {
		t.Errorf("the client's request is %q, want %q", request, want)
	}
}

func TestRingOfModelLesson(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1)+"#lesson=election", 1366, 768)
	p.says("Find the leader")
	arcs := value[int](p, `import(new URL("page/flights.js", document.baseURI)).then(({ draw }) => {
		const canvas = document.createElement("canvas"), { scene } = drystone.memory.lesson;
		let full = 0;
		canvas.getContext("2d").arc = (x, y, r, from, to) => (full += to - from > 6.28);
		for (const n of scene.nodes) n.timer = 0;
		draw(canvas, { ...scene, flights: [], beats: new Map() }, drystone.size, 0, 1);
		return full - scene.nodes.filter((n) => n.state.role !== "leader").length;
	})`)
	if arcs != 0 {
		t.Errorf("timers that were just reset: %+d full arcs, compared with the followers", arcs)
	}
	played := value[float64](p, `((run) => {
		run.running = true;
		run.watch();
		for (const ms of [0, 400]) drystone.source.edge(ms), drystone.tick(drystone.frame + 16);
		return drystone.player.at - run.began;
	})(drystone.memory.lesson)`)
	if played > 32 {
		t.Errorf("two frames of slow motion have played %.0f ms of a step", played)
	}
}
