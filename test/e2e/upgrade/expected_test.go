package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/host"
	membership "github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/raft"
	"github.com/drystone-store/drystone/test/e2e"
)

// expected is the expected.json of released data: the state that its nodes had when they were
// killed. The README beside the archives explains the fields.
type expected struct {
	restored bool   // the cluster under test began with a restore of this state
	dir      string // where the archive is unpacked

	Cluster     string `json:"cluster_id"`
	Applied, Op uint64
	StateHash   string `json:"state_hash"`
	Session     string
	Popped      string `json:"popped_reply"`
	Stacks      map[string]stackItems

	// From release 0.2 on.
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
	Leases     []deliveredItem
	Txns       []recordedTxn
	Due        []dueNames

	// From release 0.3 on.
	Redis    expectedRedis
	Returned []deliveredItem
	Scoped   []scopedRequest
	Tokens   []struct{ Role, Prefix, Token string }
	Mistake  struct {
		Index uint64
		Time  string
	}
	RestoredCluster string `json:"restored_cluster_id"`

	// From release 0.4 on.
	Replayed *recordedPoint // the state of node 1 after it has started alone
	V5       *expectedV5

	// From release 0.5 on.
	V6 *expectedV6

	// From release 0.6 on.
	V7 *expectedV7

	// From release 0.7 on.
	V8 *expectedV8

	// From release 0.9 on.
	V10 *expectedV10

	// From release 0.10 on.
	V11 *expectedV11

	// From release 0.11 on.
	V12 *expectedV12

	// From release 0.12 on.
	V13 *expectedV13

	// From release 0.13 on.
	V14 *expectedV14

	// From release 0.15 on.
	V16 *expectedV16
}

// recordedPoint identifies the state after an entry.
type recordedPoint struct {
	Applied, Op uint64
	StateHash   string `json:"state_hash"`
}

// recordedTxn is a transaction under an idempotency key, and its reply.
type recordedTxn struct {
	Key, Reply string
	Request    json.RawMessage
}

func (x recordedTxn) checkRetry(t *testing.T, n *proc.Node) {
	reply, header := e2e.MustCall(t, http.MethodPost, n.URL()+"/v1/txn", x.Key, string(x.Request))
	if reply != x.Reply || header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("the retry of %s gets %s, and not again %s", x.Key, reply, x.Reply)
	}
}

// stackItems is a reply of /items.
type stackItems struct {
	Size     int
	Encoding string
	Values   []string
}

type deliveredItem struct {
	Stack, Value      string
	Lease, Deliveries uint64
}

// dueNames are a key and a stack with a lease, or else a list, which expire soon after the start.
type dueNames struct {
	Key, Stack, List string
	NotBefore        uint64 `json:"not_before_log_time_ms"`
}

func readExpected(t *testing.T, dir string) *expected {
	t.Helper()
	want := &expected{dir: dir}
	text, err := os.ReadFile(filepath.Join(dir, "expected.json"))
	if err == nil {
		err = json.Unmarshal(text, want)
	}
	if err != nil {
		t.Fatal(err)
	}
	if want.V16 != nil {
		want.allowForAge()
	}
	return want
}

// check compares a cluster with the expected state, and writes to it. checkExpiry does the rest.
func (want *expected) check(t *testing.T, c *proc.Cluster) {
	last := c.Nodes[len(c.Nodes)-1]
	want.checkDeadlines(t, last)
	if want.V12 != nil {
		want.V12.checkDeadlines(t, last)
	}
	if want.V14 != nil {
		want.V14.checkDeadlines(t, last)
	}
	if want.V16 != nil {
		want.V16.checkAlarms(t, last)
	}
	for _, n := range c.Nodes {
		if id := e2e.NodeStatus(t, n).ClusterID; (id == want.Cluster) == want.restored {
			t.Errorf("node %d is in cluster %s, and the data is from %s", n.ID, id, want.Cluster)
		}
		want.checkReads(t, n)
		want.Redis.checkReads(t, n)
	}
	want.checkRetries(t, c)
	want.checkScopes(t, last)
	want.checkWrites(t, last)
	want.Redis.checkWrites(t, last)
	if want.V5 != nil {
		want.V5.check(t, last)
	}
	if want.V6 != nil {
		want.V6.check(t, last, want.restored)
	}
	if want.V7 != nil {
		want.V7.check(t, last, want.restored)
		want.V7.resumeImports(t, last, want.dir)
	}
	if want.V8 != nil {
		want.V8.check(t, last)
	}
	if want.V10 != nil {
		want.V10.check(t, last, want.restored)
	}
	if want.V11 != nil {
		want.V11.check(t, c, want.restored)
	}
	if want.V12 != nil {
		want.V12.check(t, c, want.restored, want.dir)
	}
	if want.V13 != nil {
		want.V13.check(t, c, want.restored)
	}
	if want.V14 != nil {
		want.V14.check(t, c, want.restored, want.dir)
	}
	if want.V16 != nil {
		want.V16.check(t, c, want.restored)
		for _, d := range want.Redis.Due {
			wantGone(t, last, d.List)
		}
	}
	e2e.WaitEqual(t, c.URLs())
}

