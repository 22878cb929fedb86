package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// waitCommands are sent after a write. They block until the connection's writes are on the disks of
// the primary and of one replica. WAIT comes first, because WAITAOF alone can block until the
// replica's next periodic report, which takes up to a second.
var waitCommands = [][]string{{"WAIT", "1", "0"}, {"WAITAOF", "1", "1", "0"}}

// setWorkload sends SETs on 50 connections. It uses our own callers, because redis-benchmark cannot
// send waitCommands.
const setWorkload = "set/50"

func valkeyRows() (all []row) {
	for _, r := range scriptRows() {
		r.baselines = []series{series("valkey-lua " + r.name)}
		r.long = r.name == "bullmq/1"
		r.name = "valkey/" + r.name
		all = append(all, r)
	}
	return append(all, newRow("valkey/"+setWorkload, "SET, 50 connections", throughput,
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
	// A benchmark turn ends only when its last reply arrives, and Valkey's slowest replies take 50 ms.
	// The turn must be much longer than that.
	t.minTurn = 400 * time.Millisecond
	return measure(ctx, t, func() (string, error) { return primary.HTTP, nil })
}

// waitHook makes asynq send waitCommands in one packet with each script.
type waitHook struct {
	plainHook
	client *redis.Client
}

func (h waitHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, command redis.Cmder) error {
		if !isScript(command) {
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

func openSets(ctx context.Context, t *trial, address, workload string) (load.Turn, error) {
	commands := [][]string{nil}
	if t.clientsWait {
		commands = append(commands, waitCommands...)
	}
	var packets [load.Keys][]byte
	for key := range packets {
		commands[0] = []string{"SET", fmt.Sprint("key:", key), string(value)}
		packets[key] = respclient.Encode(commands...)
	}
	_, callers := splitWorkload(workload)
	calls := make([]load.Call, callers)
	for i := range calls {
		conn, err := respclient.Dial(address, 24*time.Hour) // in effect no timeout; ctx closes conn
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		calls[i] = func(_ context.Context, key int) error {
			_, err := exchange(conn, packets[key], len(commands))
			return err
		}
	}
	return load.InTurns(ctx, calls), nil
}
