package main

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// Any node of a dev cluster has the others killed and frozen, and itself. The commands of dev fault
// print what they do, and how to do it by hand.
func TestDevFaults(t *testing.T) {
	t.Parallel()
	d := startDev(t, t.TempDir(), "--base-port", strconv.Itoa(proc.FreeBase(t, 3)))
	nodes := readDevRecord(t, d.dir).Nodes
	order := func(node int, body string) (int, string) {
		t.Helper()
		reply, err := http.Post("http://"+nodes[node-1].HTTP+"/v1/faults", "", strings.NewReader(body))
		if err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		if err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		return reply.StatusCode, string(text)
	}
	for _, c := range []struct {
		at     int
		body   string
		status int
		states string
	}{
		{1, `{"node":2,"do":"kill"}`, 200, "running killed running"},
		{1, `{"node":2,"do":"kill"}`, 409, "running killed running"},
		{3, `{"disk":2,"stall_ms":5}`, 503, "running killed running"},
		{3, `{"node":2,"do":"start"}`, 200, "running running running"},
		{1, `{"node":1,"do":"pause"}`, 200, "paused running running"},
		{2, `{"clock":1,"fire":"election"}`, 503, "paused running running"},
		{2, `{"node":1,"do":"resume"}`, 200, "running running running"},
		{3, `{"node":3,"do":"kill"}`, 200, "running running killed"},
		{1, `{"node":9,"do":"kill"}`, 409, "running running killed"},
	} {
		status, text := order(c.at, c.body)
		if status != c.status {
			t.Errorf("node %d answers %d to %s: %s", c.at, status, c.body, text)
		}
		d.until(c.states)
	}
	d.dev(cli.ExitOK, "start", "3")

	_, errs := d.dev(cli.ExitOK, "fault", "link", "1", "2", "--delay", "10ms", "--loss", "0.1")
	by := `curl -d '{"link":[1,2],"loss":0.1,"delay_ms":10}' ` + nodes[0].HTTP + "/v1/faults\n"
	if !strings.Contains(errs, "10 % are lost, all are delayed by 10 ms") ||
		!strings.Contains(errs, by) {
		t.Error(errs)
	}
	out, _ := d.dev(cli.ExitOK, "fault", "list")
	id, text, _ := strings.Cut(strings.TrimSpace(out), "  ")
	if !strings.HasPrefix(text, "Messages from node 1 to node 2") {
		t.Error(out)
	}
	d.dev(cli.ExitOK, "fault", "heal", id)
	d.dev(cli.ExitFailed, "fault", "heal", id)
	if out, errs := d.dev(cli.ExitOK, "fault", "list"); out != "" ||
		!strings.Contains(errs, "no active faults") {
		t.Error(out, errs)
	}
	for _, misused := range []string{"link 1", "link 1 1 --loss 1", "link 1 2", "cut 1,x", "disk 1",
		"disk 1 --stall 5s --fail-sync", "fire 0", "explode"} {
		d.dev(cli.ExitUsage, append([]string{"fault"}, strings.Fields(misused)...)...)
	}

	// A failed fsync ends its node.
	d.dev(cli.ExitOK, "fault", "disk", "2", "--fail-sync")
	wantOK(t, "--endpoints="+nodes[0].HTTP, "push", "s", "one")
	d.until("running ended running")
}

// A node that is killed under an idempotency key is killed once, also if it took the request
// itself and no other node has the reply.
func TestDevFaultKeys(t *testing.T) {
	t.Parallel()
	d := startDev(t, t.TempDir(), "--nodes", "1", "--base-port", strconv.Itoa(proc.FreeBase(t, 1)))
	url := "http://" + readDevRecord(t, d.dir).Nodes[0].HTTP + "/v1/faults"
	order := func(do string) (status int, replayed bool) {
		t.Helper()
		r, err := http.NewRequest("POST", url, strings.NewReader(`{"node":1,"do":"`+do+`"}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Idempotency-Key", "k")
		r.Close = true
		reply, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer reply.Body.Close()
		return reply.StatusCode, reply.Header.Get("Idempotency-Replayed") == "true"
	}
	if status, replayed := order("kill"); status != 200 || replayed {
		t.Fatalf("the first kill: %d, replayed %t", status, replayed)
	}
	d.until("killed")
	d.dev(cli.ExitOK, "start", "1")
	if status, _ := order("pause"); status != 422 {
		t.Errorf("another action under the key: %d", status)
	}
	if status, replayed := order("kill"); status != 200 || !replayed {
		t.Errorf("the retry: %d, replayed %t", status, replayed)
	}
	d.until("running")
}