// checkReplay applies the log of a node in an archive to its snapshot. A running cluster cannot
// show that state: its first leader appends an entry at once.
func (want *expected) checkReplay(t *testing.T, release, archive, node string) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	home := t.TempDir()
	proc.ReleasedData(t, release, archive, home)
	dir, err := disk.OS(filepath.Join(home, node))
	must(err)
	id, err := storage.LoadIdentity(dir)
	must(err)
	files, found, err := storage.Open(dir, id, storage.Options{
		SegmentBytes: 1 << 20, InitialMembers: membership.First(id),
	})
	must(err)
	defer files.Close()
	state := statemachine.New(store.New(), statemachine.Options{
		Node: 1, Members: membership.Nodes, Config: raft.EncodeMembers(nil, found.Raft.Snapshot.Members),
	})
	if found.Snapshot != nil {
		snapshot, err := found.Snapshot()
		must(err)
		defer snapshot.Close()
		must(state.Restore(snapshot))
	}
	if at := state.Point().Index; at != want.SnapshotIndex || at < want.InSnapshot {
		t.Errorf("the snapshot is of entry %d, not of %d", at, want.SnapshotIndex)
	}
	points := []recordedPoint{{want.Applied, want.Op, want.StateHash}}
	if want.Replayed != nil {
		points = append(points, *want.Replayed)
		if want.Replayed.Applied < want.Applied {
			slices.Reverse(points)
		}
	}
	applier := &host.Applier{State: state}
	for _, point := range points {
		// The log may go on with entries that the nodes have written on their own since.
		entries := slices.DeleteFunc(slices.Clone(found.Raft.Entries), func(e raft.Entry) bool {
			return uint64(e.Index) <= state.Point().Index || uint64(e.Index) > point.Applied
		})
		_, err = applier.Apply(entries)
		must(err)
		at := state.Point()
		if got := (recordedPoint{at.Index, at.Op, fmt.Sprintf("%016x", state.Hash())}); got != point {
			t.Errorf("the replay reaches %+v, want %+v", got, point)
		}
	}
}

// laterName matches the names that the fields for Redis and for later cluster versions describe.
var laterName = regexp.MustCompile(`/redis/|/v\d+/`)

// httpNames returns the sorted names of the stacks or keys that were written over HTTP, without the
// keys that expire soon.
func (want *expected) httpNames(t *testing.T, n *proc.Node, kind string) (names []string) {
	var list struct {
		Stacks, Keys []struct{ Name, Key, Encoding string }
	}
	read(t, n.URL()+"/v1/"+kind+"?limit=1000", &list)
	for _, row := range slices.Concat(list.Stacks, list.Keys) {
		name := row.Name + row.Key
		isDue := slices.ContainsFunc(want.Due, func(d dueNames) bool { return d.Key == name })
		if row.Encoding == "" && !laterName.MatchString(name) && !isDue {
			names = append(names, name)
		}
	}
	return slices.Sorted(slices.Values(names))
}

