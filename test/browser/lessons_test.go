package browser

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

var slowMotion = flag.Bool("slow-motion", false, "do not skip ahead in the steps of lessons")

// At each pause of each lesson, the picture agrees with the text and with the real nodes.
func TestLiveLessons(t *testing.T) {
	t.Parallel()
	sizes := []int{5}
	if *thorough {
		sizes = append(sizes, 3) // Figure 8 then borrows the model
	}
	for _, nodes := range sizes {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			url := cluster(t, nodes)
			awaitOriginsAccepted(t, url)
			p := open(t, url+"#lesson=split-vote", 1366, 768)
			p.says("Break some links")
			p.says(fmt.Sprintf("All %d nodes respond", nodes))
			p.says(map[int]string{3: "Tolerates one failure.", 5: "Tolerates two failures."}[nodes])
			p.takeLessons(t, fmt.Sprint("live", nodes), p.status(url).Members)
		})
	}
}

// awaitOriginsAccepted waits until every member accepts requests from the page at url. A node does
// so only once it has learnt the page's address, and the browser logs a refusal as an error.
func awaitOriginsAccepted(t *testing.T, url string) {
	origin := strings.TrimSuffix(url, "/")
	c := must(client.New(client.Options{Endpoints: []string{origin}}))(t)
	defer c.Close()
	poll.Succeeds(t, "all members accept the page", func() error {
		status, err := c.Status(t.Context(), client.StatusOptions{})
		if err != nil {
			return err
		}
		for _, member := range status.Members {
			probe := "http://" + strings.TrimPrefix(member.HTTP, "http://") + "/livez"
			request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, probe, nil)
			if err != nil {
				return err
			}
			request.Header.Set("Origin", origin)
			reply, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			reply.Body.Close()
			if reply.Header.Get("Access-Control-Allow-Origin") != origin {
				return fmt.Errorf("node %d does not accept the origin %s", member.ID, origin)
			}
		}
		return nil
	})
}

// The list of faults is older than the events that arrive while it is fetched, and lacks the faults
// of a node that is slow to respond.
func TestStaleListOfFaults(t *testing.T) {
	t.Parallel()
	p := open(t, cluster(t, 1), 1366, 768)
	got := value[string](p, `(async () => {
		const load = (name) => import(new URL("page/" + name + ".js", document.baseURI));
		const [{ Live }, { Recording }, { faultsAt }] =
			await Promise.all(["live", "recording", "scene"].map(load));
		const recording = new Recording("live");
		let at = 1;
		const add = (id, from, healed) =>
			recording.add({ at: ++at, kind: "fault", id, healed, fault: { link: [from, 9] } });
		add("ended", 1), add("gone", 1), add("silent", 2);
		const call = async () => {
			add("new", 1), add("ended", 1, true);
			const faults = ["ended", "missed"].map((id) => ({ id, link: [1, 9] }));
			return { status: 200, body: { faults, silent: [2] } };
		};
		await Live.prototype.recall.call(
			{ faults: true, clocks: { size: 1 }, recording, call, edge: () => at });
		return String(faultsAt(recording, at).map((e) => e.id).sort());
	})()`)
	if want := "missed,new,silent"; got != want {
		t.Errorf("the faults in force are %s, want %s", got, want)
	}
}

// manualPictures are the pauses that the manual shows.
var manualPictures = map[string]string{
	"model-first-6": "first.webp", "model-partition-4": "lesson.webp",
}

const clickForward = `document.querySelector(".lesson.happened .strong").click();`

type lesson struct {
	ID, Title string
	Nodes     int
	Model     bool
	Uses      []string
	Steps     []struct {
		Button     string
		Introduces []string
	}
}

func (p *tab) lessons() (all []lesson) {
	p.decode(`import(new URL("page/lessonlist.js", document.baseURI)).then((m) => m.lessons)`, &all)
	if len(all) == 0 {
		p.Fatal("the page has no lessons")
	}
	var introduced []string
	for _, l := range all {
		for _, part := range l.Uses {
			if !slices.Contains(introduced, part) {
				p.Errorf("the lesson %s shows %q, which no earlier lesson introduces", l.ID, part)
			}
		}
		for _, step := range l.Steps {
			introduced = append(introduced, step.Introduces...)
		}
	}
	return all
}

