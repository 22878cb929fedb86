package seeds

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/sim"
)

// A run can be read as a recording: every message that arrives has left before, and the nodes tell
// how they are.
func TestRecording(t *testing.T) {
	o := sim.Options{Seed: 3, Nodes: 3, Duration: 3 * time.Second, MinOps: 10}
	text := mustRun(t, Command{Options: o, Events: true, JSON: true})
	lines := strings.Split(strings.TrimSpace(text), "\n")
	const header = `{"format":"drystone events","version":1,"began":0,"source":"sim","nodes":[1,2,3]}`
	if lines[0] != header {
		t.Errorf("it begins with %s", lines[0])
	}
	type message struct { // its text may differ: nodes of older versions give vaguer hints
		From, To, Term int
		Type           string
	}
	sent, kinds, last := map[message]bool{}, map[string]int{}, 0.0
	for _, line := range lines[1:] {
		var e struct {
			At   float64
			Kind string
			Up   bool
			message
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		if e.At < last {
			t.Errorf("after %.3f comes %s", last, line)
		}
		last = e.At
		switch kinds[e.Kind]++; e.Kind {
		case "sent":
			sent[e.message] = true
		case "got":
			if !sent[e.message] {
				t.Errorf("nobody sent %s", line)
			}
		case "node":
			if !e.Up {
				kinds["down"]++
			}
		}
	}
	for _, kind := range strings.Fields("sent got decided wrote node down fault") {
		if kinds[kind] == 0 {
			t.Errorf("there is no %s among %v", kind, kinds)
		}
	}
}

func TestStory(t *testing.T) {
	o := sim.Options{Seed: 2, Nodes: 3, Duration: 3 * time.Second, MinOps: 10}
	text := mustRun(t, Command{Options: o, Story: true})
	for _, want := range []string{
		"3 nodes, seed 2.\n\nLegend", " reached its election timeout and became a candidate in term " +
			"1. Node",
		" voted for it, and it became leader.\n", "no acknowledged write was lost.\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}

func TestCuts(t *testing.T) {
	who := map[int]uint64{1: 1, 2: 2, 3: 3, 4: 3} // node 3 has a new machine
	for links, want := range map[string]string{
		"nowhere":             "",
		"1↛2 1↛3 2↛1 3↛1":     "node 1 was partitioned from nodes 2 and 3",
		"2↛1 3↛1":             "node 1 received no messages from nodes 2 and 3",
		"1↛2 1↛3":             "nodes 2 and 3 received no messages from node 1",
		"1↛2 2↛1 2↛3 3↛2 3↛4": "the network had several partitions",
		"1↛9 9↛1":             "",
	} {
		if got := cuts(links, who); got != want {
			t.Errorf("%s is %q, want %q", links, got, want)
		}
	}
}
