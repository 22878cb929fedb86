package store_test

import (
	"bytes"
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/protocol/watch"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// TestWhoWatchesMissesNothing follows the changes of some keys while random commands run, some of
// which are rolled back. Now and then the watcher reconnects, or the store is restored. What the
// watcher gets, applied in that order, is what the store has.
func TestWhoWatchesMissesNothing(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s, ctx, hub := store.New(), *testContext, watch.NewHub(budget.New(0), 0)
		hub.Attach(s)
		prefix := rapid.SampledFrom([]string{"", "s", "a"}).Draw(rt, "prefix")
		got, at := map[string]string{}, watch.After(0)
		connect := func() *watch.Watcher {
			w, err := hub.Watch(prefix, at, func() {})
			if err != nil {
				rt.Fatalf("after %v: %v", at, err)
			}
			return w
		}
		w := connect()
		catchUp := func() {
			for changes, err := w.Next(); len(changes) > 0 || err != nil; changes, err = w.Next() {
				if err != nil {
					rt.Fatalf("after %v: %v", at, err)
				}
				for _, c := range changes {
					if c.Op < at.Op || c.Op == at.Op && c.Part <= at.Part {
						rt.Fatalf("after %v comes %d.%d", at, c.Op, c.Part)
					}
					at = watch.Position{Op: c.Op, Part: c.Part}
					if got[c.Key] = fmt.Sprintf("r%d %s", c.Op, c.Value); c.Event != keyspace.Put {
						delete(got, c.Key)
					}
				}
			}
		}
		for range rapid.IntRange(1, 60).Draw(rt, "commands") {
			ctx.Op++
			ctx.LogTime += 20
			ctx.Op += s.Expire(&ctx).ExtraOps
			ctx.Op++
			ctx.Allowance = rapid.SampledFrom([]int{0, 0, 0, 40}).Draw(rt, "allowance")
			outcome := s.Apply(&ctx, forVersion(api.JobsSince, overHTTP(drawCommand(rt))))
			ctx.Op += outcome.ExtraOps // or two delayed items could get the same ID
			switch rapid.IntRange(0, 5).Draw(rt, "then") {
			case 0:
				catchUp()
			case 1:
				w.Close()
				w = connect()
			case 2:
				var snapshot bytes.Buffer
				if _, err := s.Snapshot().WriteTo(&snapshot); err != nil || s.Restore(&snapshot) != nil {
					rt.Fatal("the store cannot be saved and restored")
				}
			}
		}
		catchUp()
		has := map[string]string{}
		for _, k := range query(t, s, native.ListKeys{Prefix: prefix}).Keys {
			value := query(t, s, native.GetKey{Key: k.Key}).Values[0]
			has[k.Key] = fmt.Sprintf("r%d %s", k.Revision, value)
		}
		if !maps.Equal(has, got) {
			rt.Fatalf("the store has %v; the watcher has %v", has, got)
		}
	})
}
