package framework

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// table is a state that its program applies itself: values by key, each with a version.
type table struct {
	log      *drystone.Log
	mu       sync.Mutex
	rows     map[string]row
	restored int // how often a snapshot replaced the rows
}

type row struct {
	Value   string
	Version int
}

// put is the command of a table. It is refused unless the row has that version; -1: any will do.
type put struct {
	Key     string
	Value   string
	Version int
}

// written is the result: the row after the command.
type written struct {
	row
	Done bool
}

func openTable(o drystone.Options) (*table, error) {
	log, err := drystone.OpenLog(o)
	if err != nil {
		return nil, err
	}
	t := &table{log: log, rows: map[string]row{}}
	go t.apply()
	return t, nil
}

func (t *table) apply() {
	for e := range t.log.Committed() {
		t.mu.Lock()
		switch {
		case e.Restore != nil:
			t.restored++
			clear(t.rows)
			_ = json.NewDecoder(e.Restore).Decode(&t.rows)
		case e.Save != nil:
			_ = json.NewEncoder(e.Save).Encode(t.rows)
		default:
			var c put
			_ = json.Unmarshal(e.Command, &c)
			r := t.rows[c.Key]
			done := c.Version < 0 || c.Version == r.Version
			if done {
				r = row{c.Value, r.Version + 1}
				t.rows[c.Key] = r
			}
			reply, _ := json.Marshal(written{r, done})
			e.Reply(reply)
		}
		t.mu.Unlock()
	}
}

func (t *table) put(ctx context.Context, c put) (w written, err error) {
	command, err := json.Marshal(c)
	if err != nil {
		return w, err
	}
	reply, err := t.log.Propose(ctx, command)
	if err != nil {
		return w, err
	}
	return w, json.Unmarshal(reply, &w)
}

// get reads this copy, once it is up to date.
func (t *table) get(ctx context.Context, key string) (row, error) {
	err := t.log.Sync(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rows[key], err
}

// tables is a cluster of them.
type tables struct {
	*cluster
	open []atomic.Pointer[table]
}

func newTables(t *testing.T, size int, flags ...string) *tables {
	t.Helper()
	return onPipes.newTables(t, size, flags...)
}

func (w wiring) newTables(t *testing.T, size int, flags ...string) *tables {
	t.Helper()
	c := &tables{open: make([]atomic.Pointer[table], size)}
	c.cluster = w.newCluster(t, size, func(i int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = slices.Concat(o.Flags, flags)
		opened, err := openTable(o)
		if err != nil {
			return nil, err
		}
		c.open[i].Store(opened)
		return opened.log.Node(), nil
	})
	return c
}

// at returns the table of a node.
func (c *tables) at(i int) *table { return c.open[i].Load() }

// add puts something under a key, whatever its version, and returns the new one.
func (c *tables) add(i int, key string) int {
	c.t.Helper()
	w, err := c.at(i).put(c.t.Context(), put{key, fmt.Sprint(i), -1})
	if err != nil {
		c.t.Errorf("node %d: %v", i, err)
	}
	return w.Version
}

// agree checks that all nodes have the same rows.
func (c *tables) agree() {
	c.t.Helper()
	c.Converge()
	for i := range c.Members {
		t := c.at(i)
		t.mu.Lock()
		if !maps.Equal(t.rows, c.at(0).rows) {
			c.t.Errorf("node %d has %v, and node 0 %v", i, t.rows, c.at(0).rows)
		}
		t.mu.Unlock()
	}
}

func TestLogConcurrentProposals(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		for _, size := range []int{1, 3, 5} {
			c := newTables(t, size)
			versions := map[int]bool{}
			var mu sync.Mutex
			var all sync.WaitGroup
			for i := range 50 {
				all.Go(func() {
					w, err := c.at(i%size).put(t.Context(), put{"x", fmt.Sprint(i), -1})
					if err != nil {
						t.Error(err)
					}
					mu.Lock()
					versions[w.Version] = true
					mu.Unlock()
				})
			}
			all.Wait()
			if last, err := c.at(size-1).get(t.Context(), "x"); err != nil || last.Version != 50 ||
				len(versions) != 50 {
				t.Errorf("%d nodes: 50 commands had %d results, and left %v, %v", size, len(versions), last,
					err)
			}
			c.agree()
		}
	})
}

