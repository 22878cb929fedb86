package drystone

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/etcdraft"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// A command is a number. These two fill the quota and empty it, and any other counts itself. The
// odd ones are accepted at the quota.
const (
	fillQuota  = 0
	emptyQuota = 1

	quotaBytes = 4 << 20 // as in startCounter
)

func commandOf(number uint32) []byte { return binary.BigEndian.AppendUint32(nil, number) }

// counter is a node whose state is how often each command was applied.
type counter struct {
	*Log
	mu      sync.Mutex
	applied []byte // by command; that of fillQuota is 1 while the quota is full
}

func startCounter(m localcluster.Member, engine replica.EngineKind) (*counter, error) {
	c := &counter{Log: &Log{loop: newLoop()}, applied: make([]byte, 2)}
	c.Frees(func(command []byte) bool { return command[3]%2 == 1 })
	o := Options{
		ID: m.ID, Dir: m.Dir, Cluster: []string{m.Peers[1], m.Peers[2], m.Peers[3]},
		Flags: []string{"--max-data-bytes=4MiB"},
	}
	err := c.start(&o, func() statemachine.Machine { return c.newMachine() },
		func(config *server.Config) { config.Node.Engine = engine })
	if err != nil {
		return nil, err
	}
	go func() {
		for e := range c.Committed() {
			c.apply(e)
		}
	}()
	return c, nil
}

func (c *counter) apply(e *Entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case e.Save != nil:
		e.Save.Write(c.applied)
		e.Save.Write(make([]byte, int(c.applied[fillQuota])*quotaBytes))
	case e.Restore != nil:
		c.applied, _ = io.ReadAll(e.Restore)
		c.applied = c.applied[:len(c.applied)-int(c.applied[fillQuota])*quotaBytes]
	case bytes.Equal(e.Command, commandOf(emptyQuota)):
		c.applied[fillQuota] = 0
	default:
		number := int(binary.BigEndian.Uint32(e.Command))
		c.applied = append(c.applied, make([]byte, max(0, number+1-len(c.applied)))...)
		c.applied[number]++
		e.Reply(e.Command)
	}
}

// crowd is callers that propose distinct commands at random nodes, and record the outcomes.
type crowd struct {
	t       *testing.T
	cluster *localcluster.Cluster[*counter]
	last    atomic.Uint32 // the number of the latest command
	stopped atomic.Bool

	acknowledged, refused, refusedAtQuota, unknown atomic.Int64
	want                                           sync.Map // by command, how often it is applied
}

func (c *crowd) anyNode() *counter { return c.cluster.Node(1 + rand.Uint64N(3)) }

// impatience returns a context that has a deadline, is cancelled, or neither.
func impatience() (context.Context, context.CancelFunc) {
	after := rand.N(time.Millisecond << rand.N(12))
	switch rand.N(3) {
	case 0:
		return context.WithTimeout(context.Background(), after)
	case 1:
		ctx, cancel := context.WithCancel(context.Background())
		time.AfterFunc(after, cancel)
		return ctx, cancel
	}
	return context.Background(), func() {}
}

func (c *crowd) call() {
	number := c.last.Add(1)
	ctx, cancel := impatience()
	defer cancel()
	reply, err := c.anyNode().Propose(ctx, commandOf(number))
	e, _ := errors.AsType[*Error](err)
	switch {
	case err == nil:
		c.acknowledged.Add(1)
	case e != nil && e.Outcome == "not_applied":
		c.refuse(number, e)
		return
	case e != nil && e.Outcome == "unknown" && e.RequestID != "":
		c.unknown.Add(1)
		reply = c.retry(e.RequestID, number)
	default:
		c.t.Errorf("command %d: %v", number, err)
	}
	c.want.Store(number, byte(1))
	if !bytes.Equal(reply, commandOf(number)) && !c.t.Failed() {
		c.t.Errorf("command %d gets the reply %x", number, reply)
	}
}

func (c *crowd) refuse(number uint32, e *Error) {
	c.want.Store(number, byte(0))
	c.refused.Add(1)
	if e.Code == "no_space" {
		c.refusedAtQuota.Add(1)
		if number%2 == 1 {
			c.t.Errorf("command %d frees, and gets %v", number, e)
		}
	}
	time.Sleep(10 * time.Millisecond)
}

