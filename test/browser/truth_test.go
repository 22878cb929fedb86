package browser

import (
	_ "embed"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

//go:embed testdata/safety.js
var safety string

// Every state that the player can draw of 200 pushes and 20 elections has the paper's safety
// properties, also if the nodes' clocks differ or they report only now and then.
func TestEveryStateIsSafe(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	p := open(t, c.Node(1).URL()+"/#raft", 1280, 800)
	p.says("All 3 nodes respond")
	p.run("drystone.tick = () => {}") // recording goes on
	store := connect(t, c.URLs()...)
	for election := range 20 {
		for i := range 10 {
			value := fmt.Appendf(nil, "%d.%d", election, i)
			must(store.Push(t.Context(), "jobs", [][]byte{value}, client.PushOptions{}))(t)
			time.Sleep(time.Duration(i) * 3 * time.Millisecond) // some are reported together
		}
		leader := c.WaitLeader()
		if leader.ID == 1 || election%2 == 0 {
			to := leader.ID%3 + 1
			p.run(fmt.Sprintf(`drystone.source.call("POST", "v1/leader/transfer", { to: %d })`, to))
			continue
		}
		leader.Kill()
		c.WaitLeader()
		leader.Start()
		c.WaitReady()
		p.wait("events of the restarted node", fmt.Sprintf(
			`drystone.recording.states.get(%d).at(-1).at > %d`, leader.ID, time.Now().UnixMilli()))
	}
	for term := uint64(0); term <= 20; { // a transfer may have failed on a busy machine
		leader := c.WaitLeader()
		term = leader.WaitStatus("a status", func(api.Status) bool { return true }).Term
		p.run(fmt.Sprintf(`drystone.source.call("POST", "v1/leader/transfer", { to: %d })`,
			leader.ID%3+1))
	}
	p.wait("20 elections", "drystone.recording.leaders.at(-1).term > 20")
	p.run(safety + ";events = [...drystone.recording.events], 0")
	for events, leastScenes := range map[string]int{
		"events": 100, "skewed(events, 3)": 100, "skewed(events, -40)": 100,
		"sampled(events, 20)": 100, "sampled(skewed(events, 10), 100)": 100,
		"restartedEarly()": 8, "votedLate()": 6,
		"votedLate().slice(0, 4)": 4, // the events end before the votes are reported
	} {
		played := value[struct {
			Scenes, Wrong int
			First         string
		}](p, "play("+events+")")
		t.Logf("%s: %d scenes, %d unsafe", events, played.Scenes, played.Wrong)
		if played.Wrong > 0 || played.Scenes < leastScenes {
			t.Errorf("%s: %s", events, played.First)
		}
	}
}

// The timeline has no leader from the kill of one until the nodes' logs name the next, however long
// the page has been open before.
func TestOutageOnTimeline(t *testing.T) { // not parallel: it compares times
	c := proc.Start(t, proc.Options{})
	leader := c.WaitLeader()
	p := open(t, c.Followers()[0].URL()+"/#raft", 1280, 800)
	p.says("All 3 nodes respond")
	p.wait("some seconds", "drystone.edge - drystone.recording.leaders.at(-1).at > 3000")
	killed := time.Now()
	leader.Kill()
	next := c.WaitLeader()
	term := next.WaitStatus("a status", func(api.Status) bool { return true }).Term
	line := regexp.MustCompile(`(?m)^(\S+ \S+) INF .* leader term=` + strconv.FormatUint(term, 10))
	next.WaitStatus("the election in the log", func(api.Status) bool {
		return line.MatchString(next.Log())
	})
	logged := line.FindStringSubmatch(next.Log())
	elected := must(time.ParseInLocation("2006-01-02 15:04:05.000", logged[1], time.Local))(t)

	p.wait("band of the next leader", fmt.Sprintf(
		`document.querySelector('.bands i[title="n%d led term %d"]')`, next.ID, term))
	shown := value[float64](p, `(() => {
		const [a, b] = [...document.querySelectorAll(".bands i")].slice(-2).map((i) => i.style);
		const percent = parseFloat(b.left) - parseFloat(a.left) - parseFloat(a.width);
		return percent / 100 * (drystone.edge - drystone.recording.first);
	})()`)
	want := float64(elected.Sub(killed).Milliseconds())
	t.Logf("the timeline shows %.0f ms without a leader, and the logs %.0f ms", shown, want)
	if math.Abs(shown-want) > 200 {
		t.Error("they differ by more than 200 ms")
	}
}

// A page that gets no events says so. It does not claim that the nodes are down.
func TestSilenceIsNoOutage(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 3), 1280, 800)
	p.says("All 3 nodes respond")
	p.watch(`/\d of 3 nodes/.test(document.querySelector(".verdict").innerText)`)
	p.run("drystone.recording.add = () => {}, look()")
	p.says("The page has heard nothing for")
	p.wait("nodes without news", `document.querySelectorAll(".node.silent").length === 3`)
	p.wait("their last known colours", `[...document.querySelectorAll(".silent .body")].every((e) =>
		!e.getAnimations().length && getComputedStyle(e).strokeDasharray === "none" &&
		getComputedStyle(e).fill === getComputedStyle([...document.querySelectorAll(".bands i")].at(-1)).backgroundColor)`)
	if value[bool](p, "saw") {
		t.Error("the page has counted nodes as down")
	}
}
