package limits

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestLargestOverRESP is TestLargest for the port of the Redis protocol.
func TestLargestOverRESP(t *testing.T) {
	slow.Nightly(t)
	var o proc.Options
	o.RESP, o.Binary = true, withMemory(t, proc.Binary(t), 512)
	c := limited{proc.Start(t, o), t}
	for _, r := range largestOverRESP() {
		t.Run(r.name, func(t *testing.T) {
			c := limited{c.Cluster, t}
			c.fill()
			c.crowdOf(r.name, func(ctx context.Context, n *proc.Node, reads bool) {
				stall(ctx, n.RESP, reads, r.sent)
			})
		})
	}
	c.restart()
}

// TestLargestFitsAnIdleNode sends commands at the documented limits, one at a time, to a node with
// 512 MiB. None gets TRYAGAIN.
func TestLargestFitsAnIdleNode(t *testing.T) {
	o := proc.Options{Nodes: 1, RESP: true, Binary: withMemory(t, proc.Binary(t), 512)}
	c := limited{proc.Start(t, o), t}
	c.fill()
	for _, r := range []struct{ name, sent, want string }{
		{"MGET of 60,000 names", mgetOf(60_000, "small"), "60000 elements"},
		{"MGET of 600,000 names", mgetOf(600_000, "small"), "600000 elements"},
		{"MGET of large values", mgetOf(100, largeName("key")), "100 elements"},
		{"BLPOP with the most names", blockedOn(110_000, "1"), "*nil"},
		{"BLPOP with too many names", blockedOn(600_000, "0"), "32.0 MiB of this"},
	} {
		var got string
		// A machine that is busy with other tests may need more than the deadline of a command.
		for end := time.Now().Add(proc.Timeout); time.Now().Before(end); {
			conn := e2e.DialRESP(c.t, c.Node(1))
			conn.Do("SET", "small", "twenty bytes of value")
			io.WriteString(conn, r.sent)
			reply, err := conn.Receive()
			if got = fmt.Sprint(len(reply.Elements), " elements"); len(reply.Elements) == 0 {
				got = fmt.Sprint(reply, err)
			}
			if conn.Close(); reply.ErrorCode() != "CLUSTERDOWN" && err != io.EOF {
				break
			}
			c.t.Logf("%s: %s", r.name, got)
		}
		if !strings.Contains(got, r.want) {
			c.t.Errorf("%s at an idle node: %.300s", r.name, got)
		}
	}
}

func mgetOf(times int, name string) string {
	return string(respclient.Encode(append([]string{"MGET"}, slices.Repeat([]string{name}, times)...)))
}

// blockedOn returns a BLPOP with so many different names.
func blockedOn(names int, timeout string) string {
	command := []string{"BLPOP"}
	for i := range names {
		command = append(command, fmt.Sprintf("%08d", i))
	}
	return string(respclient.Encode(append(command, timeout)))
}

type respRequest struct{ name, sent string }

// largestOverRESP returns the commands that are largest, or have the largest replies, in the state
// that limited.fill leaves.
func largestOverRESP() []respRequest {
	stack, key, value := largeName("stack"), largeName("key"), strings.Repeat("v", maxValueBytes)
	many := func(times int, arguments ...string) string {
		return strings.Repeat(string(respclient.Encode(arguments)), times)
	}
	with := func(times int, repeated string, first ...string) string {
		return many(1, append(first, slices.Repeat([]string{repeated}, times)...)...)
	}
	multi := func(commands string) string { return many(1, "MULTI") + commands + many(1, "EXEC") }
	return []respRequest{
		{"LRANGE", many(3, "LRANGE", stack, "0", "-1")},
		{"MGET", with(10_000, key, "MGET")},
		{"a pipeline of GET", many(20_000, "GET", key)},
		{"a pipeline of GETEX", many(2000, "GETEX", key, "EX", "1000")},
		{"MULTI that reads", multi(many(20_000, "GET", key))},
		{"MULTI that moves", multi(many(2000, "RPOPLPUSH", stack, stack))},
		{"MULTI that searches", multi(many(20, "LREM", stack, "0", value))},
		{"MULTI of many steps", multi(many(redis.MaxExecSteps, "INCR", "n"))},
		{"MULTI across databases", multi(strings.Repeat(many(1, "SELECT", "1")+many(1, "INCR", "n")+
			many(1, "SELECT", "15")+many(1, "FLUSHDB"), redis.MaxExecSteps/2))},
		{"an open MULTI", many(1, "MULTI") + many(23, "SET", key, value)},
		{"LPUSH of large values", with(23, value, "LPUSH", stack)},
		{"LPUSH past the limit", with(25, value, "LPUSH", stack)},
		{"LPUSH of many values", with(700_000, "v", "LPUSH", stack)},
		{"LPOP", many(1, "LPOP", stack, "1000")},
		{"WATCH", with(5000, key, "WATCH")},
		{"BLPOP", many(1, slices.Concat([]string{"BLPOP"},
			slices.Repeat([]string{largeName("no")}, 10_000),
			[]string{"0"})...)},
		{"BLPOP with the most names", blockedOn(110_000, "0")},
		{"BLPOP with too many names", blockedOn(600_000, "0")},
		{"behind BLPOP", many(1, "BLPOP", "no", "0") + many(23, "ECHO", value)},
		{"ECHO", many(23, "ECHO", value)},
		{"COMMAND", many(20_000, "COMMAND")},
		{"an announced value", "*2\r\n$4\r\nECHO\r\n$500000000\r\n" + value},
	}
}
