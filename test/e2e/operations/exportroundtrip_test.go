package operations

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	exportSeeds  = flag.Uint64("export.seeds", 2, "seeds of TestExportRoundTrip")
	exportWrites = flag.Int64("export.writes", 1500, "random writes before each of its exports")
)

// All TTLs and delays of these tests are whole hours, so rounding hides the time that a test takes.
func roundToHours(ms string) string {
	n, _ := strconv.ParseInt(ms, 10, 64)
	return (time.Duration(n) * time.Millisecond).Round(time.Hour).String()
}

// comparableExport returns the lines of an export without its index, and with rounded times.
func comparableExport(export string) []string {
	export = regexp.MustCompile(`"index":\d+`).ReplaceAllString(export, "")
	export = regexp.MustCompile(`_ms":\d+`).ReplaceAllStringFunc(export, func(field string) string {
		return roundToHours(strings.TrimPrefix(field, `_ms":`))
	})
	return strings.Split(export, "\n")
}

// TestExportSample imports an export of format version 1, as every release must. Never rewrite it.
func TestExportSample(t *testing.T) {
	t.Parallel()
	const sample = "testdata/export-1.jsonl"
	want, err := os.ReadFile(sample)
	if err != nil {
		t.Fatal(err)
	}
	n := proc.Start(t, proc.Options{Nodes: 1}).WaitLeader()
	e2e.WantExit(t, 0, "import", sample, "--endpoints", n.HTTP)
	got := e2e.WantExit(t, 0, "export", "--details=false", "--endpoints", n.HTTP)
	got, _, _ = strings.Cut(got, "warning: the export omits")
	if diff := cmp.Diff(comparableExport(string(want)), comparableExport(got)); diff != "" {
		t.Error(diff)
	}
}

// TestExportRoundTrip exports from a follower while clients change random data, and imports that
// into an empty cluster. The reference is a restore of the log up to the export's index, and both
// clusters are read by ordinary commands.
func TestExportRoundTrip(t *testing.T) {
	t.Parallel()
	for seed := range *exportSeeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { exportRoundTrip(t, seed) })
	}
}

func exportRoundTrip(t *testing.T, seed uint64) {
	t.Parallel()
	source := proc.Start(t, proc.Options{RESP: true})
	follower := source.Followers()[0]
	var writes atomic.Int64
	stop := repeatConcurrently(t, 6, func(i int) func() {
		u, r := newDataUser(t, source.Nodes[i%3]), rand.New(rand.NewPCG(seed, uint64(i)))
		return func() { u.writeRandom(r); writes.Add(1) }
	})
	for step := range *exportWrites / 100 {
		poll.Eventually(t, "random writes", func() bool { return writes.Load() >= 100*(step+1) })
	}
	var export strings.Builder
	options := client.ExportOptions{}
	at, err := newDataUser(t, follower).Export(t.Context(), &export, options)
	if err != nil {
		t.Fatal(err)
	}
	later := writes.Load() + 50
	poll.Eventually(t, "later writes", func() bool { return writes.Load() >= later })
	stop()
	follower.Stop()
	for _, part := range []string{
		"key", "stack", "decision", "hash", "set", "zset", "stream", "base64", "db", "ttl_ms",
		"deliveries", "delayed", "bottom", "transient",
	} {
		if !strings.Contains(export.String(), strconv.Quote(part)) {
			t.Errorf("the random data has no %q", part)
		}
	}
	before := fmt.Sprint("--before=", at.Index+1)
	offline := e2e.WantExit(t, 0, "export", follower.Dir, before, "--absolute-times=false")
	if diff := cmp.Diff(comparableExport(export.String()), comparableExport(offline)); diff != "" {
		t.Errorf("the export of the directory differs: %.3000s", diff)
	}

	single, file := proc.Options{Nodes: 1, RESP: true}, filepath.Join(t.TempDir(), "export")
	if err := os.WriteFile(file, []byte(export.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	imported, restored := proc.Start(t, single).WaitLeader(), proc.New(t, single).Node(1)
	e2e.WantExit(t, 0, "import", file, "--endpoints", imported.HTTP)
	e2e.WantExit(t, 0, "restore", follower.Dir, before, "--dir", restored.Dir)
	restored.Start()
	restored.WaitReady()
	want, got := newDataUser(t, restored).consume(), newDataUser(t, imported).consume()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the imported data differs: %.3000s", diff)
	}
	t.Logf("%d lines at index %d; %d observations", strings.Count(offline, "\n"), at.Index, len(want))
}

// repeatConcurrently repeats each of count steps on a goroutine, until stop or the test's end.
func repeatConcurrently(t *testing.T, count int, newStep func(i int) func()) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	stop = func() { stopped.Store(true); running.Wait() }
	defer t.Cleanup(stop) // before the cleanups of the steps
	for i := range count {
		step := newStep(i)
		running.Go(func() {
			for !stopped.Load() && !t.Failed() {
				step()
			}
		})
	}
	return stop
}

