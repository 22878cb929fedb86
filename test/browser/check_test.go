package browser

import (
	_ "embed"
	"testing"

	"github.com/chromedp/chromedp"
)

// orders is a checker that tries every order.
//
//go:embed testdata/orders.js
var orders string

// The page writes and reads a key of its own, and its check finds nothing wrong with it, also when
// the leader dies. It does find what is wrong with an answer that another value has.
func TestRunningCheck(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	p.do(chromedp.Click(chromedp.CSS(".checked input")))
	p.wait("operations", "drystone.source.check.checked > 10")
	p.press(".tabs", "Faults")
	p.wait("leader", "memory = drystone.scene.leader?.state.term")
	p.key("r", "next leader", "drystone.scene.leader?.state.term > memory")
	p.run("memory = drystone.source.check.checked")
	p.wait("further operations", "drystone.source.check.checked > memory + 10")
	p.says("Linearizable so far")
	p.picture("check.png", "")

	p.run(`{ // an old value comes back
		const { check } = drystone.source, { call } = check;
		let old;
		check.call = async (...request) => {
			const reply = await call(...request);
			if (request[0] !== "GET" || reply.status !== 200) return reply;
			return { ...reply, body: (old ||= reply.body) };
		};
	}`)
	p.says("Not linearizable")
	p.press(".tabs", "Try it")
	p.wait("what contradicts", `document.querySelector(".checked tbody tr")`)
	p.picture("wrong.png", "")
	if n := value[int](p, `document.querySelectorAll(".checked tbody tr").length`); n < 2 || n > 4 {
		t.Errorf("%d operations contradict each other", n)
	}
	p.accessible("contradiction")
}

// Of histories that are short enough to try every order, the check finds just those that have none.
func TestCheckOfHistories(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3)+"#model3", 1280, 800)
	p.run(orders)
	for _, c := range []struct {
		what, history string // operations: what, value, begin, end
		wrong         int    // operations that contradict each other
	}{
		{"one after the other", `["write", "1", 1, 2], ["read", "1", 3, 4],
			["write", "2", 5, 6], ["read", "2", 7, 8]`, 0},
		{"stale read", `["write", "1", 1, 2], ["write", "2", 3, 4], ["read", "1", 5, 6]`, 3},
		{"lost write", `["write", "1", 1, 2], ["read", null, 3, 4]`, 2},
		{"a read during a write, and an older one after it", `["write", "1", 1, 9],
			["read", "1", 2, 3], ["read", null, 4, 5]`, 2},
		{"a value that nobody wrote", `["read", "1", 1, 2]`, 1},
		{"an unknown write that happens late", `["write", "1", 1, Infinity],
			["write", "2", 2, 3], ["read", "2", 4, 5], ["read", "1", 6, 7]`, 0},
		{"an unknown write that happens twice", `["write", "1", 1, Infinity],
			["read", "1", 2, 3], ["write", "2", 4, 5], ["read", "1", 6, 7]`, 3},
		{"an unknown write that never happens", `["write", "1", 1, Infinity],
			["read", null, 4, 5]`, 0},
	} {
		got := value[int](p, "told(["+c.history+"].map(operation)).length")
		order := value[bool](p, "ordered(["+c.history+"].map(operation))")
		if got != c.wrong || order != (c.wrong == 0) {
			t.Errorf("%s: %d operations contradict each other, want %d; is there an order: %v",
				c.what, got, c.wrong, order)
		}
	}
	type count struct {
		Good, Bad int
		Differs   string
	}
	got := value[count](p, "compare(20000)")
	if got.Differs != "" {
		t.Errorf("the check and the orders differ about %s", got.Differs)
	}
	if got.Good < 2000 || got.Bad < 2000 {
		t.Errorf("%d histories have an order, %d have none: too few to compare", got.Good, got.Bad)
	}
}
