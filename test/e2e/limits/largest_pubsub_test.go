package limits

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var largestSubscribers = flag.Int("largest.subscribers", 100,
	"subscribers of TestLargestSubscribers that never read")

// TestLargestSubscribers publishes to many subscribers that never read, at a node with 512 MiB,
// until it has closed them all. A subscriber that reads gets every message, and the node restarts.
func TestLargestSubscribers(t *testing.T) {
	var o proc.Options
	o.Nodes, o.RESP, o.Binary = 1, true, withMemory(t, proc.Binary(t), 512)
	c := limited{proc.Start(t, o), t}
	connect := func(command ...string) *respclient.Conn {
		conn := e2e.DialRESP(c.t, c.Node(1))
		t.Cleanup(func() { conn.Close() })
		conn.SetDeadline(time.Now().Add(10 * time.Minute))
		if reply, err := conn.Do(command...); err != nil || reply.ErrorCode() != "" {
			t.Fatalf("%s: %v, %v", command, reply, err)
		}
		return conn
	}
	publisher, reader := connect("PING"), connect("SUBSCRIBE", "news")
	for _, bytes := range []int{maxValueBytes, 30 << 10, 1000} {
		for i := range *largestSubscribers {
			connect([][]string{{"SUBSCRIBE", "news"}, {"PSUBSCRIBE", fmt.Sprintf("[n%d]*", i)}}[i%2]...)
		}
		payload, sent, longest := strings.Repeat("m", bytes), 0, time.Duration(0)
		for receivers := ""; receivers != "1"; {
			began, count := time.Now(), 1+(30<<10)/bytes
			publisher.Send(slices.Repeat([][]string{{"PUBLISH", "news", payload}}, count)...)
			for range count {
				reply, err := publisher.Receive()
				if code := reply.ErrorCode(); code == "UNKNOWN" || code == "TRYAGAIN" {
					continue // the machine is busy
				} else if err != nil || code != "" {
					c.alive("PUBLISH")
					t.Fatalf("PUBLISH: %v, %v", reply, err)
				}
				if m, err := reader.Receive(); err != nil || m.Texts()[0] != "message" {
					t.Fatalf("message %d of %d bytes: %.100s, %v", sent, bytes, m, err)
				}
				receivers, sent = reply.Text, sent+1
			}
			longest = max(longest, time.Since(began))
		}
		t.Logf("%d subscribers were closed after %d messages of %d bytes, which took %v at most",
			*largestSubscribers, sent, bytes, longest.Round(time.Millisecond))
	}
	c.restart()
}

// TestLargestOfPubSub is TestLargest for the commands of pub/sub and Sentinel.
func TestLargestOfPubSub(t *testing.T) {
	var o proc.Options
	o.RESP, o.Binary = true, withMemory(t, proc.Binary(t), 512)
	c := limited{proc.Start(t, o), t}
	numbered := func(command string, count int, format string) string {
		arguments := strings.Fields(command)
		for i := range count {
			arguments = append(arguments, fmt.Sprintf(format, i))
		}
		return string(respclient.Encode(arguments))
	}
	slowest := "*[" + strings.Repeat("x", 2000) + "]%d"
	publish := string(respclient.Encode(
		[]string{"PUBLISH", largeName("channel"), strings.Repeat("v", maxValueBytes)}))
	for _, r := range []respRequest{
		{"SUBSCRIBE", numbered("SUBSCRIBE", 600_000, "%d") + numbered("UNSUBSCRIBE", 600_000, "%d")},
		{"PUBSUB", "HELLO 3\r\n" + numbered("SUBSCRIBE", 2000, "%0512d") +
			numbered("PUBSUB CHANNELS", 1, "*0000%d") + strings.Repeat("PUBSUB CHANNELS\r\n", 100) +
			numbered("PUBSUB NUMSUB", 600_000, "%d")},
		{"PUBLISH to patterns", "HELLO 3\r\n" + numbered("PSUBSCRIBE *", 32, slowest) + publish +
			numbered("PUNSUBSCRIBE", 3000, slowest)},
		{"SENTINEL", strings.Repeat("SENTINEL masters\r\nROLE\r\nWAIT 1 0\r\n", 500)},
	} {
		c.crowdOf(r.name, func(ctx context.Context, n *proc.Node, reads bool) {
			stall(ctx, n.RESP, reads, r.sent)
		})
	}
	c.restart()
}
