package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

const (
	clientsOfSet = 3   // clients that use the same things at a time
	opsOfSet     = 200 // then they go on to new ones
	doubtsOfSet  = 3   // or after so many outcomes that stay unknown

	// A write with a key is repeated until its outcome is known, but not for as long as the cluster
	// remembers its first answer.
	settlePatience = 30 * time.Second

	lastPatience = 30 * time.Second // until everything is read, after the last fault

	attemptMin, attemptMax = 800 * time.Millisecond, 2500 * time.Millisecond
	retryMin, retryMax     = 20 * time.Millisecond, 200 * time.Millisecond
)

// sharedThings are what some clients share, one set after the other. A check can decide only short
// histories of few clients, so the clients go on to a new set now and then.
type sharedThings struct {
	group int

	mu     sync.Mutex
	sets   int // so far
	ops    int // on the last one
	doubts int
}

// next returns the set for the next operation.
func (s *sharedThings) next() set {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ops >= opsOfSet || s.doubts >= doubtsOfSet || s.sets == 0 {
		s.sets++
		s.ops, s.doubts = 0, 0
	}
	s.ops++
	return set{s.group, s.sets}
}

// doubt notes an outcome that stays unknown.
func (s *sharedThings) doubt(in set) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if in.number == s.sets {
		s.doubts++
	}
}

// all returns all sets so far.
func (s *sharedThings) all() (sets []set) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for number := 1; number <= s.sets; number++ {
		sets = append(sets, set{s.group, number})
	}
	return sets
}

// load has clients that write and read at a certain rate, whatever happens to the nodes.
type load struct {
	caller *Caller
	out    *history.Writer
	nodes  int
	pause  time.Duration // of a client between two operations, on average
	shared []*sharedThings
	stop   atomic.Bool // begin nothing new
	wait   sync.WaitGroup

	ops, acked, refused, unknown atomic.Int64 // requests, and how many had each outcome

	mu      sync.Mutex
	strange []string // the first few answers that no client should get
}

func newLoad(o *Options, c *Caller, out *history.Writer) *load {
	l := &load{
		caller: c, out: out, nodes: o.Nodes,
		pause: time.Duration(float64(o.Clients) / o.Rate * float64(time.Second)),
	}
	for i := range max(1, o.Clients/clientsOfSet) {
		l.shared = append(l.shared, &sharedThings{group: i + 1})
	}
	return l
}

// start starts the clients. They end at once when ctx ends; after stop is set, each still finishes
// its operation.
func (l *load) start(ctx context.Context, clients int, seed uint64) {
	for i := range clients {
		c := &loadClient{
			load: l, id: i, things: l.shared[i%len(l.shared)], node: 1 + i%l.nodes,
			random: rand.New(rand.NewPCG(seed, uint64(i)+1)), seen: map[string]history.Revision{},
			leases: map[string]uint64{}, values: map[string]string{},
		}
		if l.caller.resp != nil {
			c.onlyRESP = i/len(l.shared)%clientsOfSet == 1 // one of those that share a set
			c.resp = &respCaller{addresses: l.caller.resp, now: l.caller.now}
		}
		l.wait.Go(func() { c.run(ctx) })
	}
}

// attempt sends one request and writes it to the history with its outcome.
func (l *load) attempt(
	ctx context.Context, op history.Op, node int, patience time.Duration,
) history.Op {
	if op.RESP {
		c := respCaller{addresses: l.caller.resp, now: l.caller.now}
		defer c.close()
		return l.record(c.do(ctx, []history.Op{op}, node, patience)[0])
	}
	return l.record(l.caller.Do(ctx, op, node, patience))
}

// record writes a request to the history, and returns it.
func (l *load) record(op history.Op) history.Op {
	l.out.Op(op)
	l.ops.Add(1)
	switch op.Outcome {
	case history.Applied:
		l.acked.Add(1)
	case history.NotApplied:
		l.refused.Add(1)
	default:
		l.unknown.Add(1)
	}
	answered := op.Outcome == history.Applied && history.IsAnswer(op.Code)
	if op.Code != "" && !answered && !expected[op.Code] {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.strange) < 5 {
			l.strange = append(l.strange, fmt.Sprintf("client %d (%s %s, idempotency key %q) received the "+
				"unexpected error %s (%s) from node %d at %.3fs", op.Client, op.Op, op.Args.Thing(), op.Key,
				op.Code,
				op.Outcome,
				op.Node, float64(op.ReturnNs)/1e9))
		}
	}
	return op
}

// lastReads reads everything completely, after all other requests have ended, and all times to live
// and leases. It returns what is wrong.
func (l *load) lastReads(ctx context.Context, random *rand.Rand) (wrong []string) {
	for _, shared := range l.shared {
		for _, s := range shared.all() {
			reads := s.reads()
			if l.caller.resp != nil {
				reads = append(reads, s.collectionReads()...)
			}
			for _, op := range reads {
				if text := l.lastRead(ctx, random, s, op); text != "" {
					wrong = append(wrong, text)
				}
			}
		}
	}
	return wrong
}

func (l *load) lastRead(ctx context.Context, random *rand.Rand, in set, op history.Op) string {
	for began := time.Now(); ; ctxtime.Sleep(ctx, retryMax) {
		got := l.attempt(ctx, op, 1+random.IntN(l.nodes), 5*time.Second)
		switch {
		case got.Outcome == history.Applied && in.ended(&got):
			return ""
		case ctx.Err() == nil && time.Since(began) < lastPatience:
		case got.Outcome == history.Applied:
			return fmt.Sprintf("%s: a lease, delay or TTL of at most %d ms has still not expired, %v "+
				"after the last fault",
				op.Args.Thing(), longestMs, lastPatience)
		default:
			return op.Args.Thing() + " could not be read in the final check, after all faults had ended"
		}
	}
}

