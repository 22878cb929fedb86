package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// A run of the simulator is opened as a file, and goes on in another way from any of its moments.
func TestSimulatorRun(t *testing.T) {
	t.Parallel()
	run := exec.Command(proc.Binary(t), "sim", "--seed", "1", "--nodes", "3", "--time", "5s",
		"--ops", "20", "--trace", "--trace-format", "json")
	trace, err := run.Output()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "run.jsonl")
	if err := os.WriteFile(file, trace, 0o644); err != nil {
		t.Fatal(err)
	}
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	p.choose(file, chromedp.Click(chromedp.CSS(".source button[title^='Open']")))
	p.wait("run", `drystone.source.kind === "file" && drystone.recording.source === "sim" &&
		drystone.recording.leaders.length > 0`)

	p.show(`drystone.seek(drystone.recording.leaders.at(-1).at + 200); drystone.player.paused = true`)
	p.wait("leader of the run", "memory = drystone.scene.leader")
	p.key("f", "model", `document.body.innerText.includes(
		"This is a model, copied from the cluster's state")`)
	p.run("drystone.speed(1)")
	p.key("c", "answer in the branch", `drystone.source.kind === "model" &&
		drystone.recording.requests.some((r) => r.outcome === "applied")`)
	if !value[bool](p, `drystone.scene.leader.state.log.some((e) => memory.state.log.some((old) =>
		old.index === e.index && old.term === e.term))`) {
		t.Error("the branch has nothing of the run")
	}
}

// What the nodes did under torture is opened as a file: the ring shows who was killed, and the list
// of what happened says so.
func TestTortureRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "run.jsonl.gz")
	run := exec.Command(proc.Binary(t), "torture", "--nodes", "3", "--for", "4s", "--seed", "5",
		"--rate", "50", "--faults", "kill", "--out", filepath.Join(dir, "history"), "--record", file)
	if out, err := run.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	p.choose(file, chromedp.Click(chromedp.CSS(".source button[title^='Open']")))
	p.wait("run", `drystone.source.kind === "file" && drystone.recording.source === "torture" &&
		drystone.recording.leaders.length > 0`)
	p.show(`drystone.player.paused = true; drystone.tab = "numbers"
		drystone.seek(drystone.recording.faults[0].at + 100)`)
	p.wait("reason", `document.querySelector("#ring .summary").textContent.includes("kill -9 of")`)

	// A surviving node reports the death, which takes longer than 100 ms on a busy machine.
	p.wait("report of a death", `memory = [...drystone.recording.states.values()].flat()
		.filter((s) => s.up === false && s.at > drystone.recording.faults[0].at - 100)
		.sort((a, b) => a.at - b.at)[0]`)
	p.show(`drystone.seek(Math.max(memory.at + 1, drystone.recording.faults[0].at + 100))`)
	p.wait("dead node", `drystone.scene.nodes.some((n) => n.id === memory.node && n.life === "down")`)
	p.picture("torture.png", "")
}

// A recording whose writer was killed plays as far as it is complete.
func TestUnfinishedRecording(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1280, 800)
	p.wait("events", "window.drystone?.recording.events.length > 300")
	p.run(`(async () => {
		const { save } = await import(new URL("page/events.js", document.baseURI));
		const { first, source, nodes, events } = drystone.recording;
		const whole = await save({ began: first, source, nodes, events });
		await drystone.open(whole.slice(0, 0.9 * whole.size));
	})()`)
	p.says("This recording is unfinished or damaged.")
	p.wait("its events", `drystone.source.kind === "file" && drystone.recording.events.length > 100`)
}

// choose answers a click that asks for a file.
func (p *tab) choose(file string, click chromedp.Action[chromedp.Void]) {
	p.Helper()
	asks := make(chan page.EventFileChooserOpened, 1)
	err := chromedp.Listen(p.ctx, func(event any) {
		if e, ok := event.(*page.EventFileChooserOpened); ok {
			asks <- *e
		}
	})
	if err != nil {
		p.Fatal(err)
	}
	_, err = chromedp.Call(p.ctx, page.SetInterceptFileChooserDialog,
		page.SetInterceptFileChooserDialogParams{Enabled: true})
	if err != nil {
		p.Fatal(err)
	}
	p.do(click)
	e := <-asks
	_, err = chromedp.Call(p.ctx, dom.SetFileInputFiles,
		dom.SetFileInputFilesParams{Files: []string{file}, BackendNodeID: e.BackendNodeID})
	if err != nil {
		p.Fatal(err)
	}
}

// No value in any field of an event makes the page fail: it shows the event, or skips its line.
func TestMalformedRecording(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1)+"#model3", 1280, 800)
	p.run("drystone.speed(1)")
	p.wait("leader", "drystone.scene.leader?.state.commit > 0")
	p.key("c", "push", "drystone.scene.nodes.every((n) => n.state.stack)")
	p.run(`drystone.do([{ link: [1, 2], delay_ms: 5 }, { cut: [3] }].map(
		(body) => ({ method: "POST", path: "v1/faults", body })))`)
	p.wait("lost message", "drystone.recording.flights.some((f) => f.lost)")
	problems := value[[]string](p, `(async () => {
		const kindOf = (e) => e.kind + (e.role ?? e.type ?? Object.keys(e.fault ?? {}));
		const events = [...new Map(drystone.recording.events.map((e) => [kindOf(e), e])).values()]
			.map((e) => JSON.parse(JSON.stringify({ ...e, at: 1 })));
		const paths = (value) => typeof value !== "object" || !value ? [] : Object.keys(value)
			.flatMap((key) => [[key], ...paths(value[key]).map((path) => [key, ...path])]);
		const problems = [];
		for (const [i, path] of paths(events).filter((path) => path.length > 1).entries()) {
			for (const bad of [undefined, null, "x", -1.5, [null], {}]) {
				const copy = structuredClone(events);
				path.slice(0, -1).reduce((value, key) => value[key], copy)[path.at(-1)] = bad;
				drystone.told = "";
				try {
					await drystone.open(new Blob([copy.map((e) => JSON.stringify(e)).join("\n")]));
					drystone.tab = ["numbers", "state", "faults"][i % 3];
					drystone.picked.node = copy[path[0]].node;
					drystone.tick(performance.now());
				} catch (error) {
					drystone.told = String(error);
				}
				if (!/^$|^Skipped 1 line /.test(drystone.told))
					problems.push([kindOf(events[path[0]]), path, JSON.stringify(bad), drystone.told].join(" "));
			}
		}
		return problems;
	})()`)
	for _, problem := range problems {
		t.Error(problem)
	}
}
