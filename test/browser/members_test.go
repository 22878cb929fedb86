package browser

import (
	"slices"
	"testing"
)

// The model changes its members by the rules of package raft.
func TestModelMembership(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1366, 768)
	got := value[[]string](p, `import(new URL("page/modelcalls.js", document.baseURI)).then(async (module) => {
		const m = new module.Modelled([1, 2, 3], 1), seen = [];
		const run = (what) =>
			(m.edge(3000), seen.push(what + ": " + (m.leader.log.length - m.leader.commit)));
		const all = (does, ...ids) => ids.forEach((id) => m.process(id, does));
		m.edge(3000);
		const [a, b] = m.model.others(m.leader);
		all("kill", a, b), m.change("add", 4), run("a learner does not count");
		seen.push(m.change("add", 5).body.detail);
		all("start", a), run("two voters do");
		all("kill", 4), m.change("promote", 4), run("only the old majority");
		all("start", 4), run("both");
		all("kill", 4), m.change("remove", b), run("only the new majority");
		all("start", 4), run("both");
		const old = m.leader.id;
		m.change("remove", old), run("without the leader");
		return [...seen, String(m.leader.id !== old), m.change("add", old).body.detail];
	})`)
	want := []string{ // with the number of uncommitted entries
		"a learner does not count: 1", "An earlier change is not complete.", "two voters do: 0",
		"only the old majority: 1", "both: 0", "only the new majority: 1", "both: 0",
		"without the leader: 0", "true", "A new node needs an ID that was never used.",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
}

// A node outside the cluster cannot tell whether the others are up, and neither can its page.
func TestOutsiderCallsNoNodeDown(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1366, 768)
	got := value[string](p, `(async () => {
		const load = (name) => import(new URL("page/" + name + ".js", document.baseURI));
		const [{ eventsOf }, { Recording }, { sceneAt }, { verdict }] =
			await Promise.all(["status", "recording", "scene", "verdict"].map(load));
		const members = [1, 2, 3].map((id) => ({ id, voter: true }));
		return ["quarantined", "no_leader"].map((health) => {
			const recording = new Recording("live");
			const status = { node_id: 1, role: "follower", health, members };
			for (const e of eventsOf(status, 1)) recording.add(e);
			return verdict(sceneAt(recording, 1, 0)).head;
		}).join("; ");
	})()`)
	if want := "No news from n2 and n3; No writes: too few nodes"; got != want {
		t.Errorf("the verdicts are %q, want %q", got, want)
	}
}
