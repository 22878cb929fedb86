package watch

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

var mebibyte = strings.Repeat("x", 1<<20)

// fixture is a hub, and the op of its last change.
type fixture struct {
	*Hub
	t  *testing.T
	op uint64
}

func newFixture(t *testing.T, budgetBytes int64) *fixture {
	return &fixture{Hub: NewHub(budget.New(budgetBytes), 0), t: t}
}

func (f *fixture) put(key, value string, times int) {
	for range times {
		f.op++
		f.Changed([]keyspace.Change{{Op: f.op, Part: 1, Key: key, Value: []byte(value)}})
	}
}

func (f *fixture) watch(prefix string) (w *Watcher, ended *bool) {
	ended = new(bool)
	w, err := f.Watch(prefix, After(f.op), func() { *ended = true })
	if err != nil {
		f.t.Fatal(err)
	}
	return w, ended
}

// ops returns the ops of all changes that a watcher has now.
func ops(w *Watcher) (all []uint64, err error) {
	for {
		changes, err := w.Next()
		if len(changes) == 0 {
			return all, err
		}
		for _, c := range changes {
			all = append(all, c.Op)
		}
	}
}

func TestChangeWakesOnlyItsWatchers(t *testing.T) {
	f := newFixture(t, 0)
	watchers := map[string]*Watcher{}
	for _, prefix := range []string{"", "a", "ab", "abc", "abcd", "b", "ax"} {
		watchers[prefix], _ = f.watch(prefix)
	}
	f.put("abc", "1", 1)
	for prefix, w := range watchers {
		if woken := len(w.Ready()) > 0; woken != strings.HasPrefix("abc", prefix) {
			t.Errorf("the watcher of %q is woken: %t", prefix, woken)
		}
		w.Close()
	}
	if f.Watchers()+len(f.byPrefix)+len(f.lengths) > 0 {
		t.Errorf("closed watchers are left in the index: %v %v", f.byPrefix, f.lengths)
	}
}

func TestOtherKeysDoNotEndAWatcher(t *testing.T) {
	f := newFixture(t, 64<<20)
	w, ended := f.watch("mine")
	f.put("other", mebibyte, 40)
	f.put("mine", mebibyte, 2)
	f.put("other", mebibyte, 40)
	f.put("mine", "small", 1)
	if used, _ := f.budget.Usage(); used < 1<<20 {
		t.Errorf("the changes that are held count %d bytes", used)
	}
	if got, err := ops(w); err != nil || *ended || !slices.Equal(got, []uint64{41, 42, 83}) {
		t.Errorf("it got %v, %v", got, err)
	}
	if used, _ := f.budget.Usage(); used != 0 {
		t.Errorf("%d bytes are still claimed", used)
	}
}

func TestSlowWatchersStayWithinTheBudget(t *testing.T) {
	f := newFixture(t, 64<<20)
	var all []*Watcher
	for range 60 {
		w, _ := f.watch("")
		all = append(all, w)
	}
	for range 40 {
		f.put("k", mebibyte, 1)
		if used, _ := f.budget.Usage(); used > 32<<20 {
			t.Fatalf("they hold %d bytes", used)
		}
	}
	for _, w := range all {
		if got, err := ops(w); !errors.Is(err, ErrCompacted) || len(got) > 0 {
			t.Fatalf("a watcher that is 40 MiB behind got %v, %v", got, err)
		}
	}
}

func TestCompacted(t *testing.T) {
	f := newFixture(t, 0)
	compacted := func(op uint64) bool {
		_, err := f.Watch("", After(op), func() {})
		return errors.Is(err, ErrCompacted)
	}
	f.put("k", strings.Repeat("x", HistoryBytes/3), 3)
	if !compacted(0) || compacted(1) {
		t.Error("exactly the first change must have left the history")
	}
	_, ended := f.watch("quiet")
	if f.Restored(3); *ended || compacted(1) {
		t.Error("a snapshot without new changes must change nothing")
	}
	if f.Restored(9); !*ended || !compacted(8) || compacted(9) {
		t.Error("a snapshot with changes that the hub missed must end its watchers and its history")
	}
}

// The history that a watcher scans without the lock does not change under it.
func TestScanSeesAFrozenHistory(t *testing.T) {
	f := newFixture(t, 0)
	w, _ := f.watch("")
	f.put("k", mebibyte, 3)
	scanned := f.history
	if _, err := w.Next(); err != nil {
		t.Fatal(err)
	}
	f.put("k", mebibyte, 20)
	if first := deque.At(&scanned, 0); first.Op != 1 {
		t.Errorf("the first change has become that of op %d", first.Op)
	}
}

// Watchers that read while changes arrive get each of theirs once, in order, in whole ops.
func TestConcurrentWatchers(t *testing.T) {
	const last, parts = 3000, 3
	f := newFixture(t, 64<<20)
	var all sync.WaitGroup
	for i := range uint64(4) {
		w, _ := f.watch(fmt.Sprint(i))
		all.Go(func() {
			defer w.Close()
			for next := 4 + i; next < last; {
				changes, err := w.Next()
				if err != nil || len(changes)%parts != 0 {
					t.Errorf("a batch of %d changes, %v", len(changes), err)
					return
				}
				for n, c := range changes {
					if c.Op != next || c.Part != uint64(n%parts+1) {
						t.Errorf("got %d.%d at op %d", c.Op, c.Part, next)
						return
					}
					if c.Part == parts {
						next += 4
					}
				}
				if len(changes) == 0 {
					<-w.Ready()
				}
			}
		})
	}
	for op := uint64(4); op < last; op++ {
		var changes []keyspace.Change
		for part := range uint64(parts) {
			changes = append(changes,
				keyspace.Change{Op: op, Part: part + 1, Key: fmt.Sprint(op % 4),
					Value: []byte(mebibyte[:3000])})
		}
		f.Changed(changes)
	}
	all.Wait()
}

func TestFullHistoryAllocatesNothingPerChange(t *testing.T) {
	f := newFixture(t, 0)
	f.put("a", mebibyte, 20)
	changes := slices.Repeat([]keyspace.Change{{Key: "a", Value: []byte(mebibyte)}}, 1000)
	if n := testing.AllocsPerRun(3, func() { f.Changed(changes) }); n > float64(len(changes))/2 {
		t.Errorf("%v allocations for %d changes", n, len(changes))
	}
}

// The changes of the history share chunks of memory, which a slow watcher must not keep alive.
func TestWatcherCopiesShortValues(t *testing.T) {
	f := newFixture(t, 64<<20)
	w, _ := f.watch("k")
	chunk := []byte("value")
	f.op++
	f.Changed([]keyspace.Change{{Op: f.op, Part: 1, Key: "k", Value: chunk}})
	batch, _ := w.Next()
	f.put("other", mebibyte, 20)
	for _, c := range []keyspace.Change{batch[0], w.held[0]} {
		if string(c.Value) != "value" || &c.Value[0] == &chunk[0] {
			t.Errorf("the value %q is wrong, or is not a copy", c.Value)
		}
	}
}