// Acknowledged commands survive when the leader stops.
func TestLogLeaderStops(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 3)
		for round := range 3 {
			leader := c.leader()
			c.add(leader, "x")
			c.stop(leader)
			for _, i := range c.others(leader) {
				c.add(i, "x")
			}
			c.start(leader)
			if r, err := c.at(leader).get(t.Context(), "x"); err != nil || r.Version != 3*(round+1) {
				t.Fatalf("round %d: the node that was away has %v, %v", round, r, err)
			}
		}
		c.agree()
	})
}

// A leader without a majority acknowledges nothing. Its callers get an error by their deadline, or
// a reply soon after the majority is back.
func TestLogLeaderPartitioned(t *testing.T) { localcluster.InBubble(t, checkLogLeaderPartitioned) }

func checkLogLeaderPartitioned(t *testing.T) {
	c := throughProxies.newTables(t, 5)
	c.add(0, "x")
	leader := c.leader()
	c.cutOff(leader, c.others(leader)[0])
	const proposals = 100
	propose := func(key string, timeout time.Duration) <-chan error {
		results := make(chan error, proposals)
		for range proposals {
			go func() {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				_, err := c.at(leader).put(ctx, put{key, "", -1})
				results <- err
			}()
		}
		return results
	}
	began := time.Now()
	patient, hasty := propose("patient", 10*time.Second), propose("hasty", time.Second)
	refused := 0
	for range proposals {
		switch err := <-hasty; {
		case errors.Is(err, client.ErrNotApplied):
			refused++
		case !errors.Is(err, client.ErrUnknown):
			t.Errorf("without a majority: %v", err)
		}
	}
	if took := time.Since(began); took > 2*time.Second {
		t.Errorf("an answer that was due after 1s came after %v", took)
	}
	if c.add(c.leader(c.others(leader, c.others(leader)[0])...), "x") != 2 {
		t.Error("the majority does not go on")
	}
	select {
	case err := <-patient:
		t.Errorf("without a majority there is an answer: %v", err)
	default:
	}
	c.heal()
	began = time.Now()
	for range proposals {
		if err := <-patient; err != nil {
			t.Errorf("with a majority again: %v", err)
		}
	}
	if took := time.Since(began); took > 6*time.Second {
		t.Errorf("the answers came %v after the majority", took)
	}
	x, err := c.at(leader).get(t.Context(), "patient")
	y, _ := c.at(leader).get(t.Context(), "hasty")
	if err != nil || x.Version != proposals || y.Version > proposals-refused {
		t.Errorf("%d were executed, and %d of those that %d were refused of, %v", x.Version, y.Version,
			refused, err)
	}
	c.agree()
}

func TestLogAllNodesRestart(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 3)
		for round := range 2 {
			for i := range c.Members {
				if version := c.add(i, "x"); version != 3*round+i+1 {
					t.Fatalf("round %d: node %d makes version %d", round, i, version)
				}
			}
			c.stop(c.all()...)
			c.start(c.all()...)
		}
		c.agree()
	})
}

