package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/faultlease"
)

// startLesson opens a lesson in a new document, and takes the steps with these buttons.
func (p *tab) startLesson(url, id string, buttons ...string) {
	p.Helper()
	p.load(url + "#lesson=" + id)
	for _, button := range buttons {
		p.takeStep(button, button)
	}
}

// faultsInForce returns the IDs of a cluster's faults, and the nodes that do not respond.
func (p *tab) faultsInForce(url string) (ids []string, silent []uint64) {
	p.Helper()
	var list struct {
		Faults []api.Fault
		Silent []uint64
	}
	if err := p.fetch(url+"v1/faults", maxWait, &list); err != nil {
		p.Fatal(err)
	}
	for _, f := range list.Faults {
		ids = append(ids, f.ID)
	}
	return ids, list.Silent
}

// injectByHand injects a harmless fault with the ID "manual" at node 1, as a user of curl does.
func (p *tab) injectByHand(url string) {
	p.Helper()
	const fault = `{"id":"manual","link":[1,2],"delay_ms":1}`
	r := must(http.Post(url+"v1/faults", "application/json", strings.NewReader(fault)))(p)
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		p.Fatalf("%s: %s", fault, r.Status)
	}
}

// awaitRecovery waits until all nodes respond, one of them leads, and only the fault of
// injectByHand is left.
func (p *tab) awaitRecovery(url string) {
	p.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		ids, silent := p.faultsInForce(url)
		if slices.Equal(ids, []string{"manual"}) && len(silent) == 0 && p.status(url).LeaderID != 0 {
			return
		}
		if time.Since(began) > maxWait {
			p.Fatalf("the faults %q are in force, and the nodes %v do not respond", ids, silent)
		}
	}
}

// A lesson leaves nothing behind on a real cluster: neither faults, nor values for the next walk.
func TestLessonLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	url := cluster(t, 3)
	browser := open(t, url, 1280, 800)
	run := func(name string, test func(p *tab)) {
		t.Run(name, func(t *testing.T) { test(openIn(t, browser.ctx, url, 1280, 800)) })
	}
	run("lost network", func(p *tab) {
		p.startLesson(url, "split-vote", "Break some links", "Kill the leader")
		p.injectByHand(url)
		before, _ := p.faultsInForce(url)
		p.run("began = Date.now()")
		p.wait("renewal after the lease's first period", fmt.Sprint(
			"drystone.memory.lesson.lease?.renewedAt - began > ", faultlease.Duration.Milliseconds()))
		if ids, silent := p.faultsInForce(url); !slices.Equal(ids, before) || len(silent) != 1 {
			p.Fatalf("while the page is open, %q are left of %q, and %v are down", ids, before, silent)
		}
		p.run(`connected = fetch, fetch = () => Promise.reject(new TypeError("offline")), 0`)
		p.awaitRecovery(url)
		p.says("The lesson's faults have ended")
		if value[bool](p, `!!document.querySelector(".lesson .proof")`) {
			p.Error("the lesson still shows the result of its faults")
		}
		p.picture("lesson-expired.png", "")
		p.run("fetch = connected, 0")
		p.takeStep("the split vote", "Try again")
		p.says("The lesson had to repeat its earlier steps")
		p.paused("the split vote").checkClaims()
		p.injectByHand(url)
		p.press(".lesson", "← All lessons")
		p.awaitRecovery(url)
	})
	run("closed tab", func(p *tab) {
		p.startLesson(url, "split-vote")
		p.says("This lesson first heals the cluster's faults")
		p.takeStep("the links", "Break some links")
		p.takeStep("the split vote", "Kill the leader")
		p.injectByHand(url)
		p.close()
		p.awaitRecovery(url)
	})
	run("healed by hand", func(p *tab) {
		p.startLesson(url, "split-vote", "Break some links")
		heal := must(http.NewRequest(http.MethodDelete, url+"v1/faults", nil))(p)
		must(http.DefaultClient.Do(heal))(p).Body.Close()
		p.says("The lesson's faults were healed from outside the lesson.")
	})
	run("reload", func(p *tab) {
		p.startLesson(url, "replication", "Push “apple”", "Pause a follower", "Push two values")
		p.injectByHand(url)
		p.do(chromedp.Reload())
		p.awaitRecovery(url)

		p.takeStep("the second walk", "Push “apple”")
		for id, n := range p.paused("the second walk").Nodes {
			if !slices.Equal(n.Stack, []string{"apple"}) {
				p.Errorf("the second walk shows the stack %q at n%d", n.Stack, id)
			}
		}
		logs := value[string](p, `document.querySelector("#logs").innerText`)
		if strings.Count(logs, "apple") != 3 || strings.Contains(logs, "plum") {
			p.Errorf("the second walk shows the logs %q", logs)
		}
		p.picture("lesson-second-walk.png", "")
	})
}