// takeLessons takes each lesson of the page's list in a subtest. Without members, it expects the
// model. prefix begins the names of the screenshots.
func (p *tab) takeLessons(t *testing.T, prefix string, members []api.MemberStatus) {
	for _, l := range p.lessons() {
		if l.Model && members != nil {
			continue // it never uses the cluster, and TestSiteLessons takes it
		}
		t.Run(l.ID, func(t *testing.T) {
			(&tab{TB: t, ctx: p.ctx, width: p.width, height: p.height}).takeLesson(l, prefix, members)
		})
	}
}

func (p *tab) takeLesson(l lesson, prefix string, members []api.MemberStatus) {
	p.run(fmt.Sprintf(`location.hash = "#lesson=%s"`, l.ID))
	// The site only hides the panel of the last lesson that was open, which may be this one.
	p.wait(l.Title, fmt.Sprintf(`drystone.memory.lesson?.lesson.id === %q &&
		document.querySelector(".lesson")?.checkVisibility() &&
		[...document.querySelectorAll("h1, h2")].some((e) => e.textContent === %q)`, l.ID, l.Title))
	p.picture(prefix+"-"+l.ID+"-0.png", "")
	var seen []drawing
	for i, step := range l.Steps {
		name := fmt.Sprintf("%s-%s-%d", prefix, l.ID, i+1)
		if l.ID == "election" && i == 1 {
			p.breakOff(i)
			step.Button = "Try again"
		}
		p.inView(".lesson .strong")
		repeated := p.takeStep(name, step.Button)
		at := p.paused(name)
		if len(members) >= l.Nodes {
			at.checkCluster(members)
		}
		at.checkClaims()
		p.picture(name+".png", "")
		if file, ok := manualPictures[name]; ok {
			p.picture(file, "")
		}
		seen = append(seen, at.drawing)
		if i > 0 {
			p.press(".lesson.happened", "Back")
			back := p.paused(name + ", a step back")
			if back.checkClaims(); !repeated {
				back.equal("the picture", back.drawing, seen[i-1])
			}
			p.show(clickForward)
			at.equal("the picture after going back and on", p.paused(name).drawing, seen[i])
		}
	}
	p.finishLesson(l)
}

// finishLesson follows the last button of a lesson, and then returns to the list.
func (p *tab) finishLesson(l lesson) {
	all := p.lessons()
	next := 1 + slices.IndexFunc(all, func(other lesson) bool { return other.ID == l.ID })
	if next == len(all) {
		p.press(".lesson", "Done")
	} else {
		p.press(".lesson", "Next lesson")
		p.wait("the next lesson", fmt.Sprintf(`drystone.memory.lesson?.lesson.id === %q &&
			document.querySelector(".lesson.ready")`, all[next].ID))
		if all[next].ID == "partition" {
			p.showsKind("Model")
		}
		p.press(".lesson", "← All lessons")
	}
	p.wait("end of the lesson", `!drystone.memory.lesson && !location.hash.includes("lesson")`)
}

// takeStep runs a step up to its pause, and reports whether the earlier steps were repeated.
func (p *tab) takeStep(name, button string) (repeated bool) {
	began := time.Now()
	p.press(".lesson", button)
	p.run(fmt.Sprint("drystone.memory.lesson.skipping = ", !*slowMotion))
	var failures []string
	for running := true; running; { // each attempt has its own timeout
		p.wait("end of "+name, fmt.Sprintf(`((run) => !run.running || run.failures.length > %d)(
			drystone.memory.lesson)`, len(failures)))
		running = value[bool](p, "drystone.memory.lesson.running")
		for _, why := range value[[]string](p, "drystone.memory.lesson.failures")[len(failures):] {
			p.Logf("%s had a failed attempt: %s", name, why)
			failures = append(failures, why)
		}
	}
	p.Logf("%s took %.1f s", name, time.Since(began).Seconds())
	if trouble := value[string](p, "drystone.memory.lesson.trouble"); trouble != "" {
		p.picture(name+"-failed.png", "")
		p.Fatalf("%s: %s", name, trouble)
	}
	return len(failures) > 0 || button == "Try again"
}

// breakOff stops a step as soon as it has begun, and kills a node.
func (p *tab) breakOff(step int) {
	p.Helper()
	p.run(fmt.Sprintf(`(async (run) => {
		run.turnTo(%d);
		const running = run.go();
		run.stopped = true;
		await running;
		const node = run.order.find((id) => id !== run.self);
		await drystone.source.call("POST", "v1/faults", { node, do: "kill" });
	})(drystone.memory.lesson)`, step))
	p.says("The step was stopped.")
}
