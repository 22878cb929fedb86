package operations

import (
	"net/http"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// A Redis TTL ends while no node runs.
func TestRedisTTLAcrossAnOutageAndARestore(t *testing.T) {
	t.Parallel()
	c := e2e.StartUpgraded(t, proc.Options{RESP: true})
	conn := e2e.DialRESP(t, c.Node(1))
	defer conn.Close()
	for key, seconds := range map[string]string{"code": "3", "session": "3600"} {
		if reply, err := conn.Do("SET", key, "v", "EX", seconds); err != nil {
			t.Fatal(reply, err)
		}
	}
	e2e.WaitEqual(t, c.URLs())
	e2e.KillAll(c)
	time.Sleep(4 * time.Second) // the TTL, and the tolerance of the wall clock

	check := func(c *proc.Cluster) {
		e2e.StartAll(c)
		for key, want := range map[string]int{"code": http.StatusNotFound, "session": http.StatusOK} {
			status, reply, _ := e2e.Retry(t, func() (int, string, http.Header) {
				return e2e.Get(e2e.Route(c.Node(2), "kv", key))
			})
			if status != want {
				t.Errorf("%s has the status %d, want %d: %s", key, status, want, reply)
			}
		}
		e2e.KillAll(c)
	}
	restored := proc.New(t, proc.Options{})
	e2e.RestoreDir(t, c.Node(1).Dir, restored.Node(1).Dir)
	check(c)
	check(restored)
}
