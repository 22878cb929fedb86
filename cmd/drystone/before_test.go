package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/raft"
)

var beforeSeeds = flag.Uint64("before.seeds", 3, "random logs of TestBeforeEveryWrite")

// randomLog is a log, with a model of its stacks.
type randomLog struct {
	*rand.Rand
	entries []api.Entry
	stacks  map[string][]string
	keyed   []api.Request // the executed requests with an idempotency key
	moments []logMoment   // one before each executed write
}

type logMoment struct {
	index, keyed int
	stacks       map[string][]string
}

func (l *randomLog) mark() {
	l.moments = append(l.moments, logMoment{len(l.entries) + 1, len(l.keyed), maps.Clone(l.stacks)})
}

func (l *randomLog) push() native.Push {
	name, value := fmt.Sprint("s", l.IntN(3)), fmt.Sprint(l.Uint32())
	l.stacks[name] = append([]string{value}, l.stacks[name]...) // the top comes first
	return native.Push{Stack: name, Values: [][]byte{[]byte(value)}}
}

func (l *randomLog) redisWrite() []byte {
	if name := fmt.Sprint("s", l.IntN(3)); l.IntN(5) == 0 {
		delete(l.stacks, name)
		return dispatch.EncodeIn(nil, 0, native.DeleteKey{Key: name})
	}
	return dispatch.EncodeIn(nil, 0, l.push())
}

func (l *randomLog) request() (r api.Request) {
	get := func(key string) []byte { return dispatch.EncodeIn(nil, 0, redis.GetString{Key: key}) }
	switch kind := l.IntN(6); {
	case kind == 0 && len(l.keyed) > 0:
		return l.keyed[l.IntN(len(l.keyed))] // a duplicate
	case kind <= 2:
		l.mark()
		r.Identity.Key, r.Command = fmt.Sprint("key", len(l.keyed)), native.EncodeCommand(nil, l.push())
		l.keyed = append(l.keyed, r)
	case kind == 3:
		l.mark()
		r.Command = dispatch.EncodeIn(nil, 0,
			dispatch.Exec{Steps: [][]byte{l.redisWrite(), l.redisWrite()}})
	default:
		steps := [][]byte{get("medium")}
		for range 1 + l.IntN(4) {
			l.mark()
			steps = append(steps, l.redisWrite(), get("missing"))
		}
		if kind == 4 { // it stops at the large reply
			steps = append(steps, get("large"), dispatch.EncodeIn(nil, 0, native.DeleteKey{Key: "s0"}))
		} else { // only its length pays for its first reply
			r.MaxReply = 1
			steps = append(steps, slices.Repeat([][]byte{get(strings.Repeat("x", 200))}, 50)...)
		}
		r.Command = dispatch.EncodeIn(nil, 0, dispatch.Exec{Steps: steps, Pipelined: true})
	}
	return r
}

func newRandomLog(seed uint64) *randomLog {
	l := &randomLog{Rand: rand.New(rand.NewPCG(seed, 0)), stacks: map[string][]string{}}
	version := api.ClusterVersion - seed%(api.ClusterVersion-api.ScriptsSince+1)
	l.entries = []api.Entry{{Raise: version, Calendar: 1e12}}
	var numbers [3]uint64
	var serial uint64
	batch := func(requests ...api.Request) []byte {
		for i := range requests {
			serial++
			requests[i].Serial = serial
		}
		node := l.Uint64N(3)
		numbers[node]++
		b := api.Batch{Node: node + 1, Boot: 1, Number: numbers[node], Requests: requests}
		return api.EncodeBatch(nil, b)
	}
	put := func(key string, size int) api.Request {
		l.mark()
		value := []byte(strings.Repeat("v", size))
		return api.Request{Command: native.EncodeCommand(nil, native.PutKey{Key: key, Value: value})}
	}
	last := batch(put("medium", 2000), put("large", 2*api.SmallReply))
	l.entries = append(l.entries, api.Entry{Stamp: 1, Batches: [][]byte{last}})
	for stamp := range uint64(3) {
		e := api.Entry{Stamp: 2 + stamp}
		for range 1 + l.IntN(3) {
			if l.IntN(5) > 0 { // otherwise its node sends it twice
				last = batch(l.request(), l.request(), l.request())
			}
			e.Batches = append(e.Batches, last)
		}
		l.entries = append(l.entries, e)
	}
	return l
}

