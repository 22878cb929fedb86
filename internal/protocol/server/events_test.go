package server

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/internal/node/events/recorder"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// happening has the fields of events that the tests look at.
type happening struct {
	At   float64
	Node int
	Kind string

	Up     bool
	Role   string
	Leader int
	Health string
	Log    []entry

	From, To                 int
	Term                     int
	Type, Text, Rule         string
	Fields                   map[string]any
	ToIndex                  int `json:"to_index"`
	Operation, Name, Outcome string
	Index                    int
	ID                       string
	Healed                   bool
}

type entry struct{ Text string }

// hear reads events of the whole cluster from a node until all the wishes have come true.
func hear(t *testing.T, s *Server, query string, wishes map[string]func(happening) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, "GET", "http://"+s.Address()+"/v1/events"+query, nil)
	if err != nil {
		t.Fatal(err)
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	for lines := bufio.NewScanner(reply.Body); len(wishes) > 0 && lines.Scan(); {
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue
		}
		var h happening
		if err := json.Unmarshal([]byte(data), &h); err != nil {
			t.Fatalf("%s: %v", data, err)
		}
		for name, comesTrue := range wishes {
			if comesTrue(h) {
				delete(wishes, name)
			}
		}
	}
	for name := range wishes {
		t.Errorf("nobody tells that %s", name)
	}
}

// Any node tells what all of them do: an election, what becomes of a write, and who is down.
func TestEventsOfACluster(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	servers := newCluster(t).StartAll()
	push := "http://" + servers[0].Address() + "/v1/stacks/s/push"
	post(t, push, "x")
	// A node reports only a sample of its requests, so pushes go on until one has been reported.
	ctx, stopPushes := context.WithCancel(t.Context())
	var pushes sync.WaitGroup
	pushes.Go(func() {
		for ctx.Err() == nil {
			if reply, err := http.Post(push, "text/plain", strings.NewReader("x")); err == nil {
				reply.Body.Close()
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
	wishes := map[string]func(happening) bool{
		"somebody stands": func(h happening) bool { return h.Rule == "C.1" && h.Kind == "decided" },
		"a vote arrives": func(h happening) bool {
			return h.Kind == "got" && h.Type == "VoteReply" && h.Fields["voteGranted"] == true
		},
		"a push is answered": func(h happening) bool {
			return h.Kind == "request" && h.Operation == "push" && h.Name == "s" &&
				h.Outcome == "applied" && h.Index > 1
		},
		"the log has it": func(h happening) bool {
			// The first settings may be in the same entry.
			return slices.ContainsFunc(h.Log, func(e entry) bool {
				return strings.HasSuffix(e.Text, `push s "x"`)
			})
		},
		"a write is durable": func(h happening) bool { return h.Kind == "wrote" && h.ToIndex > 1 },
	}
	for id := 1; id <= 3; id++ {
		wishes[fmt.Sprintf("node %d is well", id)] = func(h happening) bool {
			return h.Kind == "node" && h.Node == id && h.Up && h.Leader > 0 && h.Health == "ok" &&
				len(h.Log) > 1
		}
	}
	hear(t, servers[2], "?past_ms=600000", wishes)
	stopPushes()
	pushes.Wait()
	if err := servers[0].Close(t.Context()); err != nil {
		t.Error(err)
	}
	hear(t, servers[1], "", map[string]func(happening) bool{
		"node 1 is down": func(h happening) bool { return h.Kind == "node" && h.Node == 1 && !h.Up },
	})
}

// A recording goes on when the node that tells it dies. It has each event once, in its order.
func TestRecord(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	servers := newCluster(t).StartAll()
	post(t, "http://"+servers[0].Address()+"/v1/stacks/s/push", "x")
	var addresses []string
	for _, s := range servers {
		addresses = append(addresses, s.Address())
	}
	path := filepath.Join(t.TempDir(), "run.jsonl")
	recording, err := recorder.Start(path, "live", []uint64{1, 2, 3}, addresses)
	if err != nil {
		t.Fatal(err)
	}
	recording.Add(1, events.Fault{Text: "is closed"})
	if err := servers[0].Close(t.Context()); err != nil {
		t.Error(err)
	}
	again := time.NewTicker(100 * time.Millisecond)
	defer again.Stop()
	var file string
	for !strings.Contains(file, `"operation":"push","name":"last"`) {
		post(t, "http://"+servers[1].Address()+"/v1/stacks/last/push", "x")
		<-again.C
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		file = string(text)
	}
	if err := recording.End(); err != nil {
		t.Error(err)
	}
	lines := strings.Split(strings.TrimSpace(file), "\n")
	seen, last := map[string]bool{}, 0.0
	previous := map[int]string{} // by node
	for _, line := range lines[1:] {
		var h happening
		if err := json.Unmarshal([]byte(line), &h); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		// A node can handle two equal messages in a row within one microsecond.
		isEqualMessage := (h.Kind == "got" || h.Kind == "sent") && line == previous[h.Node]
		previous[h.Node] = line
		if seen[line] && !isEqualMessage || h.At < last {
			t.Errorf("after %.3f comes %s", last, line)
		}
		seen[line], last = true, h.At
	}
	if !strings.Contains(file, `"type":"RequestVote"`) {
		t.Error("it does not have the election before it began")
	}
	if !strings.Contains(file, `"text":"is closed"`) {
		t.Error("it does not have what it was told")
	}
}
