package watch

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

func TestQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, 1<<20)
		gone := f.Enqueue("lock")
		var waiters []*Waiter
		for range 20 {
			waiters = append(waiters, f.Enqueue("lock"))
		}
		gone.Close()
		wantWoken := func(after time.Duration, n int) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			for i, w := range waiters {
				woken := false
				select {
				case <-w.Turn():
					woken = true
				default:
				}
				if woken != (i < n) {
					t.Fatalf("waiter %d: woken is %v; want the first %d", i, woken, n)
				}
			}
		}
		remove := func(key string, event keyspace.Event) {
			f.op++
			f.Changed([]keyspace.Change{{Op: f.op, Part: 1, Key: key, Event: event}})
		}
		remove("lock2", keyspace.Deleted)
		wantWoken(time.Hour, 0)
		waiters[5].FoundMissing()
		waiters[6].FoundMissing()
		f.put("lock", "a", 1)
		waiters[7].FoundMissing() // an outdated read
		wantWoken(time.Hour, 1)
		remove("lock", keyspace.Deleted)
		f.put("lock", "b", 2)
		wantWoken(time.Hour, 2)

		remove("lock", keyspace.Expired) // and no waiter takes it
		wantWoken(0, 3)
		wantWoken(turnTimeout, 5)
		wantWoken(turnTimeout, 9)
		f.put("lock", "c", 1)
		wantWoken(time.Hour, 9)
		f.Restored(f.op + 1)
		wantWoken(0, 20)

		late := f.Enqueue("lock")
		if waiters[0].Close(); len(f.queues) != 1 {
			t.Error("a former waiter has removed the new queue")
		}
		if late.Close(); len(f.queues) != 0 {
			t.Error("an empty queue is left")
		}
	})
}

func TestWatchKey(t *testing.T) {
	f := newFixture(t, 1<<20)
	w, _ := f.WatchKey("lock", After(0), func() {})
	defer w.Close()
	if f.put("lock2", "", 1); len(w.Ready()) > 0 {
		t.Error("another key wakes the watcher")
	}
	f.put("lock", "", 1)
	f.put("lock2", "", 1)
	changes, err := w.Next()
	other := func(c keyspace.Change) bool { return c.Key != "lock" }
	if len(changes) != 1 || slices.ContainsFunc(changes, other) {
		t.Error(changes, err)
	}
}
