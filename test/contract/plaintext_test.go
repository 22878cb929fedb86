package contract

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestSeedCalls sends the six original calls to each of five nodes. Each sees what the others did.
func TestSeedCalls(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 5})
	urls := c.URLs()
	at := func(i int) string { return urls[i%len(urls)] }
	e2e.SeedCall(t, at(0), "/sId", "1", 404, "*")
	e2e.SeedCall(t, at(1), "/sPush", "1,10", 404, "*")
	e2e.SeedCall(t, at(2), "/sCreate", "1", 200, "1\n")
	e2e.SeedCall(t, at(3), "/sId", "1", 200, "1\n")
	e2e.SeedCall(t, at(4), "/sSize", "1", 200, "0\n")
	if h := e2e.SeedCall(t, at(0), "/sPop", "1", 204, ""); h.Get("Drystone-Empty") != "true" {
		t.Errorf("pop of an empty stack: Drystone-Empty is %q", h.Get("Drystone-Empty"))
	}
	if h := e2e.SeedCall(t, at(0), "/sTop", "1", 204, ""); h.Get("Drystone-Empty") != "true" {
		t.Errorf("top of an empty stack: Drystone-Empty is %q", h.Get("Drystone-Empty"))
	}
	e2e.SeedCall(t, at(1), "/sPush", "1,10", 200, "1\n")
	e2e.SeedCall(t, at(2), "/sPush", "1,20", 200, "2\n")
	e2e.SeedCall(t, at(3), "/sTop", "1", 200, "20\n")
	// Creating a stack that exists does not erase it.
	e2e.SeedCall(t, at(4), "/sCreate", "1", 200, "1\n")
	e2e.SeedCall(t, at(0), "/sSize", "1", 200, "2\n")
	// The value reaches the client.
	e2e.SeedCall(t, at(1), "/sPop", "1", 200, "20\n")
	// The new routes use the same stacks.
	if code, body, _ := e2e.Get(at(2) + "/v1/stacks/1"); code != 200 || !strings.Contains(body, `"size":1`) {
		t.Errorf("GET /v1/stacks/1: %d %s", code, body)
	}
	// These bodies crashed the original.
	for _, bad := range []string{"", "1", ",", "1,", ",10"} {
		e2e.SeedCall(t, at(3), "/sPush", bad, 400, "*")
	}
	for _, url := range urls {
		if s, ok := e2e.StatusOf(url); !ok || s.LeaderID == 0 {
			t.Errorf("%s does not serve any more", url)
		}
	}
	if code, _, h := e2e.Get(at(4) + "/sPop"); code != 405 || h.Get("Allow") == "" {
		t.Errorf("GET /sPop: %d, Allow %q", code, h.Get("Allow"))
	}
}
