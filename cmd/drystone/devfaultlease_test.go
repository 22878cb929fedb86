package main

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The end of a lease undoes its own actions on processes, and leaves those of a user alone.
func TestDevFaultLease(t *testing.T) {
	t.Parallel()
	d := startDev(t, t.TempDir(), "--base-port", strconv.Itoa(proc.FreeBase(t, 3)))
	url := "http://" + readDevRecord(t, d.dir).Nodes[0].HTTP + "/v1/faults"
	send := func(method, path, body string) {
		t.Helper()
		r, err := http.NewRequest(method, url+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		reply, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer reply.Body.Close()
		if reply.StatusCode != http.StatusOK {
			t.Fatalf("%s %s %s: %s", method, path, body, reply.Status)
		}
	}
	send("POST", "", `{"node":2,"do":"stop","lease":"a"}`)
	send("POST", "", `{"node":3,"do":"pause","lease":"a"}`)
	d.until("running stopped paused")
	send("DELETE", "/leases/a", "")
	d.until("running running running")

	send("POST", "", `{"node":2,"do":"pause","lease":"b"}`)
	send("POST", "", `{"node":3,"do":"kill","lease":"b"}`)
	d.dev(cli.ExitOK, "kill", "2")
	send("DELETE", "/leases/b", "")
	d.until("running killed running")
}
