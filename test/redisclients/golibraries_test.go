package redisclients

import (
	"context"
	"crypto/tls"
	"errors"
	"testing"
	"time"

	"github.com/go-redis/redis_rate/v10"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

// useAsynq runs a unique task that fails once.
func useAsynq(t *testing.T, nodes []string, token string, tlsConfig *tls.Config) {
	connection := asynq.RedisFailoverClientOpt{
		MasterName: "drystone", SentinelAddrs: nodes, Password: token, TLSConfig: tlsConfig,
		ReadTimeout: 30 * time.Second,
	}
	client := asynq.NewClient(connection)
	defer client.Close()
	task := asynq.NewTask("mail", []byte("anna"), asynq.Unique(time.Hour), asynq.Retention(time.Hour))
	id := must(client.Enqueue(task)).ID
	if _, err := client.Enqueue(task); !errors.Is(err, asynq.ErrDuplicateTask) {
		t.Errorf("a duplicate gets %v", err)
	}
	inspector := asynq.NewInspector(connection)
	defer inspector.Close()
	serveAsynq(t, connection, func(ctx context.Context, task *asynq.Task) error {
		if retries, _ := asynq.GetRetryCount(ctx); retries == 0 {
			return errors.New("the first attempt")
		}
		_, err := task.ResultWriter().Write(append([]byte("sent to "), task.Payload()...))
		return err
	}, func(q *asynq.QueueInfo) bool { return q.Completed == 1 })
	done := must(inspector.GetTaskInfo("default", id))
	equal(t, "sent to anna 1", string(done.Result), done.Retried)
}

// serveAsynq runs a server of asynq until the default queue is done.
func serveAsynq(t *testing.T, connection asynq.RedisConnOpt, handler asynq.HandlerFunc,
	done func(*asynq.QueueInfo) bool) {
	const interval = 100 * time.Millisecond
	server := asynq.NewServer(connection, asynq.Config{
		Concurrency: 16, LogLevel: asynq.ErrorLevel,
		TaskCheckInterval: interval, DelayedTaskCheckInterval: interval,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	must(0, server.Start(handler))
	defer server.Shutdown()
	inspector := asynq.NewInspector(connection)
	defer inspector.Close()
	for end, again := time.Now().Add(libraryTimeout), time.Tick(interval); ; <-again {
		queue, err := inspector.GetQueueInfo("default")
		if err != nil || time.Now().After(end) {
			t.Fatalf("the queue is %+v: %v", queue, err)
		} else if done(queue) {
			return
		}
	}
}

func failoverClient(t *testing.T, nodes []string, token string,
	tlsConfig *tls.Config) *redis.Client {
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "drystone", SentinelAddrs: nodes, Password: token, TLSConfig: tlsConfig,
		ReadTimeout: 30 * time.Second,
	})
	t.Cleanup(func() { client.Close() })
	return client
}

func useRedsync(t *testing.T, nodes []string, token string, tlsConfig *tls.Config) {
	client := failoverClient(t, nodes, token, tlsConfig)
	locks := redsync.New(goredis.NewPool(client))
	mutex := locks.NewMutex("locks:schema", redsync.WithExpiry(time.Minute))
	rival := locks.NewMutex("locks:schema", redsync.WithExpiry(time.Minute))
	must(0, mutex.Lock())
	_, taken := errors.AsType[*redsync.ErrTaken](rival.TryLock())
	equal(t, "true true true <nil>", taken, must(mutex.Extend()), must(mutex.Unlock()), rival.Lock())
}

func useRedisRate(t *testing.T, nodes []string, token string, tlsConfig *tls.Config) {
	ctx, client := t.Context(), failoverClient(t, nodes, token, tlsConfig)
	var allowed []int
	for range 4 {
		result, err := redis_rate.NewLimiter(client).Allow(ctx, "anna", redis_rate.PerHour(3))
		allowed = append(allowed, must(result, err).Allowed)
	}
	equal(t, "[1 1 1 0]", allowed)
}

// useGroup runs a job whose first consumer never acknowledges it.
func useGroup(t *testing.T, nodes []string, token string, tlsConfig *tls.Config) {
	ctx, client := t.Context(), failoverClient(t, nodes, token, tlsConfig)
	must(client.XGroupCreateMkStream(ctx, "jobs", "workers", "0").Result())
	id := must(client.XAdd(ctx, &redis.XAddArgs{Stream: "jobs", Values: []any{"to", "anna"}}).Result())
	equal(t, id, must(takeJobs(ctx, client, "first", time.Hour))[0].ID)
	equal(t, "map[to:anna]", must(takeJobs(ctx, client, "second", 0))[0].Values)
	equal(t, "map[second:1]", must(client.XPending(ctx, "jobs", "workers").Result()).Consumers)
	equal(t, "1", must(client.XAck(ctx, "jobs", "workers", id).Result()))
}

// takeJobs returns jobs that have been pending for the timeout, or else waits for new ones.
func takeJobs(ctx context.Context, client *redis.Client, name string, timeout time.Duration) (
	[]redis.XMessage, error,
) {
	jobs, _, err := client.XAutoClaim(ctx, &redis.XAutoClaimArgs{
		Stream: "jobs", Group: "workers", Consumer: name, MinIdle: timeout, Start: "0", Count: 10,
	}).Result()
	if err != nil || len(jobs) > 0 {
		return jobs, err
	}
	streams, err := client.XReadGroup(ctx, &redis.XReadGroupArgs{
		Streams: []string{"jobs", ">"}, Group: "workers", Consumer: name, Count: 10, Block: time.Second,
	}).Result()
	if err != nil {
		return nil, err
	}
	return streams[0].Messages, nil
}