// dataUser has a connection of each protocol to one node.
type dataUser struct {
	*client.Client
	t    *testing.T
	port *respclient.Conn
}

func newDataUser(t *testing.T, n *proc.Node) *dataUser {
	port, err := respclient.Dial(n.RESP, 5*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { port.Close() })
	return &dataUser{e2e.NewClient(t, time.Minute, n.URL()), t, port}
}

// check accepts a refusal, which random writes often get.
func (u *dataUser) check(_ any, err error) {
	if e, ok := errors.AsType[*client.Error](err); err != nil && (!ok || e.Status/100 != 4) {
		u.t.Error(err)
	}
}

func (u *dataUser) redis(command ...string) respclient.Reply {
	reply, err := u.port.Do(command...)
	u.check(reply, err)
	return reply
}

// writeRandom makes a write over either protocol.
func (u *dataUser) writeRandom(r *rand.Rand) {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	name := func(kind string) string { return kind + pick("", "/é \"\n", "\xff\x00") + pick("1", "2") }
	text := func() string { return pick("", "v", "\x00\x1b\\", "😀", "\xc3", fmt.Sprint(r.Uint32())) }
	score := func() string { return pick("inf", "-inf", "5e-324", "7", fmt.Sprint(r.NormFloat64())) }
	many := func(command, kind string, parts ...func() string) {
		args, count := []string{command, name(kind)}, 1+r.IntN(3)
		if r.IntN(40) == 0 {
			count = 8000 // several lines
		}
		for i := range count * len(parts) {
			args = append(args, parts[i%len(parts)]())
		}
		u.redis(args...)
	}
	ctx, queue, values := u.t.Context(), name("queue"), [][]byte{[]byte(text()), []byte(text())}
	end, hours := client.End(pick("top", "bottom")), time.Duration(1+r.IntN(99))*time.Hour
	anyName := name(pick("key", "list", "hash", "set", "zset", "stream"))
	push := client.PushOptions{End: end}
	writes := []func(){
		func() { u.redis("SELECT", pick("0", fmt.Sprint(r.IntN(16)))) },
		func() { u.redis("APPEND", name("key"), strings.Repeat(text(), r.IntN(500))) },
		func() { u.redis("DECIDE", name("decision"), text()) },
		func() { many("RPUSH", "list", text) },
		func() { many("HSET", "hash", text, text) },
		func() { many("SADD", "set", text) },
		func() { many("ZADD", "zset", score, text) },
		func() { u.redis("XADD", name("stream"), "MAXLEN", pick("0", "9", "9"), "*", text(), text()) },
		func() { u.redis("EXPIRE", pick(anyName, anyName, queue), fmt.Sprint(int(hours.Seconds()))) },
		func() { u.redis("DEL", anyName) },
		func() { u.redis("LPUSH", queue, text()) },
		func() { u.check(u.CreateStack(ctx, name("empty"), client.WriteOptions{})) },
		func() { u.check(u.Push(ctx, queue, values, push)) },
		func() {
			o := client.DelayOptions{PushOptions: push, Delay: hours}
			if r.IntN(2) == 0 {
				o.Delay, o.At = 0, time.Now().Add(hours+100*time.Hour)
			}
			u.check(u.PushDelayed(ctx, queue, values, o))
		},
		func() {
			batch, err := u.ReserveMany(ctx, []string{queue}, 3,
				client.ReserveOptions{End: end, Lease: time.Hour})
			u.check(batch, err)
			for _, item := range batch.Items {
				if n := time.Duration(r.IntN(3)); n < 2 {
					u.check(u.NackWith(ctx, queue, item.Lease, client.NackOptions{Delay: n * hours}))
				}
			}
		},
	}
	writes[r.IntN(len(writes))]()
}

