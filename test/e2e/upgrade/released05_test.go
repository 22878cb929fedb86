package upgrade

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestReleasedExports: each backup file has the content that its release exported from it.
func TestReleasedExports(t *testing.T) {
	forEachRelease(t, proc.Release05, []string{proc.Release15}, exportsReleased)
}

func exportsReleased(t *testing.T, release string) {
	dir := t.TempDir()
	proc.ReleasedBackups(t, release, dir)
	wantExport(t, dir, "file", "export")
	wantExport(t, dir, "file", "details", "--details", "--absolute-times")
	switch want := readExpected(t, dir); {
	case want.V16 != nil:
		wantExport(t, dir, "formats/state-9-store-12", "formats/state-9-store-12", "--details")
	case want.V11 != nil:
		wantExport(t, dir, "formats/state-9-store-9", "formats/state-9-store-9")
	default:
		wantExport(t, dir, "formats/state-9-store-8", "formats/state-9-store-8")
	}
}

// TestReleasedImports: an empty cluster imports the exports of a release, and then has its data,
// except for the fields that an export omits.
func TestReleasedImports(t *testing.T) {
	forEachRelease(t, proc.Release05, []string{proc.Release15}, importsReleased)
}

func importsReleased(t *testing.T, release string) {
	dir := t.TempDir()
	proc.ReleasedBackups(t, release, dir)
	want := readExpected(t, dir)
	neverExported := []string{"id", "job", "done", "failed"}
	importAll := func(t *testing.T, file string) *proc.Node {
		t.Parallel()
		n := e2e.StartUpgraded(t, proc.Options{Nodes: 1, RESP: true}).Node(1)
		e2e.WantExit(t, 0, "import", filepath.Join(dir, file), "--endpoints", n.HTTP)
		want.V6.Streams.check(t, n)
		return n
	}
	t.Run("plain", func(t *testing.T) {
		n := importAll(t, "export.jsonl")
		want.Redis.checkReads(t, n)
		want.V5.Objects.check(t, n, "/v5/")
		want.V6.Objects.check(t, n, "/v6/")
		lost := slices.Concat(neverExported,
			[]string{"error", "failed_at", "deliveries", "paused", "unique", "kept"})
		want.V6.checkQueues(t, n, true, lost...)
		if want.V7 != nil {
			want.V7.Objects.check(t, n, "/v7/")
			want.V7.Streams.check(t, n)
			want.V7.checkDeadLetters(t, n, lost...)
		}
		if want.V8 != nil {
			want.V8.checkReads(t, n)
		}
		if want.V10 != nil {
			want.V10.checkReads(t, n, true, lost...)
		}
		if want.V11 != nil {
			want.V11.Queues.check(t, n, true, lost...)
		}
		if want.V12 != nil {
			want.V12.Limits.withoutLimits().checkImported(t, n, lost...)
		}
		if want.V13 != nil {
			want.V13.checkReads(t, n, true, lost...)
			want.V13.Limits.withoutLimits().checkImported(t, n, lost...)
		}
		if want.V14 != nil {
			want.V14.checkImported(t, n, false, lost)
		}
		if want.V16 != nil {
			want.V16.checkImported(t, n, false, lost)
		}
	})
	t.Run("details", func(t *testing.T) {
		n := importAll(t, "details.jsonl")
		// These TTLs end at a date, so they shrink from day to day.
		anyTTL := cmpopts.IgnoreFields(recordedObject{}, "TTLHours")
		want.V6.Objects.check(t, n, "/v6/", anyTTL)
		want.V6.checkQueues(t, n, true, neverExported...)
		want.V6.checkDates(t, n, true)
		if want.V7 != nil {
			want.V7.Objects.check(t, n, "/v7/", anyTTL)
			want.V7.Streams.check(t, n)
			want.V7.checkDeadLetters(t, n, "job")
		}
		if want.V8 != nil {
			want.V8.checkReads(t, n, anyTTL)
		}
		if want.V10 != nil {
			want.V10.checkReads(t, n, true, neverExported...)
			want.V10.checkImportedNames(t, n, dir)
		}
		if want.V11 != nil {
			want.V11.Queues.check(t, n, true, neverExported...)
			want.V11.checkImportedNames(t, n, dir)
		}
		if want.V12 != nil {
			want.V12.Limits.withFullBuckets().checkImported(t, n, neverExported...)
		}
		if want.V13 != nil {
			want.V13.checkReads(t, n, true, neverExported...)
			want.V13.checkImportedNames(t, n, dir)
			want.V13.Limits.withFullBuckets().checkImported(t, n, neverExported...)
		}
		if want.V14 != nil {
			want.V14.checkImported(t, n, true, neverExported)
		}
		if want.V16 != nil {
			want.V16.checkImported(t, n, true, neverExported)
		}
	})
}