func (want *expected) checkStacks(t *testing.T, n *proc.Node) {
	names := slices.Sorted(maps.Keys(want.Stacks))
	if got := want.httpNames(t, n, "stacks"); !slices.Equal(got, names) {
		t.Errorf("node %d lists the stacks %q, not %q", n.ID, got, names)
	}
	stacks := maps.Clone(want.Stacks)
	for _, d := range want.Due {
		delete(stacks, d.Stack)
	}
	for _, l := range want.Leases {
		reserved, s := 1, stacks[l.Stack]
		if want.restored {
			reserved = 0
			stacks[l.Stack] = stackItems{Size: s.Size + 1, Values: append([]string{l.Value}, s.Values...)}
		}
		var got struct{ Reserved int }
		if read(t, e2e.Route(n, "stacks", l.Stack), &got); got.Reserved != reserved {
			t.Errorf("node %d: stack %q has %d reserved items", n.ID, l.Stack, got.Reserved)
		}
	}
	for name, held := range stacks {
		var got stackItems
		read(t, e2e.Route(n, "stacks", name)+"/items?limit=1000", &got)
		if !reflect.DeepEqual(got, held) {
			t.Errorf("node %d: stack %q holds %.200v, and held %.200v", n.ID, name, got, held)
		}
	}
}