// consume returns all that clients can observe of the data. Some of that takes writes.
func (u *dataUser) consume() (seen []string) {
	for database := 15; database >= 0; database-- {
		u.redis("SELECT", fmt.Sprint(database))
		for _, name := range slices.Sorted(slices.Values(u.redis("KEYS", "*").Texts())) {
			kind := u.redis("TYPE", name).Text
			seen = append(seen, fmt.Sprintf("%d %q %s %s %q", database, name, kind,
				roundToHours(u.redis("PTTL", name).Text), u.consumeObject(kind, name)))
		}
	}
	list, err := u.ListStacks(u.t.Context(), client.ListOptions{})
	if err != nil {
		u.t.Fatal(err)
	}
	for _, stack := range list.Stacks {
		if seen = append(seen, stack.Name); !strings.HasPrefix(stack.Name, "list") {
			seen = append(seen, u.consumeQueue(stack.Name)...)
		}
	}
	return seen
}

func (u *dataUser) consumeObject(kind, name string) []string {
	switch kind {
	case "string": // a decision refuses the SET
		return []string{u.redis("GET", name).Text, u.redis("SET", name, "").Text}
	case "list":
		return u.redis("LRANGE", name, "0", "-1").Texts()
	case "hash":
		pairs := slices.Chunk(u.redis("HGETALL", name).Texts(), 2)
		return slices.Concat(slices.SortedFunc(pairs, slices.Compare)...)
	case "set":
		return slices.Sorted(slices.Values(u.redis("SMEMBERS", name).Texts()))
	case "zset":
		return u.redis("ZRANGE", name, "0", "-1", "WITHSCORES").Texts()
	}
	// An old ID is refused only if the stream has its last ID, even without entries.
	return []string{
		u.redis("XRANGE", name, "-", "+").String(), u.redis("XADD", name, "1-1", "a", "b").Text,
	}
}

// consumeQueue returns the items of a stack with their deliveries, its delayed items, and whether
// Redis deletes it with its last item.
func (u *dataUser) consumeQueue(name string) (seen []string) {
	ctx := u.t.Context()
	batch, reserveErr := u.ReserveMany(ctx, []string{name}, 1000,
		client.ReserveOptions{Lease: time.Hour})
	delayed, err := u.ListDelayed(ctx, name, client.ListDelayedOptions{Limit: 1000})
	if err = errors.Join(reserveErr, err); err != nil {
		u.t.Fatal(err)
	}
	for _, item := range batch.Items {
		seen = append(seen, fmt.Sprintf("%q %d", item.Value, item.Deliveries))
		u.check(u.Ack(ctx, name, item.Lease, client.WriteOptions{}))
	}
	for _, item := range delayed.Items {
		seen = append(seen,
			fmt.Sprintf("%q %d in %v", item.Value, item.Deliveries, item.DueIn.Round(time.Hour)))
		u.check(u.Cancel(ctx, name, item.ID, client.WriteOptions{}))
	}
	u.redis("RPUSH", name, "last")
	u.redis("RPOP", name)
	_, _, err = u.GetStack(ctx, name, client.ReadOptions{})
	return append(seen, fmt.Sprint("deleted: ", errors.Is(err, client.ErrNoSuchStack)))
}
