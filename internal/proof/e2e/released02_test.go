package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/host"
	membership "github.com/drystone-store/drystone/internal/members"
	"github.com/drystone-store/drystone/internal/proof/proc"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/store"
)

// expected02 has the fields of expected.json that holdsReleased does not check.
type expected02 struct {
	Applied, Op   uint64
	StateHash     string `json:"state_hash"`
	SnapshotIndex uint64 `json:"snapshot_index"`
	InSnapshot    uint64 `json:"in_snapshot_up_to"`
	Keys          map[string]struct {
		Value    []byte `json:"base64"`
		Revision string
	}
	Gone, Dead []string
	Counters   map[string]int64
	Decisions  map[string]map[string]any
	Settings   map[string]any
	Leases     []struct {
		Stack, Value      string
		Lease, Deliveries uint64
	}
	Txns []struct {
		Key, Reply string
		Request    json.RawMessage
	}
	Due []struct {
		Key, Stack string
		NotBefore  uint64 `json:"not_before_log_time_ms"`
	}
}

// TestReleasedData02: today's nodes start from the data of release 0.2, and have everything that
// its snapshots and logs held. The engines run side by side, since both wait for TTLs to end.
func TestReleasedData02(t *testing.T) {
	t.Parallel()
	var engines sync.WaitGroup
	for _, engine := range []string{"native", "etcd"} {
		engines.Go(func() { t.Run(engine, func(t *testing.T) { opensReleased02(t, engine) }) })
	}
	engines.Wait()
}

func opensReleased02(t *testing.T, engine string) {
	dir := t.TempDir()
	proc.ReleasedData(t, proc.Release02, engine, dir)
	var want expected02
	file := filepath.Join(dir, "expected.json")
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil {
		t.Fatal(err)
	}
	want.checkReplay(t, engine)
	c := proc.Start(t, proc.Options{Dir: dir, Flags: []string{"--engine", engine}})
	holdsReleased(t, c, file)
	for _, n := range c.Nodes {
		want.checkReads(t, n)
	}
	want.checkWrites(t, c)
	want.checkDue(t, c)
	waitEqual(t, c.URLs())
}

// checkReplay applies the log of node 1 to its snapshot. A running cluster cannot show that state:
// its first leader appends an entry at once.
func (want *expected02) checkReplay(t *testing.T, engine string) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	home := t.TempDir()
	proc.ReleasedData(t, proc.Release02, engine, home)
	dir, err := disk.OS(filepath.Join(home, "node-1"))
	must(err)
	id, err := storage.LoadIdentity(dir)
	must(err)
	files, found, err := storage.Open(dir, id, storage.Options{SegmentBytes: 1 << 20})
	must(err)
	defer files.Close()
	snapshot, err := found.Snapshot()
	must(err)
	defer snapshot.Close()
	state := statemachine.New(store.New(), statemachine.Options{Node: 1, Members: membership.Nodes})
	must(state.Restore(snapshot))
	if at := state.Point().Index; at != want.SnapshotIndex || at < want.InSnapshot {
		t.Errorf("the snapshot is of entry %d, not of %d", at, want.SnapshotIndex)
	}
	_, err = (&host.Applier{State: state}).Apply(found.Raft.Entries)
	must(err)
	at, hash := state.Point(), fmt.Sprintf("%016x", state.Hash())
	if at.Index != want.Applied || at.Op != want.Op || hash != want.StateHash {
		t.Errorf("entry %d, op %d, hash %s; want %d, %d, %s", at.Index, at.Op, hash, want.Applied,
			want.Op, want.StateHash)
	}
}

// mustCall sends JSON under an idempotency key, and returns the successful reply.
func mustCall(t *testing.T, method, url, key, body string) (string, http.Header) {
	t.Helper()
	status, reply, header := eventually(t, func() (int, string, http.Header) {
		r := keyedPost(url, key, body)
		r.Method = method
		r.Header.Set("Content-Type", "application/json")
		return send(r)
	})
	if status/100 != 2 {
		t.Errorf("%s %s: %d %s", method, url, status, reply)
	}
	return reply, header
}

func route(n *proc.Node, kind, name string) string {
	return n.URL() + "/v1/" + kind + "/" + url.PathEscape(name)
}

