package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/proof/proc"
)

// TestReleasedData: today's nodes start from the data that three nodes of the first release left
// when they were killed. Everything is there: the state, the replies to keys, a fence, and a
// session that can be continued.
func TestReleasedData(t *testing.T) {
	// The first release reports this for a node that is started alone. It has applied all entries but
	// the last, since it can't know that this one is committed.
	for engine, alone := range map[string]struct {
		applied uint64
		hash    string
	}{"native": {164, "74d726856d9340be"}, "etcd": {163, "c050d0c8f410cf84"}} {
		t.Run(engine, func(t *testing.T) {
			dir := t.TempDir()
			proc.ReleasedData(t, proc.Release01, engine, dir)
			c := proc.New(t, proc.Options{Dir: dir, Flags: []string{"--engine", engine}})
			one := c.Node(1)
			one.Start()
			one.WaitServing()
			one.WaitStatus("the state that the release had", func(s api.Status) bool {
				return s.Applied == alone.applied && s.StateHash == alone.hash
			})
			for _, n := range c.Nodes[1:] {
				n.Start()
			}
			c.WaitReady()
			waitEqual(t, c.URLs())
			holdsReleased(t, c, filepath.Join(dir, "expected.json"))
			waitEqual(t, c.URLs())
		})
	}
}

// holdsReleased compares a cluster with the state that its nodes had when they were killed.
func holdsReleased(t *testing.T, c *proc.Cluster, file string) {
	t.Helper()
	var want struct {
		Cluster string `json:"cluster_id"`
		Session string
		Popped  string         `json:"popped_reply"`
		Stacks  map[string]any // as returned by /items
	}
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		n.WaitStatus("its cluster", func(s api.Status) bool { return s.ClusterID == want.Cluster })
		var list struct{ Stacks []struct{ Name string } }
		read(t, n.URL()+"/v1/stacks?limit=100", &list)
		if len(list.Stacks) != len(want.Stacks) {
			t.Errorf("node %d lists %v, not %d stacks", n.ID, list.Stacks, len(want.Stacks))
		}
		for name, items := range want.Stacks {
			var got any
			read(t, n.URL()+"/v1/stacks/"+url.PathEscape(name)+"/items?limit=1000", &got)
			if !reflect.DeepEqual(got, items) {
				t.Errorf("node %d: stack %q holds %.200v, and held %.200v", n.ID, name, got, items)
			}
		}
	}
	for i, n := range c.Nodes {
		status, body, header := post(n.URL()+"/v1/stacks/jobs/pop", "popped", "")
		if replayed := header.Get("Idempotency-Replayed"); body != want.Popped || replayed != "true" {
			t.Errorf("node %d answers the key popped with %d %s, and not again with %s", n.ID, status, body,
				want.Popped)
		}
		var fate struct{ Outcome string }
		if read(t, n.URL()+"/v1/requests/never-came", &fate); fate.Outcome != "fenced" {
			t.Errorf("node %d: never-came is %s, and was fenced", n.ID, fate.Outcome)
		}
		// 1 to 3 were sent then. 3 is repeated, and a new one follows on each node.
		for _, seq := range []int{3, 4 + i} {
			status, body := pushNumbered(t, n.URL(), want.Session, seq)
			if status != http.StatusOK || !strings.HasPrefix(body, fmt.Sprintf(`{"size":%d,`, seq)) {
				t.Errorf("node %d: number %d of the session: %d %s", n.ID, seq, status, body)
			}
		}
	}
}

func pushNumbered(t *testing.T, node, session string, seq int) (status int, body string) {
	t.Helper()
	status, body, _ = eventually(t, func() (int, string, http.Header) {
		r, err := http.NewRequest(http.MethodPost, node+"/v1/stacks/session/push",
			strings.NewReader(fmt.Sprint("s", seq)))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Drystone-Session", session)
		r.Header.Set("Drystone-Seq", fmt.Sprint(seq))
		return send(r)
	})
	return status, body
}

func read(t *testing.T, url string, into any) {
	t.Helper()
	status, body, _ := eventually(t, func() (int, string, http.Header) { return get(url) })
	if err := json.Unmarshal([]byte(body), into); err != nil || status != http.StatusOK {
		t.Fatalf("%s: %d %s (%v)", url, status, body, err)
	}
}
