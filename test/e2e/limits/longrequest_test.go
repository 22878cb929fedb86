package limits

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// TestLongRequest runs a script of several seconds. With --resp-wait, the other clients only wait,
// although they fill the nodes' small pools. The leader stays, and no restart replays the script.
func TestLongRequest(t *testing.T) {
	t.Parallel()
	var o proc.Options
	o.RESP, o.Flags = true, append(o.Flags, "--resp-wait", "5m", "--max-script-steps", "800000000",
		"--max-inflight-bytes", "2MiB")
	c := proc.Start(t, o)
	dial := func(n *proc.Node) *respclient.Conn {
		conn, err := respclient.Dial(n.RESP, 5*time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	expect := func(conn *respclient.Conn, want string) {
		t.Helper()
		if reply, err := conn.Receive(); err != nil || !strings.Contains(reply.String(), want) {
			t.Errorf("got %.200s, %v; want %s", reply, err, want)
		}
	}
	before := c.WaitLeader().WaitStatus("the settings", func(s api.Status) bool {
		return s.Settings.MaxScriptSteps > api.NewClusterSteps
	})
	long, subscriber, blocked := dial(c.Node(1)), dial(c.Node(2)), dial(c.Node(3))
	subscriber.Do("SUBSCRIBE", "news")
	blocked.Send([]string{"BLPOP", "jobs", "0"})
	long.Do("EVAL", "for i = 1, 5000 do redis.call('sadd', 'set', i) end", "0")

	large := [][]string{{"SET", "large", strings.Repeat("v", 300_000)}}
	var others sync.WaitGroup
	ended := make(chan struct{})
	for _, n := range c.Nodes {
		for _, commands := range [][][]string{
			large, large, large, {{"GET", "large"}}, {{"INCR", "n"}, {"GET", "n"}}, {{"LPOP", "none"}},
			{{"EVAL", "for i = 1, 1e6 do end", "0"}}, {{"EVAL_RO", "for i = 1, 1e6 do end", "0"}},
			inMulti(10, "SUNIONSTORE", "copy", "set"), inMulti(3, large[0]...), inMulti(3, large[0]...),
		} {
			conn := dial(n)
			others.Go(func() {
				for again := time.Tick(time.Second); ; {
					if reply, err := lastReply(conn, commands); err != nil || reply.Kind == '-' {
						t.Errorf("%.20s at node %d: %s, %v", commands[len(commands)/2], n.ID, reply, err)
						return
					}
					select {
					case <-again:
					case <-ended:
						return
					}
				}
			})
		}
	}
	began := time.Now()
	long.Send([]string{"EVAL", "while true do end", "0"})
	expect(long, pastSteps)
	t.Logf("the script took %v", time.Since(began).Round(time.Millisecond))
	close(ended)
	others.Wait()

	long.Send([]string{"PUBLISH", "news", "done"}, []string{"RPUSH", "jobs", "next"})
	expect(subscriber, "done")
	expect(blocked, "next")
	for _, n := range c.Nodes {
		s := n.WaitStatus("a snapshot", func(s api.Status) bool { return s.SnapshotIndex > 0 })
		if s.Term != before.Term {
			t.Errorf("node %d went from term %d to %d\n%s", n.ID, before.Term, s.Term, n.Log())
		}
	}
}

// inMulti returns a transaction that repeats a command.
func inMulti(times int, command ...string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, slices.Repeat([][]string{command}, times),
		[][]string{{"EXEC"}})
}

// lastReply sends a pipeline, and returns its first error reply, or else its last reply.
func lastReply(conn *respclient.Conn, commands [][]string) (last respclient.Reply, _ error) {
	go conn.Send(commands...) // if it fails, so does Receive
	for range commands {
		if reply, err := conn.Receive(); err != nil {
			return last, err
		} else if last.Kind != '-' {
			last = reply
		}
	}
	return last, nil
}
