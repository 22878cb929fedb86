package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// redisWorkloads have the form COMMAND/CONNECTIONS. A p before the command, as in pset, means that
// each connection sends pipelines of 16 commands.
var redisWorkloads = []string{
	"set/50", "set/256", "pset/50", "get/256", redisMixed, "lpush/50", "lpush/256", "plpush/50",
}

// redisMixed sends nine GETs for each SET. redis-benchmark cannot mix commands, so this workload
// uses our own callers.
const redisMixed = "mixed/256"

// redisLoad measures a trial's workloads over the Redis protocol. leader returns the address to use
// for the next workload.
type redisLoad func(ctx context.Context, t *trial, leader func() (string, error)) error

// offerRedis returns a redisLoad for a contender, which measures nothing itself. It sets t.open to
// a function that finds the current leader, and calls open with that leader's address.
func offerRedis(
	open func(ctx context.Context, t *trial, address, workload string) (load.Turn, error),
) redisLoad {
	return func(_ context.Context, t *trial, leader func() (string, error)) error {
		t.open = func(ctx context.Context, workload string) (load.Turn, error) {
			address, err := leader()
			if err != nil {
				return nil, err
			}
			return open(ctx, t, address, workload)
		}
		return nil
	}
}

// onRedis measures one redis-server that syncs each write before it replies.
func (measure redisLoad) onRedis(ctx context.Context, t *trial) error {
	err := startRedis(ctx, t.cluster, "redis-server", func(*node) []string { return nil })
	if err != nil {
		return fmt.Errorf("%w (it needs redis-server and Redis's tools)", err)
	}
	return measure(ctx, t, func() (string, error) { return t.nodes[0].HTTP, nil })
}

// startRedis starts servers that sync each write, and waits until the first one answers.
func startRedis(ctx context.Context, c *cluster, program string, flags func(*node) []string) error {
	for _, n := range c.nodes {
		if err := os.Mkdir(n.Dir, 0o700); err != nil {
			return err
		}
	}
	return c.start(ctx, func(n *node) []string {
		host, port, _ := net.SplitHostPort(n.HTTP)
		return append([]string{program, "--bind", host, "--port", port, "--dir", n.Dir, "--save", "",
			"--appendonly", "yes", "--appendfsync", "always"}, flags(n)...)
	}, func(n *node) bool { return n.ID == 1 && askRedis(n, []string{"PING"}).Text == "PONG" })
}

// askRedis sends commands to a node on a new connection. It returns the reply to the last command,
// or the zero value after an error.
func askRedis(n *node, commands ...[]string) (last respclient.Reply) {
	if conn, err := respclient.Dial(n.HTTP, time.Second); err == nil {
		defer conn.Close()
		last, _ = exchange(conn, respclient.Encode(commands...), len(commands))
	}
	return last
}

// exchange sends a packet that contains the given number of commands, and returns the last reply.
// It returns an error if any reply is an error reply.
func exchange(conn *respclient.Conn, packet []byte, commands int) (r respclient.Reply, err error) {
	for _, err = conn.Write(packet); err == nil && commands > 0; commands-- {
		if r, err = conn.Receive(); r.ErrorCode() != "" {
			return respclient.Reply{}, fmt.Errorf("the reply is %s", r)
		}
	}
	return r, err
}

// onDrystone measures three nodes at the Redis port of their leader.
func (measure redisLoad) onDrystone(ctx context.Context, t *trial) error {
	s := &drystoneServer{cluster: t.cluster, resp: true}
	if err := s.serve(ctx); err != nil {
		return err
	}
	if err := s.warm(ctx); err != nil {
		return err
	}
	return measure(ctx, t, func() (string, error) {
		err := t.findLeader(ctx, func(n *node) bool { return s.leads(ctx, n) })
		return t.nodes[0].RESP, err
	})
}