// expectedV6 is the data that needs cluster version 6. Its strings are as in expectedRedis.
type expectedV6 struct {
	Objects recordedObjects
	Streams recordedStreams
	Queues  map[string]recordedQueue
	Texts   map[string]float64 // by SHA-1, 1 if the script is stored
	Once    []recordedOnce
	Txns    []recordedTxn
	Acked   []deliveredItem
	Waiting []struct {
		Stack string
		Jobs  map[string]float64 // IDs by value
	}
	Ages  map[string][][2]uint64 // the log times before and after each push to a stack
	Dates []struct {
		Key, Stack string
		UnixMs     int64 `json:"unix_ms"`
	}
}

// recordedQueue has a stack's row of /v1/queues and its lists of jobs, without their durations.
type recordedQueue struct {
	Row                   map[string]any
	Dead, Delayed, Leases []map[string]any
}

// check compares a node with the expected state, and writes to it.
func (want *expectedV6) check(t *testing.T, n *proc.Node, restored bool) {
	for sha, stored := range want.Texts {
		wantRedis(t, n, []any{stored}, []any{"SCRIPT", "EXISTS", sha})
	}
	if _, status, _ := e2e.Get(n.URL() + "/v1/status"); !strings.Contains(status, `"scripts_dropped"`) {
		t.Errorf("the status lacks the warning scripts_dropped: %s", status)
	}
	// The retries come first, so that the reads show that they have changed nothing.
	for _, once := range want.Once {
		wantRedis(t, n, once.Reply, once.Commands...)
	}
	for _, txn := range want.Txns {
		txn.checkRetry(t, n)
	}
	want.Objects.check(t, n, "/v6/")
	want.Streams.check(t, n)
	want.checkQueues(t, n, restored)
	want.checkDates(t, n, false)
	want.checkJobs(t, n, restored)
	want.checkAges(t, n)
	for _, stream := range []string{"snapshot/v6/large stream", "log/v6/large stream"} {
		next := []any{[]any{stream, []any{[]any{"298-0", []any{"n", "298"}}}}}
		wantRedis(t, n, next, []any{"ONCE", strings.ReplaceAll(stream, " ", "-"),
			"XREADGROUP", "GROUP", "workers", "ann", "COUNT", 1, "STREAMS", stream, ">"})
	}
}

// recordedStreams has the counters and groups of streams by their database and name.
type recordedStreams map[string]map[string][]any

func (want recordedStreams) check(t *testing.T, n *proc.Node) {
	for place, stream := range want {
		database, name, _ := strings.Cut(place, " ")
		got := readStream(inDatabase(t, n, database), charactersToBytes(name))
		if diff := cmp.Diff(stream, got); diff != "" {
			t.Errorf("the stream %q differs (-recorded +now):\n%s", place, diff)
		}
	}
}

func (want *expectedV6) checkQueues(t *testing.T, n *proc.Node, leasesEnded bool, lost ...string) {
	for name, queue := range want.Queues {
		queue.check(t, n, name, leasesEnded, lost)
	}
}

// check compares the recorded fields, except those that are lost, and returns the node's lists. If
// leases have ended, as after a restore or an import, their jobs must be waiting.
func (queue recordedQueue) check(t *testing.T, n *proc.Node, name string, leasesEnded bool,
	lost []string) recordedQueue {
	if leasesEnded && len(queue.Leases) > 0 {
		queue.Row = maps.Clone(queue.Row)
		queue.Row["waiting"] = queue.Row["waiting"].(float64) + queue.Row["reserved"].(float64)
		queue.Row["reserved"] = 0.0
		queue.Leases = nil
	}
	compare := func(kind string, recorded, got []map[string]any) {
		if !slices.EqualFunc(recorded, got, func(a, b map[string]any) bool {
			return hasFields(b, a, lost)
		}) {
			t.Errorf("%s of %q: %v, and was %v", kind, name, got, recorded)
		}
	}
	var got recordedQueue
	for _, list := range []string{"/dead", "/delayed", "/leases"} {
		read(t, e2e.Route(n, "stacks", name)+list, &got)
	}
	compare("the row", []map[string]any{queue.Row}, []map[string]any{queueRow(t, n, name)})
	compare("the dead letters", queue.Dead, got.Dead)
	compare("the delayed jobs", queue.Delayed, got.Delayed)
	compare("the leases", queue.Leases, got.Leases)
	return got
}

// hasFields reports whether got has each field of want that is not ignored. It may have more.
func hasFields(got, want map[string]any, ignored []string) bool {
	for field, value := range want {
		if got[field] != value && !slices.Contains(ignored, field) {
			return false
		}
	}
	return true
}

