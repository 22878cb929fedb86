package browser

import (
	"net/http"
	"strings"
	"testing"
)

// A browser opens six connections to a host. More tabs than that show the cluster and take calls,
// also when the one that was first is closed.
func TestManyTabs(t *testing.T) {
	t.Parallel()
	url := cluster(t, 3)
	window := open(t, url+"#model3", 1280, 800)
	var tabs []*tab
	for range 7 {
		p := openIn(t, window.ctx, url, 1280, 800)
		p.says("All 3 nodes respond")
		p.run("drystone.tick = () => {}") // drawing all of them takes long
		tabs = append(tabs, p)
	}
	window.show("SharedWorker = undefined; drystone.live()") // some browsers have none
	window.says("All 3 nodes respond")
	tabs[0].close()
	for _, p := range tabs[1:] {
		p.run(`drystone.source.call("POST", "v1/stacks/s/push", "x").then((r) => {
			if (r.status !== 200) throw new Error(r.body.detail);
			memory = Number(r.headers.get("Drystone-Index"));
		})`)
		p.wait("event of the push", `[...drystone.recording.states.values()].some((told) =>
			told.at(-1).commit >= memory)`)
	}
}

// A page whose node is dead says so, names the others, and goes on when its node is back.
func TestNodeOfThePageDies(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	p.run(`drystone.source.call("POST", "v1/faults", { node: 1, do: "kill" })`)
	p.says("The page reconnects when that node is back.")
	p.picture("dead.png", "")
	next := value[string](p, `document.querySelector(".verdict a").href`)
	start := strings.NewReader(`{"node":1,"do":"start"}`)
	r, err := http.Post(next+"v1/faults", "application/json", start)
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", next, r.Status)
	}
	p.says("All 3 nodes respond")
	p.press("#panel", "Push")
	p.says("stack size 1")
}