// openRedisPort returns the load of one of redisWorkloads. Unless the workload is redisMixed, the
// load runs redis-benchmark once for each benchmark turn. redis-benchmark takes a count of requests
// and not a duration, so the count is estimated from the rate of the previous turn.
func openRedisPort(ctx context.Context, t *trial, address, workload string) (load.Turn, error) {
	t.minTurn = 400 * time.Millisecond // redis-benchmark connects anew in each turn
	if strings.HasPrefix(workload, "get/") || workload == redisMixed {
		if _, err := benchmarkRedis(ctx, address, "pset/50", 3*load.Keys); err != nil {
			return nil, err
		}
	}
	if workload == redisMixed {
		return openRedisMixed(ctx, address)
	}
	last := load.Sample{PerSecond: 30_000} // a guess for the warm-up
	return sumTurns(func(d time.Duration) (_ load.Sample, err error) {
		last, err = benchmarkRedis(ctx, address, workload, max(2000, int(last.PerSecond*d.Seconds())))
		return last, err
	}), nil
}

func benchmarkRedis(ctx context.Context, address, workload string, count int) (
	s load.Sample, _ error,
) {
	command, connections := splitWorkload(workload)
	command, pipelined := strings.CutPrefix(command, "p")
	host, port, _ := net.SplitHostPort(address)
	arguments := strings.Fields(fmt.Sprint("--csv -h ", host, " -p ", port, " -t ", command, " -n ",
		count, " -c ", connections, " -d ", load.ValueBytes, " -r ", load.Keys))
	if pipelined {
		arguments = append(arguments, "-P", "16")
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute) // redis-benchmark spins if it cannot connect
	defer cancel()
	output, err := exec.CommandContext(ctx, "redis-benchmark", arguments...).CombinedOutput()
	if err != nil {
		return s, fmt.Errorf("redis-benchmark: %w: %s", err, output)
	}
	table, err := csv.NewReader(bytes.NewReader(output)).ReadAll()
	for name, figure := range map[string]*float64{
		"rps": &s.PerSecond, "p50_latency_ms": &s.P50, "p99_latency_ms": &s.P99,
	} {
		if err != nil || len(table) != 2 || !slices.Contains(table[0], name) {
			return s, fmt.Errorf("redis-benchmark has printed %q", output)
		}
		*figure, err = strconv.ParseFloat(table[1][slices.Index(table[0], name)], 64)
	}
	s.Seconds = float64(count) / s.PerSecond
	return s, err
}

func openRedisMixed(ctx context.Context, address string) (load.Turn, error) {
	const key = "$16\r\nkey:%012d\r\n" // the format of redis-benchmark's keys
	var gets, sets [load.Keys][]byte
	for i := range load.Keys {
		gets[i] = fmt.Appendf(nil, "*2\r\n$3\r\nGET\r\n"+key, i)
		sets[i] = fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n"+key+"$%d\r\n%s\r\n", i, len(value), value)
	}
	_, callers := splitWorkload(redisMixed)
	var calls []load.Call
	for i := range callers {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		replies := bufio.NewReader(conn)
		sender := func(commands [][]byte) load.Call {
			return func(_ context.Context, key int) error {
				if _, err := conn.Write(commands[key]); err != nil {
					return err
				}
				return skipRedisReply(replies)
			}
		}
		calls = append(calls, mix(i, sender(gets[:]), sender(sets[:])))
	}
	return load.InTurns(ctx, calls), nil
}

// skipRedisReply reads and discards the reply to a GET or a SET. It returns an error for an error
// reply.
func skipRedisReply(r *bufio.Reader) error {
	line, err := r.ReadSlice('\n')
	if err != nil || line[0] == '+' {
		return err
	}
	size, err := strconv.Atoi(string(bytes.TrimSpace(line[1:])))
	if err != nil || line[0] != '$' {
		return fmt.Errorf("the reply is %q", line)
	}
	if size >= 0 {
		_, err = r.Discard(size + len("\r\n"))
	}
	return err
}

// redisRows returns a row for each of redisWorkloads, which compares drystone with Redis.
func redisRows() (all []row) {
	for _, workload := range redisWorkloads {
		command, connections := splitWorkload(workload)
		command, pipelined := strings.CutPrefix(command, "p")
		if command = strings.ToUpper(command); workload == redisMixed {
			command = "nine GETs to a SET"
		}
		r := row{
			name: "redis/" + workload, metric: throughput,
			title: fmt.Sprintf("Redis protocol, %s, %d connections", command, connections),
			ours:  series("drystone-resp " + workload), baselines: []series{series("redis " + workload)},
		}
		if pipelined {
			r.title += ", pipelines of 16"
		}
		all = append(all, r)
	}
	return all
}