// loadClient is one client. It does one operation at a time.
type loadClient struct {
	load    *load
	id      int
	things  *sharedThings
	random  *rand.Rand
	node    int                         // that answered last
	made    int                         // operations so far
	seen    map[string]history.Revision // of keys, when it was told of them last
	values  map[string]string           // of keys, as it last read or wrote them
	leases  map[string]uint64           // that it has, by stack
	delayed history.Args                // the stack and ID of the last delayed item that it has seen
	resp    *respCaller                 // nil if the nodes have no Redis port

	onlyRESP      bool      // otherwise it uses HTTP for all but collections and scripts
	scriptStored  bool      // an EVAL of txnScript has been acknowledged
	timersStarted time.Time // see mayStartTimers
}

func (c *loadClient) run(ctx context.Context) {
	if c.resp != nil {
		defer c.resp.close()
	}
	for ctx.Err() == nil && !c.load.stop.Load() {
		ctxtime.Sleep(ctx, time.Duration(c.random.ExpFloat64()*float64(c.load.pause)))
		if ctx.Err() != nil || c.load.stop.Load() {
			return
		}
		c.made++
		in := c.things.next()
		var op history.Op
		switch {
		case c.resp != nil && c.random.IntN(8) == 0:
			op = c.drawScript(in)
		case c.onlyRESP:
			op = c.drawRESP(in)
		case c.resp != nil && c.random.IntN(6) == 0:
			op = c.drawForCollection(in)
		default:
			op = c.draw(in)
		}
		switch {
		case c.onlyRESP && op.Op != history.Txn && op.Key == "" && c.random.IntN(3) == 0:
			c.pipeline(ctx, op, in)
		case c.load.caller.goClient != nil && suitsGoClient(&op) && c.random.IntN(2) == 0:
			c.withGoClient(ctx, op, in)
		case op.Key != "":
			c.withKey(ctx, op, in)
		case op.Writes():
			c.withoutKey(ctx, op, in)
		default:
			c.attempt(ctx, op)
		}
	}
}

// attempt sends the request, most of the time to the node that answered last.
func (c *loadClient) attempt(ctx context.Context, op history.Op) history.Op {
	node, patience := c.choose()
	op = c.attemptAt(ctx, op, node, patience)
	c.learn(&op)
	return op
}

// choose draws the node for a request, and its timeout.
func (c *loadClient) choose() (node int, patience time.Duration) {
	if node = c.node; c.random.IntN(4) == 0 {
		node = 1 + c.random.IntN(c.load.nodes)
	}
	return node, attemptMin + time.Duration(c.random.Int64N(int64(attemptMax-attemptMin)))
}

func (c *loadClient) attemptAt(
	ctx context.Context, op history.Op, node int, patience time.Duration,
) history.Op {
	if !op.RESP {
		return c.load.attempt(ctx, op, node, patience)
	}
	return c.load.record(c.resp.do(ctx, []history.Op{op}, node, patience)[0])
}

// learn takes from an answer which node to use next, and the revisions and leases.
func (c *loadClient) learn(op *history.Op) {
	if op.Outcome == history.Applied {
		c.node = op.Node
		c.remember(op)
	} else {
		c.node = 1 + c.random.IntN(c.load.nodes)
	}
}

// pipeline sends a command of the Redis protocol and a few more in one write, and retries none.
func (c *loadClient) pipeline(ctx context.Context, first history.Op, in set) {
	ops := []history.Op{first}
	for i := range 1 + c.random.IntN(3) {
		step := c.stepRESP(in, 1+i)
		ops = append(ops, history.Op{Client: c.id, Op: step.Do, Args: step.Args, RESP: true})
	}
	node, patience := c.choose()
	for _, op := range c.resp.do(ctx, ops, node, patience) {
		if c.load.record(op); op.Outcome == history.Unknown && op.Writes() {
			c.things.doubt(in)
		}
		c.learn(&op)
	}
}

// withGoClient leaves the retries of an operation to package client.
func (c *loadClient) withGoClient(ctx context.Context, op history.Op, in set) {
	op = c.load.record(c.load.caller.doWithGoClient(ctx, op))
	if op.Outcome == history.Unknown {
		c.things.doubt(in)
	}
	c.learn(&op)
}

// withoutKey sends a write without a key. It may be repeated only if it was refused.
func (c *loadClient) withoutKey(ctx context.Context, op history.Op, in set) {
	for range 5 {
		switch c.attempt(ctx, op).Outcome {
		case history.Applied:
			return
		case history.Unknown:
			c.things.doubt(in)
			return
		}
		c.pauseBeforeRetry(ctx)
	}
}

// withKey sends a write with a key, and repeats it until it was applied. Now and then it repeats it
// once more, to another node: the answer must be the same.
func (c *loadClient) withKey(ctx context.Context, op history.Op, in set) {
	until := time.Now().Add(settlePatience)
	doubt := false
	for {
		switch c.attempt(ctx, op).Outcome {
		case history.Applied:
			for c.random.IntN(8) == 0 {
				c.attemptAt(ctx, op, 1+c.random.IntN(c.load.nodes), attemptMax)
			}
			return
		case history.Unknown:
			doubt = true
		}
		if ctx.Err() != nil || time.Now().After(until) {
			if doubt {
				c.things.doubt(in)
			}
			return
		}
		c.pauseBeforeRetry(ctx)
	}
}

func (c *loadClient) pauseBeforeRetry(ctx context.Context) {
	ctxtime.Sleep(ctx, retryMin+time.Duration(c.random.Int64N(int64(retryMax-retryMin))))
}