// Propose returns promptly while the node closes, and afterwards.
func TestLogCloseWhileProposing(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 3)
		c.add(0, "x")
		var proposers sync.WaitGroup
		acknowledged := make(chan int, 1000)
		for range 20 {
			proposers.Go(func() {
				for {
					w, err := c.at(0).put(t.Context(), put{"x", "", -1})
					if err != nil {
						if !errors.Is(err, client.ErrNotApplied) {
							t.Error(err)
						}
						return
					}
					select {
					case acknowledged <- w.Version:
					default:
					}
				}
			})
		}
		for range 100 {
			<-acknowledged
		}
		began := time.Now()
		c.stop(0)
		proposers.Wait()
		if took := time.Since(began); took > withoutTimeout {
			t.Errorf("the last answer came after %v", took)
		}
		if err := c.at(0).log.Sync(t.Context()); err == nil || time.Since(began) > withoutTimeout {
			t.Errorf("a closed log says %v", err)
		}
		c.start(0)
		c.agree()
	})
}

// A node that was down for long gets a snapshot. Neither the log nor the snapshot grows with the
// number of commands.
func TestLogSnapshots(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 3, "--snapshot-bytes=32KiB", "--segment-bytes=64KiB", "--trailing-bytes=4KiB")
		c.add(0, "x")
		away := c.others(c.leader())[0]
		c.stop(away)
		rest := c.others(away)
		for range 3 {
			var all sync.WaitGroup
			for i := range 10 {
				all.Go(func() {
					for range 100 {
						c.add(rest[i%2], fmt.Sprint("key ", i))
					}
				})
			}
			all.Wait()
			for _, i := range rest {
				var newest os.FileInfo
				// The snapshot is written in the background.
				poll.Eventually(t, "a snapshot has made the log short", func() bool {
					files, err := filepath.Glob(filepath.Join(c.options[i].Dir, "snap-*"))
					if err != nil || len(files) == 0 {
						return false
					}
					newest, err = os.Stat(files[len(files)-1])
					return err == nil && c.status(i).WALBytes <= 600<<10
				})
				if newest.Size() > 64<<10 {
					t.Errorf("node %d has a snapshot of %d bytes", i, newest.Size())
				}
			}
		}
		c.start(away)
		if r, err := c.at(away).get(t.Context(), "key 9"); err != nil || r.Version != 300 ||
			c.at(away).restored == 0 {
			t.Errorf("the node that was away has %v after %d snapshots, %v", r, c.at(away).restored, err)
		}
		c.agree()
		c.stop(c.all()...)
		c.start(c.all()...)
		if c.add(away, "x") != 2 {
			t.Error("all have restarted, and something is gone")
		}
		c.agree()
	})
}

// A log can be closed although its loop never started, and it stops by itself when its loop ends.
func TestLogLoopEnds(t *testing.T) {
	t.Parallel()
	options := drystone.Options{
		Dir: t.TempDir(), Flags: []string{"--snapshot-entries=10", "--trailing-bytes=1"},
	}
	first, err := openTable(options)
	if err != nil {
		t.Fatal(err)
	}
	for range 30 {
		if _, err := first.put(t.Context(), put{"x", strings.Repeat("x", 1000), -1}); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(first.log.Close(), first.log.Node().Wait()); err != nil {
		t.Fatal(err)
	}
	for _, ends := range []string{"before it begins", "at the snapshot", "at a command"} {
		log, err := drystone.OpenLog(options)
		if err != nil {
			t.Fatal(err)
		}
		if ends == "before it begins" {
			if err := log.Close(); err != nil {
				t.Error(err)
			}
			continue
		}
		for e := range log.Committed() {
			if (e.Restore != nil) == (ends == "at the snapshot") {
				break
			}
		}
		if err := log.Node().Wait(); err == nil || !strings.Contains(err.Error(), "has ended") {
			t.Errorf("the loop ends %s: %v", ends, err)
		}
		if err := log.Sync(t.Context()); !errors.Is(err, client.ErrNotApplied) {
			t.Errorf("the loop has ended %s: %v", ends, err)
		}
	}
	last, err := openTable(options)
	if err != nil {
		t.Fatal(err)
	}
	defer last.log.Close()
	if r, err := last.get(t.Context(), "x"); err != nil || r.Version != 30 || last.restored != 1 {
		t.Errorf("after all that it has version %d after %d snapshots, %v", r.Version, last.restored, err)
	}
}

// A command that is retried with its id is applied once: at any node, and after all nodes have
// restarted.
func TestLogProposeOnce(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 3)
		command, want := `{"Key":"x","Version":-1}`, `{"Value":"","Version":1,"Done":true}`
		for range 2 {
			for i := range c.Members {
				got, err := c.at(i).log.ProposeOnce(t.Context(), "id-1", []byte(command))
				if err != nil || string(got) != want {
					t.Errorf("node %d answers %s, %v", i, got, err)
				}
			}
			c.stop(c.all()...)
			c.start(c.all()...)
		}
		_, err := c.at(0).log.ProposeOnce(t.Context(), "id-1", []byte("{}"))
		if !errors.Is(err, &drystone.Error{Code: "key_reused"}) {
			t.Errorf("another command under the id: %v", err)
		}
	})
}

