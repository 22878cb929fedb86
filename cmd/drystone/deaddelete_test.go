package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// deadRig is a node with a client. It can act between two requests of a command.
type deadRig struct {
	*testing.T
	client *client.Client
	queue  *client.Jobs[string]

	mu     sync.Mutex
	before map[string]func() // by method and path; each runs once
}

func newDeadRig(t *testing.T) *deadRig {
	r := &deadRig{T: t, before: map[string]func(){}}
	api := webtest.NewAPI(webtest.New())
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		route := q.Method + " " + q.URL.Path
		r.mu.Lock()
		act := r.before[route]
		delete(r.before, route)
		r.mu.Unlock()
		if act != nil {
			act()
		}
		api.ServeHTTP(w, q)
	}))
	t.Cleanup(node.Close)
	t.Setenv("DRYSTONE_ENDPOINTS", node.URL)
	var err error
	r.client, err = client.New(client.Options{Endpoints: []string{node.URL}, Fixed: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.client.Close)
	r.queue = client.NewJobs[string](r.client, "q")
	return r
}

func (r *deadRig) check(_ any, err error) {
	r.Helper()
	if err != nil {
		r.Error(err)
	}
}

func (r *deadRig) actBefore(route string, act func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.before[route] = act
}

func (r *deadRig) addDead(count int) {
	for values := range slices.Chunk(slices.Repeat([]string{"x"}, count), 5000) {
		push := client.Fields{"do": "push", "stack": "q.dead", "values": values}
		r.check(r.client.Txn(r.Context(), client.Txn{Then: []client.Fields{push}}, client.WriteOptions{}))
	}
}

func (r *deadRig) addPending(name string) {
	o := client.EnqueueOptions{Unique: name, Keep: time.Hour, Group: "acme", GroupConcurrency: 2}
	r.check(r.queue.EnqueueWhen(r.Context(), []string{"a", "0123456789abcdef"}, "mail", o))
}

func (r *deadRig) run(line string, status int, output string) {
	r.Helper()
	var out bytes.Buffer
	got := command.Run(app, strings.Fields(line), nil, &out, &out)
	if got != status || !strings.Contains(out.String(), output) {
		r.Fatalf("%s: exit %d and %q, want %d and %q", line, got, &out, status, output)
	}
}

func (r *deadRig) expect(letters, alarms uint64) {
	r.Helper()
	s, _, err := r.client.GetStack(r.Context(), "q.dead", client.ReadOptions{})
	if err != nil || s.Size != letters || s.Delayed != alarms {
		r.Fatalf("got %+v and %v, want %d dead letters and %d alarms", s, err, letters, alarms)
	}
}

func TestDeleteDeadWithoutFanIns(t *testing.T) {
	r := newDeadRig(t)
	r.run("stack delete q.dead", cli.ExitNothing, "q.dead")
	r.addDead(2)
	r.run("stack delete q.dead", cli.ExitOK, `stack "q.dead" was deleted`)
	r.run("size q.dead", cli.ExitNothing, "q.dead")

	longest := strings.Repeat("q", 507) + ".dead"
	r.run("stack create "+longest, cli.ExitOK, "was created")
	r.run("stack delete --json "+longest, cli.ExitOK, `"deleted":true`)
}

func TestDeleteDeadKeepsAlarms(t *testing.T) {
	r := newDeadRig(t)
	r.addPending("order-1")
	r.addDead(2*maxPopCount + 1)
	r.actBefore("POST /v1/stacks/q.dead/pop", func() {
		r.actBefore("POST /v1/stacks/q.dead/pop", func() { r.addDead(3) })
	})
	r.run("stack delete q.dead --key k", cli.ExitOK, `dead letters; stack "q.dead" stays`)
	r.expect(3, 1)
	r.run("stack delete q.dead --key k", cli.ExitOK, "nothing was applied again")
	r.expect(3, 1)
	r.run("stack delete q.dead --json", cli.ExitOK, `"deleted":false,"removed":3`)
	r.expect(0, 1)
	r.run(`txn {"then":[{"do":"delete","stack":"q.dead"}]}`, cli.ExitOK, "has deleted 1 alarm")
}

