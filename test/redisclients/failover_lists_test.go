package redisclients

import (
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// listLibraries adds go-redis itself, with LPUSH and BRPOP, to the job libraries. It closes its
// connections at +switch-master, and its jobs take no time, so a command is often in flight.
var listLibraries = append(jobLibraries, jobLibrary{
	name: "go-redis", start: startListJobs, concurrency: 8, database: 3, backlog: []any{"list"},
})

func startListJobs(r *jobTrial, q *jobQueue) {
	ctx := r.t.Context()
	access := r.broker.server(0)
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "drystone", SentinelAddrs: r.broker.sentinels(), DB: q.database,
		Password: access.token, TLSConfig: access.tls,
	})
	var workers sync.WaitGroup
	r.t.Cleanup(func() {
		client.Close()
		workers.Wait()
	})
	for range q.concurrency {
		workers.Go(func() {
			for ctx.Err() == nil {
				if popped, err := client.BRPop(ctx, time.Second, "list").Result(); err == nil {
					q.record("ran", must(strconv.Atoi(popped[1])))
				} else if err != redis.Nil {
					time.Sleep(100 * time.Millisecond)
				}
			}
		})
	}
	q.enqueue = func(job int) {
		go func() {
			if client.LPush(ctx, "list", job).Err() != nil {
				q.record("failed", job)
			} else {
				q.record("acknowledged", job)
			}
		}()
	}
}