// The node runs the loop's body within its own work, but a panic of the body is still the loop's.
func TestLogBodyPanicReachesItsGoroutine(t *testing.T) {
	t.Parallel()
	log, err := drystone.OpenLog(drystone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	recovered := make(chan any, 1)
	go func() {
		defer func() { recovered <- recover() }()
		for e := range log.Committed() {
			if e.Save == nil {
				panic("a bug in the body")
			}
		}
	}()
	if _, err := log.Propose(within(t, time.Minute), []byte("x")); err == nil {
		t.Error("a command that panicked has succeeded")
	}
	if got := <-recovered; got != "a bug in the body" {
		t.Errorf("the loop's goroutine recovered %v", got)
	}
}

// Callers and the loop may reuse their buffers, and the loop may keep commands.
func TestLogCopiesCommandsAndResults(t *testing.T) {
	t.Parallel()
	log, err := drystone.OpenLog(drystone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	go func() {
		var reply []byte
		for e := range log.Committed() {
			reply = append(reply[:0], e.Command...)
			clear(e.Command)
			e.Reply(reply)
		}
	}()
	ctx := within(t, time.Minute)
	for range 3 {
		for _, want := range []string{"", "short", strings.Repeat("long", 1000)} {
			command := []byte(want)
			got, err := log.ProposeOnce(ctx, fmt.Sprint(len(want)), command)
			if err != nil || string(got) != want || string(command) != want {
				t.Fatalf("%.10q has become %.10q, with the result %.10q and %v", want, command, got, err)
			}
			clear(got)
			// The same command as JSON is a duplicate.
			once := log.Node().With(client.Once(fmt.Sprint(len(want))))
			if err := once.Write(ctx, "propose", command, &got); err != nil || string(got) != want {
				t.Fatalf("as JSON, %.10q has the result %.10q and %v", want, got, err)
			}
			clear(command)
		}
	}
}

// This test is not parallel, because it counts the allocations of the process.
func TestLogProposeAllocations(t *testing.T) {
	log, err := drystone.OpenLog(drystone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	go func() {
		for range log.Committed() {
		}
	}()
	// On a busy disk, the start can take longer than the default timeout of a proposal.
	if err := log.Sync(within(t, 2*time.Minute)); err != nil {
		t.Fatal(err)
	}
	// Many callers share an entry, whose own allocations then count little.
	const callers, each, limit = 256, 8, 4
	command := make([]byte, 128)
	proposeAll := func() {
		var wg sync.WaitGroup
		for range callers {
			wg.Go(func() {
				for range each {
					if _, err := log.Propose(context.Background(), command); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
	}
	// On a busy machine fewer callers share an entry, so the best of several rounds counts.
	var rounds []float64
	for range 8 {
		rounds = append(rounds, testing.AllocsPerRun(1, proposeAll)/(callers*each))
	}
	got := slices.Min(rounds)
	if t.Logf("%.1f allocations for a command", got); got > limit {
		t.Errorf("want at most %d", limit)
	}
}
