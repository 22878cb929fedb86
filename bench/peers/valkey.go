package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// waitCommands return when a connection's writes are on the disks of the primary and of a replica.
// WAITAOF alone can wait for a replica's next periodic report, which takes up to a second.
var waitCommands = [][]string{{"WAIT", "1", "0"}, {"WAITAOF", "1", "1", "0"}}

// setWorkload has callers of our own, because redis-benchmark cannot send waitCommands.
const setWorkload = "set/50"

func valkeyRows() (all []row) {
	for _, r := range scriptRows() {
		r.baselines = []series{series("valkey-lua " + r.name)}
		if r.name = "valkey/" + r.name; r.name == "valkey/asynq/8" {
			r.target = 1.1
		}
		all = append(all, r)
	}
	return append(all, newRow("valkey/"+setWorkload, "SET, 50 connections", throughput, noTarget,
		"drystone-set "+setWorkload, "valkey-set "+setWorkload))
}

// onValkey measures a primary with replicas, which all sync each write. The clients send
// waitCommands, so a write that counts is durable on a majority, as in drystone.
func (measure redisLoad) onValkey(ctx context.Context, t *trial) error {
	primary := t.nodes[0]
	host, port, _ := net.SplitHostPort(primary.HTTP)
	if err := startRedis(ctx, t.cluster, t.valkey, func(n *node) []string {
		if n == primary {
			return []string{"--repl-diskless-sync-delay", "0"}
		}
		return []string{"--replicaof", host, port}
	}); err != nil {
		return fmt.Errorf("%w (it needs Valkey; -valkey names the binary)", err)
	}
	replicas := fmt.Sprint(len(t.nodes) - 1)
	if err := t.await(ctx, "the replicas", func() bool {
		reply := askRedis(primary, []string{"INCR", "ready"}, []string{"WAITAOF", "1", replicas, "100"})
		return slices.Equal(reply.Texts(), []string{"1", replicas})
	}); err != nil {
		return err
	}
	t.clientsWait = true
	return measure(ctx, t, func() (string, error) { return primary.HTTP, nil })
}

// waitingConnection makes asynq send waitCommands in one packet with each script.
type waitingConnection struct{ asynq.RedisClientOpt }

func (c waitingConnection) MakeRedisClient() any {
	client := c.RedisClientOpt.MakeRedisClient().(*redis.Client)
	client.AddHook(waitHook{client})
	return client
}

type waitHook struct{ client *redis.Client }

func (waitHook) DialHook(next redis.DialHook) redis.DialHook { return next }

func (waitHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (h waitHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		if name := command.Name(); name != "evalsha" && name != "eval" {
			return next(ctx, command)
		}
		pipeline := h.client.Pipeline()
		queueErr := pipeline.Process(ctx, command)
		for _, wait := range waitCommands {
			arguments := make([]any, len(wait))
			for i := range wait {
				arguments[i] = wait[i]
			}
			pipeline.Do(ctx, arguments...)
		}
		_, err := pipeline.Exec(ctx)
		return cmp.Or(queueErr, err)
	}
}

func measureSets(ctx context.Context, t *trial, leader func() (string, error)) error {
	address, err := leader()
	if err != nil {
		return err
	}
	commands := [][]string{nil}
	if t.clientsWait {
		commands = append(commands, waitCommands...)
	}
	var packets [load.Keys][]byte
	for key := range packets {
		commands[0] = []string{"SET", fmt.Sprint("key:", key), string(value)}
		packets[key] = respclient.Encode(commands...)
	}
	_, callers := splitWorkload(setWorkload)
	calls := make([]load.Call, callers)
	for i := range calls {
		conn, err := respclient.Dial(address, t.timeout+t.warmUp+t.duration)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		calls[i] = func(_ context.Context, key int) error {
			_, err := exchange(conn, packets[key], len(commands))
			return err
		}
	}
	return t.measure(ctx, setWorkload, func() (load.Sample, error) {
		return load.Measure(ctx, calls, t.spec(callers)), nil
	})
}
