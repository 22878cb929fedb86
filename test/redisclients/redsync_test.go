package redisclients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// TestRedsyncPartitions lets clients of all nodes compete for a lock, while leaders and followers
// are cut off. The lock never expires, so its exclusion depends on no clock.
func TestRedsyncPartitions(t *testing.T) {
	t.Parallel()
	b := startDrystoneBroker(t, "--resp-wait", "0") // a cut-off node refuses, and does not stall
	lockAt := func(server int, name string) *redsync.Mutex {
		to := b.server(server)
		c := redis.NewClient(&redis.Options{Addr: to.address, Password: to.token, TLSConfig: to.tls,
			MaxRetries: -1})
		t.Cleanup(func() { c.Close() })
		value := fmt.Sprint(rand.Uint64()) // fixed, so that a failed attempt undoes earlier ones too
		return redsync.New(goredis.NewPool(c)).NewMutex(name, redsync.WithExpiry(time.Hour),
			redsync.WithGenValueFunc(func() (string, error) { return value, nil }))
	}
	ctx, stop := context.WithCancel(t.Context())
	var contenders sync.WaitGroup
	defer contenders.Wait()
	defer stop()
	var holders atomic.Int64
	var grants [3]atomic.Int64 // by node
	for i := range 2 * len(grants) {
		lock := lockAt(i/2, "contended")
		contenders.Go(func() {
			for ctx.Err() == nil {
				if lock.TryLock() == nil {
					if grants[i/2].Add(1); holders.Add(1) > 1 {
						t.Error("two clients hold the lock")
					}
					time.Sleep(20 * time.Millisecond)
					holders.Add(-1)
					lock.Unlock() // if it fails, the next failed TryLock releases the lock
				}
				time.Sleep(rand.N(200 * time.Millisecond))
			}
		})
	}
	for round := range 3 {
		minority := (b.leader() + round%2) % 3
		majority := (minority + 1) % 3
		held, free := fmt.Sprint("held", round), fmt.Sprint("free", round)
		holder, rival, winner := lockAt(minority, held), lockAt(majority, held), lockAt(majority, free)
		must(0, holder.Lock())

		heal := b.cut(minority)
		if lockAt(minority, free).TryLock() == nil {
			t.Error("a node that is cut off grants a lock")
		}
		if extended, _ := holder.Extend(); extended {
			t.Error("a node that is cut off extends a lock")
		}
		pollUntil(t, "the majority to grant a free lock", func() bool { return winner.TryLock() == nil })
		if rival.TryLock() == nil {
			t.Error("the majority grants a lock that a client of the minority holds")
		}
		heal()

		if lockAt(minority, free).TryLock() == nil {
			t.Error("a node that was cut off grants a lock that was taken meanwhile")
		}
		pollUntil(t, "the lock to pass on", func() bool {
			holder.Unlock()
			return rival.TryLock() == nil
		})
		for i := range grants {
			before := grants[i].Load()
			pollUntil(t, "a grant at each node", func() bool { return grants[i].Load() > before })
		}
	}
	t.Log("grants by node:", grants[0].Load(), grants[1].Load(), grants[2].Load())
}