func queueRow(t *testing.T, n *proc.Node, stack string) map[string]any {
	var list struct{ Queues []map[string]any }
	read(t, n.URL()+"/v1/queues?prefix="+url.QueryEscape(stack), &list)
	if len(list.Queues) == 0 {
		t.Fatalf("there is no queue %q", stack)
	}
	return list.Queues[0]
}

// checkDates checks the keys and delayed jobs that were imported with an absolute time. A TTL from
// before cluster version 16 counts log time, so it ends late unless it was just imported.
func (want *expectedV6) checkDates(t *testing.T, n *proc.Node, justImported bool) {
	const tolerance = 10 * time.Minute
	for _, d := range want.Dates {
		lateness := func(leftMs int64) time.Duration {
			return time.Duration(leftMs)*time.Millisecond - time.Until(time.UnixMilli(d.UnixMs))
		}
		var got struct {
			Delayed []struct {
				DueInMs int64 `json:"due_in_ms"`
			}
		}
		read(t, e2e.Route(n, "stacks", d.Stack)+"/delayed", &got)
		if len(got.Delayed) != 1 || lateness(got.Delayed[0].DueInMs).Abs() > tolerance {
			t.Errorf("%+v: the delayed jobs are %+v", d, got.Delayed)
		}
		late := lateness(redisTTL(t, n, d.Key))
		if late < -tolerance || justImported && late > tolerance {
			t.Errorf("%+v: the key expires %v after its date", d, late)
		}
	}
}

// checkJobs checks the record of acknowledged leases, and takes the jobs of the paused stacks.
func (want *expectedV6) checkJobs(t *testing.T, n *proc.Node, restored bool) {
	for _, l := range want.Acked {
		_, reply, _ := e2e.CallJSON(t, http.MethodPost, e2e.Route(n, "stacks", l.Stack)+"/extend",
			"extend-"+l.Stack, fmt.Sprintf(`{"lease":%d,"lease_ms":1000}`, l.Lease))
		if !strings.Contains(reply, `"lease_lost"`) || !strings.Contains(reply, `"acknowledged":true`) {
			t.Errorf("the extension of the acknowledged lease %d gets %s", l.Lease, reply)
		}
	}
	for _, w := range want.Waiting {
		reserveAll := func(key string) map[string]float64 {
			reply, _ := e2e.MustCall(t, http.MethodPost, n.URL()+"/v1/reserve", key+w.Stack,
				fmt.Sprintf(`{"stacks":[%q],"count":9}`, w.Stack))
			var got struct {
				Items []struct {
					Value string
					Job   float64
				}
			}
			if err := json.Unmarshal([]byte(reply), &got); err != nil {
				t.Fatal(err)
			}
			ids := map[string]float64{}
			for _, item := range got.Items {
				ids[item.Value] = item.Job
			}
			return ids
		}
		if got := reserveAll("paused-"); len(got) > 0 {
			t.Errorf("the paused stack %q gives out %v", w.Stack, got)
		}
		e2e.MustCall(t, http.MethodPost, e2e.Route(n, "stacks", w.Stack)+"/resume", "resume-"+w.Stack,
			"{}")
		jobs := maps.Clone(w.Jobs)
		if restored {
			for _, lease := range want.Queues[w.Stack].Leases {
				jobs[lease["value"].(string)] = lease["job"].(float64)
			}
		}
		if got := reserveAll("resumed-"); !maps.Equal(got, jobs) {
			t.Errorf("%q gives out the jobs %v, and had %v", w.Stack, got, jobs)
		}
	}
}

// checkAges pops the items of each stack from the oldest on, and checks the age that its queue
// reports before each pop.
func (want *expectedV6) checkAges(t *testing.T, n *proc.Node) {
	for stack, pushes := range want.Ages {
		for _, pushed := range pushes {
			wantAge(t, n, stack, pushed)
			retryRedis(t, []string{n.RESP}, []string{"ONCE", rand.Text(), "RPOP", stack})
		}
	}
}

// wantAge checks that a queue's oldest item was pushed between two log times. An age may be too
// high by 256 ms or a twelfth.
func wantAge(t *testing.T, n *proc.Node, stack string, pushed [2]uint64) {
	minAge := logTime(t, n) - pushed[1]
	age, _ := queueRow(t, n, stack)["oldest_ms"].(float64)
	maxAge := (logTime(t, n)-pushed[0])*13/12 + 256
	if uint64(age) < minAge || uint64(age) > maxAge {
		t.Errorf("%q has an age of %v ms, want %d to %d", stack, age, minAge, maxAge)
	}
}

// logTime returns the present log time. It writes, because the status has that of the last entry.
func logTime(t *testing.T, n *proc.Node) uint64 {
	e2e.MustCall(t, http.MethodPost, n.URL()+"/v1/txn", rand.Text(),
		`{"then":[{"do":"put","key":"tick","value":""},{"do":"delete","key":"tick"}]}`)
	return e2e.NodeStatus(t, n).LogTimeMs
}
