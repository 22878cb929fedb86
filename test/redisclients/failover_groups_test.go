package redisclients

import (
	"context"
	"crypto/tls"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const (
	minGroupJobs = 10_000
	// goRedisProgram, as the script of the test binary, makes it call runGoRedisProgram.
	goRedisProgram = "go-redis"
)

// groupLibraries use the group "workers" of the stream "jobs". A job takes 5 ms. Each start of a
// worker is a new consumer, so only a claim recovers the jobs of a killed one.
//
// `make failover ONLY=groups` takes them through the events, on drystone alone. The test fails
// unless every acknowledged job runs, and none stays pending.
var groupLibraries = []jobLibrary{{
	name: "Messenger", start: jobProgram{"php", "failover_messenger.php", 4}.start,
	concurrency: 8, hasLeases: true, hasGroup: true, database: 1,
}, {
	name: "go-redis", start: jobProgram{must(os.Executable()), goRedisProgram, 2}.start,
	concurrency: 8, hasLeases: true, hasGroup: true, database: 2,
}}

func startGroupsBroker(t *testing.T) broker {
	const check = "new Redis; require 'Symfony/Component/Messenger/autoload.php';"
	if exec.Command("php", "-r", check).Run() != nil {
		slow.Lacks(t, "packages (apt-get install php-cli php-redis php-symfony-messenger)")
	}
	return startWaitingBroker(t)
}

// remainingJobs is a last event, which lasts until each library has had minGroupJobs.
var remainingJobs = brokerEvent{"only workers killed", false, func(r *jobTrial) {
	for _, q := range r.queues {
		for r.acknowledged(q) < minGroupJobs {
			r.awaitNewJobs()
		}
	}
}}

func (r *jobTrial) acknowledged(q *jobQueue) (jobs int) {
	for event := range r.events {
		jobs += q.count(event).acknowledged
	}
	return jobs
}

// killWorkers sends SIGKILL to one worker every 3 s.
func (q *jobQueue) killWorkers(ctx context.Context) {
	for tick := time.Tick(3 * time.Second); ctx.Err() == nil; <-tick {
		select {
		case q.hung <- struct{}{}:
		default:
		}
	}
}

// groupBacklog returns 1 while the group has pending or undelivered entries, and then 0.
const groupBacklog = `local group = redis.call('XINFO', 'GROUPS', 'jobs')[1]
local pending, delivered = group[6], group[8]
return math.min(1, pending + #redis.call('XRANGE', 'jobs', '(' .. delivered, '+', 'COUNT', 1))`

// runGoRedisProgram is a jobProgram.
func runGoRedisProgram(role string) {
	ctx, client := context.Background(), redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "drystone", SentinelAddrs: strings.Split(os.Getenv("NODES"), ","),
		Password: os.Getenv("TOKEN"), TLSConfig: &tls.Config{}, DB: 2,
	})
	if role == "producer" {
		must(client.XGroupCreateMkStream(ctx, "jobs", "workers", "0").Result())
		for job := 0; must(fmt.Scan(&job)) == 1; {
			if client.XAdd(ctx, &redis.XAddArgs{Stream: "jobs", Values: []any{"job", job}}).Err() != nil {
				fmt.Println("failed", job)
			} else {
				fmt.Println("acknowledged", job)
			}
		}
	}
	for {
		jobs, err := takeJobs(ctx, client, fmt.Sprint(os.Getpid()), 5*time.Second)
		for _, job := range jobs {
			time.Sleep(5 * time.Millisecond)
			fmt.Println("ran", job.Values["job"])
			err = client.XAck(ctx, "jobs", "workers", job.ID).Err()
		}
		if err != nil && err != redis.Nil {
			log.Print(err)
			time.Sleep(100 * time.Millisecond)
		}
	}
}
