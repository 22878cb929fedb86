package storeresp_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// repliesEarly gives a node the behaviour that it has without --resp-wait, but a longer wait.
func repliesEarly(c *server.Config) {
	c.RESPWait = 2 * timeout
	c.RESPRepliesEarly = true
	c.Node.Faults = true
}

const kombuMessage = `{"body": "e30=", "properties": {"delivery_tag": "7"}}`

func TestResendOnlyUnsafeWritesGetUnknown(t *testing.T) {
	slow.Long(t)
	c, s := startStalling(t, repliesEarly)
	c.connect(0).run("RPUSH jobs a b; RPUSH more a a; SET token t", ":2; :2; +OK")
	resume := s.stall(t)
	waiting := map[string]string{
		"SET k v":                      "+OK",
		"SET lock me NX PX 60000":      "+OK",
		"HSET h f v; GET none":         ":1; $nil",
		"LPOP jobs":                    `"a"`,
		"LMOVE jobs taken RIGHT LEFT":  `"b"`,
		"MULTI; INCR m; EXEC":          "+OK; +QUEUED; [:1]",
		"ONCE key INCR o":              ":1",
		`EVAL "return 7" 0`:            ":7",
		"INCR g; GETDEL token":         `:1; "t"`,
		"RPOPLPUSH more moved; INCR r": `"a"; :1`,
		`EVAL "return redis.call('lpop', 'more')" 0; INCR e`: `"a"; :1`,
		"LPUSH c '" + kombuMessage + "'":                     ":1",
	}
	single, pipeline := c.connect(0), c.connect(0)
	single.send("INCR n")
	poll.Eventually(t, "a write", s.stalled.Load)
	pipeline.run("SET p 1; RPUSH l x; MULTI; INCR behind; EXEC; BLPOP l 0",
		"-UNKNOWN …; -UNKNOWN …; +OK; +QUEUED; -TRYAGAIN …; -UNKNOWN An earlier…")
	single.expect("a single write", "-UNKNOWN request …")
	clients := map[string]client{}
	for commands := range waiting {
		clients[commands] = c.connect(0)
		clients[commands].send(commands)
	}
	time.Sleep(3 * time.Second)
	resume()
	for commands, want := range waiting {
		clients[commands].expect(commands, want)
	}
	single.run("SET last 1; MGET n behind; LLEN l", `+OK; ["1" $nil]; :1`)
}

// A client would resend the whole pipeline, with the INCR that has been applied.
func TestResendRestOfAPipelineGetsUnknown(t *testing.T) {
	slow.Long(t)
	c, s := startStalling(t, repliesEarly)
	pipeline, separate := c.connect(0), c.connect(0)
	separate.run("INCR m", ":1")
	_, err := io.WriteString(pipeline, "INCR n\r\nSET k")
	c.must(err)
	pipeline.expect("the first part", ":1")
	resume := s.stall(t)
	separate.send("SET other v")
	poll.Eventually(t, "a write", s.stalled.Load)
	pipeline.run(" v", "-UNKNOWN request …")
	resume()
	separate.expect("a write in a pipeline of its own", "+OK")
}

// cutFirstNode cuts the first node off, and waits until it has no leader.
func (c *cluster) cutFirstNode() {
	c.http(`POST /v1/faults {"cut":[1]}`, "", "20…")
	poll.Eventually(c.t, "the loss of the leader", func() bool {
		return statusOf(c.nodes[0]).LeaderID == 0
	})
}

func TestResendWriteOutsideTheLogKeepsWaiting(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, repliesEarly)
	patient, impatient := c.connect(0), c.connect(0)
	loader := c.connect(0)
	patient.run("SET k 1", "+OK") // so the node has found the leader
	c.cutFirstNode()
	patient.send("INCR patient")
	impatient.send("INCR impatient")
	// The end of this connection waits behind more input than the node's socket holds.
	c.must(loader.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)))
	_, _ = io.WriteString(loader, strings.Repeat("INCR loader\r\n", 30_000)) // it may time out
	time.Sleep(3 * time.Second)
	impatient.halfClose()
	impatient.expectClosed()
	loader.Close()
	time.Sleep(4 * time.Second)
	c.http("DELETE /v1/faults", "", "20…")
	patient.expect("the write that has waited", ":1")
	patient.run("EXISTS impatient loader", ":0")
}

// The INCR has waited for over 4.5 s behind the transaction, so a client with a timeout of 5 s
// could resend it before its reply arrives. A busy machine only makes the reply later.
func TestResendWriteIsHeldBackAroundATimeout(t *testing.T) {
	slow.Long(t)
	c, s := startStalling(t, repliesEarly)
	r := c.connect(0)
	resume := s.stall(t)
	sentAt := time.Now()
	r.send("MULTI; SET k v; EXEC; INCR n")
	poll.Eventually(t, "the transaction", s.stalled.Load)
	time.Sleep(4500 * time.Millisecond)
	resume()
	r.expect("the pipeline", "+OK; +QUEUED; [+OK]; :1")
	if took := time.Since(sentAt); took < 5500*time.Millisecond {
		t.Errorf("the write was applied after %v", took)
	}
}
