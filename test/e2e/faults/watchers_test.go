package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	watcherCount = flag.Int("watchers", 12, "how many watch the keys in TestWatchers")
	watcherKills = flag.Int("watchers.kills", 2, "leaders that die while they watch")
)

// TestWatchers: many clients watch the keys at all nodes, while one leader after another dies, and
// a node is away for so long that it gets a snapshot, which does not have the changes before it.
// Every client hears of each change once and in order, or is told that some are gone, and begins
// anew.
func TestWatchers(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Flags: []string{
		"--snapshot-entries", "50", "--snapshot-bytes", "1KiB", "--trailing-bytes", "1KiB",
	}})
	limit := proc.Timeout + time.Duration(*watcherKills)*10*time.Second
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	var all []*watcher
	var watching, writing sync.WaitGroup
	for i := range *watcherCount {
		urls := c.URLs() // each begins at another node
		urls = append(urls[i%len(urls):], urls[:i%len(urls)]...)
		w := &watcher{client: e2e.NewClient(t, time.Minute, urls...)}
		all = append(all, w)
		watching.Go(func() { w.watch(ctx) })
	}

	var changes e2e.ChangeLog
	var last atomic.Bool
	for i := range 3 {
		writer := e2e.NewClient(t, time.Minute, c.URLs()...)
		writing.Go(func() {
			for n := 0; ctx.Err() == nil && !last.Load(); n++ {
				changes.Put(ctx, t, writer, fmt.Sprintf("key-%d", i), fmt.Sprint(n))
			}
		})
	}
	away := c.Followers()[0]
	left := e2e.NodeStatus(t, away).LastIndex
	away.Pause()
	poll.Eventually(t, "a log without what the node misses", func() bool {
		return e2e.NodeStatus(t, c.WaitLeader()).FirstIndex > left+1
	})
	away.Resume()
	away.WaitStatus("it has a snapshot", func(s api.Status) bool { return s.FirstIndex > left+1 })
	for range *watcherKills {
		leader, before := c.WaitLeader(), changes.Count()
		poll.Eventually(t, "more changes", func() bool { return changes.Count() > before+100 })
		leader.Kill()
		leader.Start()
		leader.WaitServing()
	}
	last.Store(true)
	writing.Wait()

	// Who has just begun anew hears only of what comes then.
	writer := e2e.NewClient(t, time.Minute, c.URLs()...)
	done := make(chan struct{})
	go func() { watching.Wait(); close(done) }()
	for again := time.NewTicker(time.Second); !e2e.IsClosed(done); {
		changes.Put(ctx, t, writer, lastKey, "")
		select {
		case <-done:
		case <-again.C:
		}
	}
	compacted := 0
	for i, w := range all {
		compacted += len(w.streams) - 1
		if err := w.judge(changes.InOrder()); err != nil {
			t.Errorf("watcher %d: %v", i+1, err)
		}
	}
	t.Logf("%d watchers, %d dead leaders: %d changes, and %d times some were gone", len(all),
		*watcherKills, changes.Count(), compacted)
}

const lastKey = "the last one"

// watcher hears of changes, in one stream until some are gone.
type watcher struct {
	client  *client.Client
	streams [][]e2e.Change
	wrong   error
}

// watch listens until somebody writes the last key.
func (w *watcher) watch(ctx context.Context) {
	after := "0" // from the first change on
	w.streams = append(w.streams, nil)
	for w.wrong == nil {
		for e, err := range w.client.Watch(ctx, client.WatchOptions{After: after}) {
			switch {
			case ctx.Err() != nil:
				w.wrong = ctx.Err()
			case errors.Is(err, client.ErrCompacted):
				after = ""
				w.streams = append(w.streams, nil)
			case err == nil:
				after = e.ID
				heard := &w.streams[len(w.streams)-1]
				*heard = append(*heard, e2e.NewChange(e.Revision, e.Key, e.Value))
				if e.Key == lastKey {
					return
				}
			}
		}
	}
}

// judge compares what was heard with the changes that there were: each stream has all of them from
// its first to its last one, the first stream begins with the first, and none goes back.
func (w *watcher) judge(all []e2e.Change) error {
	at := 0
	for i, heard := range w.streams {
		if i > 0 && len(heard) > 0 {
			begins := slices.Index(all[at:], heard[0])
			if begins < 0 {
				return fmt.Errorf("stream %d begins with %v, which is no later change", i+1, heard[0])
			}
			at += begins
		}
		for _, c := range heard {
			if at == len(all) || c != all[at] {
				return fmt.Errorf("stream %d has %v instead of change %d of %d", i+1, c, at+1, len(all))
			}
			at++
		}
	}
	return w.wrong
}