// retry proposes a command under an idempotency key until it succeeds.
func (c *crowd) retry(key string, number uint32) (reply []byte) {
	for !c.t.Failed() {
		reply, err := c.anyNode().ProposeOnce(context.Background(), key, commandOf(number))
		if err == nil {
			return reply
		}
		if e, _ := errors.AsType[*Error](err); e == nil || e.Code == "reply_forgotten" ||
			e.Code == "key_reused" {
			c.t.Errorf("the retry of command %d as %s: %v", number, key, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func (c *crowd) await(what string, count *atomic.Int64, more int64) {
	c.t.Helper()
	target := count.Load() + more
	poll.Eventually(c.t, what, func() bool { return count.Load() >= target })
}

// TestCrowdUnderFaults has 1,024 callers with random deadlines and cancellations, through killed
// leaders and a full quota. It is in this package because only here can a Log get the etcd engine.
func TestCrowdUnderFaults(t *testing.T) {
	slow.Nightly(t)
	etcd := replica.EngineKind{
		Name: etcdraft.Name,
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	}
	for _, engine := range []replica.EngineKind{replica.Native, etcd} {
		t.Run(engine.Name, func(t *testing.T) { checkCrowdUnderFaults(t, engine) })
	}
}

func checkCrowdUnderFaults(t *testing.T, engine replica.EngineKind) {
	cluster := localcluster.New(t, 3, localcluster.Driver[*counter]{
		Start: func(m localcluster.Member) (*counter, error) { return startCounter(m, engine) },
		Stop:  func(c *counter) { kill(c.Log) },
		Status: func(c *counter) api.Status {
			s, _ := c.node.server.Gateway().LocalStatus()
			return s
		},
	})
	cluster.StartAll()
	cluster.AwaitVersion(api.ClusterVersion)
	c := &crowd{t: t, cluster: cluster}
	c.last.Store(emptyQuota)
	var callers sync.WaitGroup
	stop := func() {
		c.stopped.Store(true)
		callers.Wait()
	}
	defer stop()
	for range 1024 {
		callers.Go(func() {
			for !c.stopped.Load() {
				c.call()
			}
		})
	}
	killLeader := func() {
		c.await("commands are acknowledged", &c.acknowledged, 2000)
		leader := cluster.Leader()
		cluster.Stop(leader)
		c.await("commands are acknowledged without a node", &c.acknowledged, 500)
		cluster.Start(leader)
	}
	killLeader()
	killLeader()
	c.retry("fill", fillQuota)
	for id := range uint64(3) {
		poll.Eventually(t, "the node is at the quota", cluster.Node(id+1).node.server.Node().AtQuota)
	}
	// On a slow machine a refusal has the code of the last retry, which may have timed out.
	c.await("commands are refused at the quota", &c.refused, 300)
	c.await("commands that free are acknowledged", &c.acknowledged, 100)
	c.retry("empty", emptyQuota)
	killLeader()
	stop()

	for id := range uint64(3) {
		node := cluster.Node(id + 1)
		poll.Succeeds(t, "the node is up to date", func() error { return node.Sync(t.Context()) })
		node.mu.Lock()
		applied := append(bytes.Clone(node.applied), make([]byte, c.last.Load())...)
		node.mu.Unlock()
		for number, want := range c.want.Range {
			if got := applied[number.(uint32)]; got != want {
				t.Errorf("node %d has applied command %d %d times, want %d", id+1, number, got, want)
			}
		}
	}
	t.Logf("acknowledged %d, refused %d (no_space %d), unknown and retried %d",
		c.acknowledged.Load(), c.refused.Load(), c.refusedAtQuota.Load(), c.unknown.Load())
	if c.unknown.Load() == 0 {
		t.Error("no outcome was unknown")
	}
}

// kill stops a node without a handover, and without waiting for the calls in flight.
func kill(l *Log) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	l.node.cancel()
	l.node.closing.Store(true)
	l.node.server.Close(ended)
}