func (want *expected) checkReads(t *testing.T, n *proc.Node) {
	want.checkStacks(t, n)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(want.Keys)), maps.Keys(want.Counters))
	slices.Sort(keys)
	if want.Keys != nil && !slices.Equal(want.httpNames(t, n, "kv"), keys) {
		t.Errorf("node %d lists the keys %q, not %q", n.ID, want.httpNames(t, n, "kv"), keys)
	}
	for key, k := range want.Keys {
		status, value, header := e2e.GetKey(t, n, key)
		if tag := header.Get("ETag"); status != http.StatusOK || value != string(k.Value) ||
			tag != `"`+k.Revision+`"` {
			t.Errorf("node %d: key %q is %d %q at %s; want %+v", n.ID, key, status, value, tag, k)
		}
	}
	for _, key := range want.Gone {
		if status, body, _ := e2e.GetKey(t, n, key); status != http.StatusNotFound {
			t.Errorf("node %d: the deleted key %q is %d %s", n.ID, key, status, body)
		}
	}
	for _, stack := range want.Dead {
		if got := e2e.Items(t, n.URL(), url.PathEscape(stack)); len(got) != 1 || got[0] != "poison" {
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

// checkRetries sends requests again that the released cluster has executed or fenced.
func (want *expected) checkRetries(t *testing.T, c *proc.Cluster) {
	for i, n := range c.Nodes {
		reply, header := e2e.MustCall(t, http.MethodPost, n.URL()+"/v1/stacks/jobs/pop", "popped", "")
		if reply != want.Popped || header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("node %d answers the key popped with %s, and not again with %s", n.ID, reply,
				want.Popped)
		}
		for _, txn := range want.Txns {
			txn.checkRetry(t, n)
		}
		var fate struct{ Outcome string }
		if read(t, n.URL()+"/v1/requests/never-came", &fate); fate.Outcome != "fenced" {
			t.Errorf("node %d: never-came is %s, and was fenced", n.ID, fate.Outcome)
		}
		// 1 to 3 were sent then. 3 is repeated, and a new one follows on each node.
		for _, seq := range []int{3, 4 + i} {
			wanted := fmt.Sprintf(`{"size":%d,`, seq)
			if want.restored {
				wanted = `"session_expired"`
			}
			if status, body := e2e.PushNumbered(t, n.URL(), want.Session, seq); !strings.Contains(body,
				wanted) {
				t.Errorf("node %d: number %d of the session: %d %s", n.ID, seq, status, body)
			}
		}
	}
}

func (want *expected) checkWrites(t *testing.T, n *proc.Node) {
	if want.Keys == nil {
		return
	}
	minRevision := want.Op + 1
	if want.restored {
		minRevision += 1 << 32
	}
	writer := e2e.NewClient(t, proc.Timeout, n.URL())
	for key, k := range want.Keys {
		o := client.PutOptions{If: client.Condition{Revision: k.Revision}}
		written, err := writer.Put(t.Context(), key, nil, o)
		if err != nil || e2e.NewChange(written.Revision, "", nil).Revision < minRevision {
			t.Errorf("a write to %q after op %d: %+v, %v", key, want.Op, written, err)
		}
	}
	calls := 0
	call := func(url, body string) (fields map[string]any) {
		calls++
		_, reply, _ := e2e.CallJSON(t, http.MethodPost, url, fmt.Sprint("after-", calls), body)
		if err := json.Unmarshal([]byte(reply), &fields); err != nil {
			t.Errorf("%s: %q: %v", url, reply, err)
		}
		return fields
	}
	for key, count := range want.Counters {
		if got := call(e2e.Route(n, "kv", key)+"/incr", `{"by":1}`); got["value"] != float64(count+1) {
			t.Errorf("counter %q was %d, and one more is %v", key, count, got)
		}
	}
	for name, d := range want.Decisions {
		if got := call(e2e.Route(n, "decide", name), `{"value":"dusk"}`); !reflect.DeepEqual(got, d) {
			t.Errorf("decision %q is %v, and was %v", name, got, d)
		}
	}
	for _, l := range want.Leases {
		got := call(e2e.Route(n, "stacks", l.Stack)+"/nack", fmt.Sprintf(`{"lease":%d}`, l.Lease))
		if want.restored && got["status"] != float64(http.StatusGone) ||
			!want.restored && got["code"] != nil {
			t.Errorf("the nack of %+v gets %v", l, got)
		}
	}
	for _, l := range slices.Concat(want.Leases, want.Returned) {
		got := call(e2e.Route(n, "stacks", l.Stack)+"/reserve", `{}`)
		if got["value"] != l.Value || got["deliveries"] != float64(l.Deliveries+1) {
			t.Errorf("after %+v, reserve gets %v", l, got)
		}
	}
}

// remaining returns the milliseconds that are left to each of the names, or 0 if it has expired.
func (want *expected) remaining(t *testing.T, n *proc.Node, d dueNames) (left []int64) {
	left = append(left, max(0, redisTTL(t, n, d.Key+d.List)))
	if d.Stack == "" {
		return left
	}
	var got struct {
		Leases []struct {
			Left int64 `json:"expires_in_ms"`
		}
	}
	if read(t, e2e.Route(n, "stacks", d.Stack)+"/leases", &got); len(got.Leases) > 0 {
		if want.restored {
			t.Errorf("a lease on %q has outlived the restore", d.Stack)
		}
		return append(left, max(1, got.Leases[0].Left))
	}
	if back := e2e.Items(t, n.URL(), url.PathEscape(d.Stack)); !slices.Equal(back,
		[]string{"returns"}) {
		t.Errorf("%q has no lease, and holds %q", d.Stack, back)
	}
	if want.restored {
		return left
	}
	return append(left, 0)
}

// checkDeadlines checks that no TTL or lease has ended early, or is going to.
func (want *expected) checkDeadlines(t *testing.T, n *proc.Node) {
	for i, d := range want.dueInLogTime() {
		left := want.remaining(t, n, d)
		// The status has the log time of the last entry. This makes it later than the reads.
		e2e.MustCall(t, http.MethodPost, n.URL()+"/v1/txn", fmt.Sprint("tick-", i),
			`{"then":[{"do":"put","key":"tick","value":""},{"do":"delete","key":"tick"}]}`)
		if at := e2e.NodeStatus(t, n).LogTimeMs; at+uint64(slices.Min(left)) < d.NotBefore {
			t.Errorf("at log time %d, %+v has only %d ms left", at, d, left)
		}
	}
}

// checkExpiry waits for the TTLs and leases that end soon after the start.
func (want *expected) checkExpiry(t *testing.T, c *proc.Cluster) {
	pace, n := time.NewTicker(200*time.Millisecond), c.Nodes[len(c.Nodes)-1]
	defer pace.Stop()
	for _, d := range want.dueInLogTime() {
		poll.Eventually(t, fmt.Sprintf("the end of %+v", d), func() bool {
			ended := slices.Max(want.remaining(t, n, d)) == 0
			if !ended {
				<-pace.C
			}
			return ended
		})
		if status, body, _ := e2e.GetKey(t, n, d.Key+d.List); status != http.StatusNotFound {
			t.Errorf("after the end of %+v: %d %s", d, status, body)
		}
	}
	want.checkDeadlines(t, n)
	e2e.WaitEqual(t, c.URLs())
}

func read(t *testing.T, url string, into any) {
	t.Helper()
	status, body, _ := e2e.Retry(t, func() (int, string, http.Header) { return e2e.Get(url) })
	if err := json.Unmarshal([]byte(body), into); err != nil || status != http.StatusOK {
		t.Fatalf("%s: %d %s (%v)", url, status, body, err)
	}
}