func getKey(t *testing.T, n *proc.Node, key string) (int, string, http.Header) {
	t.Helper()
	return eventually(t, func() (int, string, http.Header) { return get(route(n, "kv", key)) })
}

func (want *expected02) checkReads(t *testing.T, n *proc.Node) {
	for key, k := range want.Keys {
		status, value, header := getKey(t, n, key)
		if tag := header.Get("ETag"); status != http.StatusOK || value != string(k.Value) ||
			tag != `"`+k.Revision+`"` {
			t.Errorf("node %d: key %q is %d %q at %s; want %+v", n.ID, key, status, value, tag, k)
		}
	}
	for _, key := range want.Gone {
		if status, body, _ := getKey(t, n, key); status != http.StatusNotFound {
			t.Errorf("node %d: the deleted key %q is %d %s", n.ID, key, status, body)
		}
	}
	for _, stack := range want.Dead {
		if got := items(t, n.URL(), url.PathEscape(stack)); len(got) != 1 || got[0] != "poison" {
			t.Errorf("node %d: %q holds %q", n.ID, stack, got)
		}
	}
	var settings map[string]any
	read(t, n.URL()+"/v1/settings", &settings)
	for name, value := range want.Settings {
		if settings[name] != value {
			t.Errorf("node %d: setting %s is %v, and was %v", n.ID, name, settings[name], value)
		}
	}
}

func (want *expected02) checkWrites(t *testing.T, c *proc.Cluster) {
	n, ctx, writer := c.Node(2), t.Context(), newClient(t, proc.Patience, c.URLs()...)
	written, err := writer.Put(ctx, "new", nil, client.PutOptions{})
	if err != nil || newChange(written.Revision, "", nil).revision <= want.Op {
		t.Errorf("a new key after op %d: %+v, %v", want.Op, written, err)
	}
	calls := 0
	call := func(url, body string) (fields map[string]any) {
		calls++
		reply, _ := mustCall(t, http.MethodPost, url, fmt.Sprint("after-", calls), body)
		if err := json.Unmarshal([]byte(reply), &fields); err != nil {
			t.Errorf("%s: %q: %v", url, reply, err)
		}
		return fields
	}
	for key, count := range want.Counters {
		if got := call(route(n, "kv", key)+"/incr", `{"by":1}`); got["value"] != float64(count+1) {
			t.Errorf("counter %q was %d, and one more is %v", key, count, got)
		}
	}
	for name, d := range want.Decisions {
		if got := call(route(n, "decide", name), `{"value":"dusk"}`); !reflect.DeepEqual(got, d) {
			t.Errorf("decision %q is %v, and was %v", name, got, d)
		}
	}
	for _, l := range want.Leases {
		call(route(n, "stacks", l.Stack)+"/nack", fmt.Sprintf(`{"lease":%d}`, l.Lease))
		got := call(route(n, "stacks", l.Stack)+"/reserve", `{}`)
		if got["value"] != l.Value || got["deliveries"] != float64(l.Deliveries+1) {
			t.Errorf("after the nack of %+v comes %v", l, got)
		}
	}
	for _, x := range want.Txns {
		reply, header := mustCall(t, http.MethodPost, n.URL()+"/v1/txn", x.Key, string(x.Request))
		if reply != x.Reply || header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("the retry of %s gets %s, and not again %s", x.Key, reply, x.Reply)
		}
	}
}

// checkDue waits for the keys and leases that expire soon. None may expire early.
func (want *expected02) checkDue(t *testing.T, c *proc.Cluster) {
	n := c.Node(3)
	n.WaitStatus("keys and leases to expire", func(api.Status) bool {
		all := true
		for _, d := range want.Due {
			status, _, _ := getKey(t, n, d.Key)
			returned := items(t, n.URL(), url.PathEscape(d.Stack))
			gone, back := status == http.StatusNotFound, len(returned) == 1 && returned[0] == "returns"
			if at := now(t, n).LogTimeMs; (gone || back) && at < d.NotBefore {
				t.Fatalf("%+v has expired at log time %d", d, at)
			}
			all = all && gone && back
		}
		return all
	})
}
