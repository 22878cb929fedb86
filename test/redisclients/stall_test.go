package redisclients

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestStallWithDefaults stalls the majority for longer than a command waits with --resp-wait 0. A
// script that takes a job must get its reply, as it does on Redis, because its job is not put back.
func TestStallWithDefaults(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c, ctx := proc.Start(t, proc.Options{Nodes: 3, RESP: true}), context.Background()
	leader, followers := c.WaitLeader(), c.Followers()
	r := redis.NewClient(&redis.Options{Addr: leader.RESP, ReadTimeout: proc.Timeout, MaxRetries: -1})
	defer r.Close()
	must(r.RPush(ctx, "due", "job").Result())
	for _, n := range followers {
		n.Pause()
	}
	var scheduler sync.WaitGroup
	scheduler.Go(func() {
		job, err := r.Eval(ctx, "return redis.call('lpop', KEYS[1])", []string{"due"}).Text()
		if job != "job" {
			t.Errorf("the script returned %q, %v", job, err)
		}
	})
	time.Sleep(4 * time.Second)
	for _, n := range followers {
		n.Resume()
	}
	scheduler.Wait()
}

// TestStallWithoutWait stalls the majority for longer than go-redis waits before it resends.
func TestStallWithoutWait(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3, RESP: true, Flags: []string{"--resp-wait", "0"}})
	ctx := context.Background()
	leader, followers := c.WaitLeader(), c.Followers()
	connect := func() *redis.Client {
		client := redis.NewClient(&redis.Options{Addr: leader.RESP})
		t.Cleanup(func() { client.Close() })
		must(client.Ping(ctx).Result())
		return client
	}
	const clients, items = 40, 100
	r := connect()
	must(r.RPush(ctx, "jobs", make([]any, items)...).Result())
	var all sync.WaitGroup
	var received atomic.Int64
	stalled := make(chan struct{})
	for i := range clients {
		client, counter := connect(), fmt.Sprint("counter", i)
		all.Go(func() {
			switch <-stalled; {
			case i%4 == 0:
				client.Incr(ctx, counter)
			case i%4 == 1:
				client.Eval(ctx, "return redis.call('incr', KEYS[1])", []string{counter})
			case i%4 == 2 && client.LPop(ctx, "jobs").Err() == nil,
				i%4 == 3 && client.BRPop(ctx, time.Second, "jobs").Err() == nil:
				received.Add(1)
			}
		})
	}
	for _, n := range followers {
		n.Pause()
	}
	close(stalled)
	time.Sleep(7 * time.Second)
	for _, n := range followers {
		n.Resume()
	}
	all.Wait()
	for end := time.Now().Add(proc.Timeout); ; time.Sleep(50 * time.Millisecond) {
		// The write comes after all earlier requests of this node.
		settled, stored := r.Set(ctx, "last", 1, 0).Err(), r.LLen(ctx, "jobs").Val()
		if settled == nil && stored+received.Load() == items {
			break
		} else if time.Now().After(end) {
			t.Fatalf("of %d items, %d were received and %d are stored", items, received.Load(), stored)
		}
	}
	applied := 0
	for i := range clients {
		count := must(r.IncrBy(ctx, fmt.Sprint("counter", i), 0).Result())
		if applied += int(count); count > 1 {
			t.Errorf("the write of client %d ran %d times", i, count)
		}
	}
	t.Logf("%d of %d writes ran; %d items were received, and all others are stored", applied,
		clients/2, received.Load())
}