// A worker of the dead letters leaves delayed items, which are no alarms.
func TestDeleteDeadWithRetries(t *testing.T) {
	r := newDeadRig(t)
	r.run("push q.dead retry --delay 1h", cli.ExitOK, "")
	r.run("stack delete q.dead", cli.ExitOK, `stack "q.dead" was deleted`)
}

// A busy queue is without an alarm at some moments, but still has the keys of earlier fan-ins.
func TestDeleteDeadBetweenTwoFanIns(t *testing.T) {
	r := newDeadRig(t)
	r.run("kv put q.when/order-0 {}", cli.ExitOK, "")
	r.addDead(1)
	r.actBefore("POST /v1/stacks/q.dead/pop", func() { r.addPending("order-1") })
	r.run("stack delete q.dead", cli.ExitOK, "deleted 1 dead letter;")
	r.expect(0, 1)
}

func TestDeleteDeadRestoresAlarmOfFirstFanIn(t *testing.T) {
	r := newDeadRig(t)
	r.run("push q.dead x --unique order-2", cli.ExitOK, "") // that alarm gets another name
	var before client.DelayedList
	listAlarms := func() (list client.DelayedList) {
		list, err := r.client.ListDelayed(r.Context(), "q.dead", client.ListDelayedOptions{})
		r.check(nil, err)
		return list
	}
	r.actBefore("DELETE /v1/stacks/q.dead", func() {
		r.addPending("order/1")
		r.addPending("order-2")
		before = listAlarms()
		r.actBefore("GET /v1/kv", func() { r.addPending("order-3") }) // its alarm is intact
	})
	r.run("stack delete q.dead", cli.ExitOK, "was deleted")
	r.expect(0, 3)
	after := listAlarms()
	for _, lost := range before.Items {
		isRestored := slices.ContainsFunc(after.Items, func(d client.DelayedItem) bool {
			return d.Unique == lost.Unique && d.Group == "acme" && bytes.Equal(d.Value, lost.Value) &&
				d.DueIn > 30*time.Minute && d.DueIn <= time.Hour
		})
		if !isRestored {
			t.Errorf("%+v is not in %+v", lost, after.Items)
		}
	}
	for _, name := range []string{"order/1", "order-2", "order-3"} {
		r.check(r.queue.Abandon(r.Context(), name))
	}
	r.expect(0, 0)
}

// A restored alarm of a job that no longer waits would become a false dead letter.
func TestDeleteDeadRestoresNoAlarmOfEndedFanIn(t *testing.T) {
	r := newDeadRig(t)
	r.addDead(1)
	r.actBefore("DELETE /v1/stacks/q.dead", func() {
		r.addPending("order-1")
		r.actBefore("POST /v1/txn", func() { r.check(r.queue.Abandon(r.Context(), "order-1")) })
	})
	r.run("stack delete q.dead", cli.ExitOK, "was deleted")
	r.expect(0, 0)
}

func TestDeleteDeadRetryAfterQueueHasChanged(t *testing.T) {
	r := newDeadRig(t)
	r.addDead(1)
	r.run("stack delete q.dead --key whole", cli.ExitOK, "was deleted")
	r.addPending("order-1")
	r.addDead(1)
	r.run("stack delete q.dead --key whole", cli.ExitOK, "nothing was applied again")
	r.expect(1, 1)

	r.run("stack delete q.dead --key letters", cli.ExitOK, "stays")
	r.check(r.queue.Abandon(r.Context(), "order-1"))
	keys, err := r.client.ListKeys(r.Context(), client.ListOptions{})
	r.check(nil, err)
	for _, k := range keys.Keys {
		r.run(fmt.Sprint("kv delete ", k.Key), cli.ExitOK, "")
	}
	r.addDead(1)
	r.run("stack delete q.dead --key letters", cli.ExitOK, "nothing was applied again")
	r.expect(1, 0)
}