// save writes the log into a data directory.
func (l *randomLog) save(t *testing.T) string {
	dir, src := t.TempDir(), storage.Source{Cluster: strings.Repeat("ab", 16), Service: "drystone"}
	src.Snapshot.Members.Voters = []raft.NodeID{1, 2, 3}
	src.Entries = func(yield func(raft.Entry, error) bool) {
		for i, e := range l.entries {
			if !yield(raft.Entry{Index: raft.Index(i + 1), Term: 1, Data: api.EncodeEntry(nil, e)}, nil) {
				return
			}
		}
	}
	if _, err := recovery.Restore(dir, src); err != nil {
		t.Fatal(err)
	}
	return dir
}

// retryAll begins a cluster with a restored directory, and retries the requests that have a key. It
// returns the directory's last entry, and how many retries were taken for duplicates.
func (l *randomLog) retryAll(t *testing.T, dir string) (_ raft.Position, duplicates int) {
	stopped, release, err := recovery.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	state := statemachine.New(store.New(), statemachine.Options{})
	if err := host.ApplySource(stopped.Source, state); err != nil {
		t.Fatal(err)
	}
	retries := api.Batch{Node: 1, Boot: api.FirstBoot(7) + 1, Number: 1, Requests: l.keyed}
	done, err := state.Apply(state.Point().Index+1, state.Point().Term, statemachine.EntryCommand,
		api.EncodeEntry(nil, api.Entry{Lineage: 7, Batches: [][]byte{api.EncodeBatch(nil, retries)}}))
	if err != nil {
		t.Fatal(err)
	}
	return stopped.Last, len(done.Skipped)
}

func runOffline(t *testing.T, wantStatus int, args ...string) (stdout, stderr string) {
	t.Helper()
	t.Setenv("GOGC", "100") // otherwise a replay would slow down the later tests
	var out, errs strings.Builder
	if status := command.Run(app, args, strings.NewReader(""), &out, &errs); status != wantStatus {
		t.Fatalf("%q exits with %d: %s", args, status, &errs)
	}
	return out.String(), errs.String()
}

func wantExportedStacks(t *testing.T, want map[string][]string, source ...string) {
	t.Helper()
	out, _ := runOffline(t, 0, append([]string{"export", "--type=stack"}, source...)...)
	got := map[string][]string{}
	for text := range strings.Lines(out) {
		var line struct {
			Name  string
			Items []string
		}
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatal(err)
		} else if line.Name != "" {
			got[line.Name] = line.Items
		}
	}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Fatalf("%q has %v, want %v", source, got, want)
	}
}

// For every write of a random log, export and restore give exactly the state before it.
func TestBeforeEveryWrite(t *testing.T) {
	for seed := range *beforeSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			l := newRandomLog(seed)
			source, home := l.save(t), t.TempDir()
			out, warnings := runOffline(t, 0, "inspect", source, "--writes")
			lines := slices.Collect(strings.Lines(out))
			if len(lines) != len(l.moments) || warnings != "" {
				t.Fatalf("want %d writes, got %d:\n%s%s", len(l.moments), len(lines), out, warnings)
			}
			origins := map[raft.Position]bool{}
			for i, want := range l.moments {
				id := strings.Fields(lines[i])[0]
				index, _, isLater := strings.Cut(id, ".")
				if index != fmt.Sprint(want.index) || isLater != (i > 0 && l.moments[i-1].index == want.index) {
					t.Fatalf("write %d, of entry %d, is called %s", i, want.index, id)
				}
				wantExportedStacks(t, want.stacks, source, "--before", id)
				dir := filepath.Join(home, id)
				runOffline(t, 0, "restore", source, "--before", id, "--dir", dir)
				wantExportedStacks(t, want.stacks, dir)
				origin, duplicates := l.retryAll(t, dir)
				if duplicates != want.keyed {
					t.Fatalf("before %s, %d keys count as applied, want %d", id, duplicates, want.keyed)
				} else if origins[origin] {
					t.Fatalf("the data before %s has the origin of other data", id)
				}
				origins[origin] = true
			}
		})
	}
}

func TestBeforeWarningsAndRefusals(t *testing.T) {
	source := newRandomLog(0).save(t)
	out, _ := runOffline(t, 0, "inspect", source, "--writes")
	lines := slices.Collect(strings.Lines(out))
	for _, args := range [][]string{{"export", source}, {"restore", source, "--dir", t.TempDir()}} {
		for _, c := range []struct {
			before string
			status int
			want   string
		}{
			{"2.2", 1, "entry 2 has 2 writes"}, {"8.1", 1, "does not have"}, {"2.", 2, "INDEX.N"},
			{strings.Fields(lines[1])[1], 0, "  " + lines[0] + "  " + lines[1]},
		} {
			_, got := runOffline(t, c.status, append(args, "--before", c.before)...)
			if !strings.Contains(got, c.want) {
				t.Errorf("%s --before %s prints %q, want %q", args[0], c.before, got, c.want)
			}
		}
	}
}
