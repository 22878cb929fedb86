package gateway

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/gateway/budget"
)

// The byte budget does not count bodies and replies below 32 KiB, but thousands of connections
// could each hold several buffers of that size. So the limit on connections depends on the node's
// memory, and each connection is charged for its buffers, headers, and small bodies and replies.
// These charges count against a separate budget, so that they never wait behind large requests.
// When that budget is exhausted, connections stop reading, and the connections of stalled clients
// are closed.

const (
	// connectionBytes estimates how much memory a connection can use outside any budget: the memory of
	// its goroutines, plus freeConnBytes. A TLS connection uses tlsBytes more.
	connectionBytes, tlsBytes = 32 << 10, 16 << 10
	// freeConnBytes is how much memory a connection may hold without reserving it from a budget. It is
	// enough for an ordinary request, which therefore never waits for memory.
	freeConnBytes = 20 << 10
	// inputCopies is how many bytes are charged for each byte of input. It covers the input buffer and
	// the data that is parsed from it.
	inputCopies = 4
	// turnBytes is the extra memory that a connection claims, beyond its current need, when it has to
	// wait. If each connection waited only for enough memory for its next read, partial requests would
	// fill the budget and block each other.
	turnBytes = 128 << 10
	// maxHandshakeBytes limits how much a client may send in a TLS handshake, because the buffer that
	// receives the handshake is never freed.
	maxHandshakeBytes = 16 << 10

	// assumedMemory stands in for a node's memory if that is not known.
	assumedMemory = 4 << 30

	// reserveTimeout is how long a connection may wait for memory before it is closed.
	reserveTimeout = 30 * time.Second
	// stalledTimeout is how long a client may stall a read or write before its connection is closed.
	// It applies only to a connection that has reserved memory from a budget, and only while that
	// budget is exhausted.
	stalledTimeout = time.Second
	// anonymousTimeout is how long a connection that has not presented a token may stay open without a
	// request. The timeout restarts after a pause of the process.
	anonymousTimeout = 7 * time.Second
	// shedEvery is the minimum interval at which shedIfOverdrawn searches for connections to close. It
	// is also how long a client must have stalled for that search to close its connection.
	shedEvery = 50 * time.Millisecond
)

var (
	errNoMemory       = errors.New("the node has no memory for this connection's input")
	errLargeHandshake = errors.New("tls: the client's handshake is larger than 16 KiB")
)

// connectionMemory holds the limits on the memory of all client connections.
type connectionMemory struct {
	maxConnections int
	// Connections that have not presented a token have their own budget, anonymous, so that they
	// cannot delay the other connections.
	shared, anonymous *budget.Budget
	shedAt            atomic.Int64 // when shedIfOverdrawn last searched; see Connections.now
}

// FitMemory sets the maximum number of connections, and their memory budgets, from bytes, the size
// of the node's memory. A size of 0 means that it is not known. Call FitMemory before Listen.
func (b *Connections) FitMemory(bytes int64, hasTLS bool) {
	m, each := &b.memory, int64(connectionBytes)
	if hasTLS {
		each += tlsBytes
	}
	if m.maxConnections = int(min(shares.Connections.Of(bytes)/each, math.MaxInt32)); bytes == 0 {
		m.maxConnections, bytes = math.MaxInt32, assumedMemory
	}
	m.shared = budget.New(shares.ConnectionBuffers.Of(bytes))
	m.anonymous = budget.New(shares.AnonymousBuffers.Of(bytes))
}

// charge tracks the memory that a connection holds. Only the part above freeConnBytes is reserved
// from a budget, in claim.
type charge struct {
	input atomic.Int64 // bytes for the connection's buffers and a request's header
	// payload is the memory of the current request's body and reply, if they are too small to count
	// against the byte budget.
	payload atomic.Int64
	claimed atomic.Int64
	pool    atomic.Pointer[budget.Budget] // the budget that the claim counts against
	// awaitedAt is when the connection began its current read or write, as a value of Connections.now.
	// It is 0 if no read or write is in progress, or if the connection held no reserved memory when it
	// began.
	awaitedAt atomic.Int64

	open   context.Context // ends when the connection is closed
	cancel context.CancelFunc
	mu     sync.Mutex // guards claim; lock it before Connections.mu
	claim  budget.Claim
}

func (c *Conn) startCharging() {
	h, pool := &c.charge, c.budget.memory.shared
	if c.source != nil {
		pool = c.budget.memory.anonymous
	}
	h.open, h.cancel = context.WithCancel(context.Background())
	h.pool.Store(pool)
	h.claim = pool.Claim()
}

// chargeTo moves the connection's claim to another budget.
func (c *Conn) chargeTo(pool *budget.Budget) {
	h := &c.charge
	h.mu.Lock()
	defer h.mu.Unlock()
	bytes := h.claim.Bytes()
	h.claim.Release()
	h.pool.Store(pool)
	h.claim = pool.Claim()
	h.claim.Set(bytes)
}

func (c *Conn) stopCharging() {
	c.charge.mu.Lock()
	defer c.charge.mu.Unlock()
	c.charge.claim.Release()
}

// HoldInput sets the count of bytes that the protocol holds for this connection's input. It does
// not wait for memory. Read only ever increases the count, so the protocol must call HoldInput
// after each request to reset it.
func (c *Conn) HoldInput(bytes int) {
	c.charge.input.Store(int64(bytes))
	c.updateClaim(0)
}

// ReserveInput adds bytes to the count that HoldInput has set. It waits up to reserveTimeout for
// that memory, and reports whether it was reserved. If not, the protocol must close the connection.
func (c *Conn) ReserveInput(bytes int) bool {
	c.charge.input.Add(int64(bytes))
	return c.updateClaim(reserveTimeout)
}

// Handshake runs a TLS handshake over an idle connection. It fails if the client has sent more than
// maxHandshakeBytes.
func (c *Conn) Handshake(secure interface{ Handshake() error }) error {
	if err := secure.Handshake(); err != nil {
		return err
	}
	if c.charge.input.Load() > inputCopies*maxHandshakeBytes {
		return errLargeHandshake
	}
	c.HoldInput(0)
	return nil
}

// IsCharged reports whether the connection holds more memory than an ordinary request needs.
func (c *Conn) IsCharged() bool { return c.charge.claimed.Load() > 0 }

// HoldsScarceMemory reports whether the connection is charged for memory (see IsCharged) while more
// than half of the budget that it shares with other connections is in use.
func (c *Conn) HoldsScarceMemory() bool {
	if !c.IsCharged() {
		return false
	}
	pool := c.charge.pool.Load()
	used, _ := pool.Usage()
	return used > pool.Size()/2
}

func (c *Conn) holdPayload(bytes int64) {
	if c.charge.payload.Swap(bytes) != bytes {
		c.updateClaim(0)
	}
}

// reservePayload is like holdPayload, but waits for the memory, for at most half of the time that
// remains until deadline. It reports whether the memory was reserved.
func (c *Conn) reservePayload(bytes int64, deadline time.Time) bool {
	c.charge.payload.Store(bytes)
	return c.updateClaim(max(1, time.Until(deadline)/2))
}

// updateClaim resizes the connection's claim to cover the memory that the connection holds, and
// reports whether it succeeded. It waits for at most timeout. A timeout of 0 means that the memory
// is already in use, so the claim grows at once and may overdraw the budget.
func (c *Conn) updateClaim(timeout time.Duration) bool {
	h := &c.charge
	want := max(0, h.input.Load()+h.payload.Load()-freeConnBytes)
	if want == h.claimed.Load() {
		return true
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.open.Err() != nil:
		return false
	case want == 0:
		h.claim.Release()
	case want < h.claim.Bytes() && timeout == 0:
		h.claim.Set(want)
	case h.claim.Try(want):
	case timeout == 0:
		h.claim.Set(want)
		c.budget.shedIfOverdrawn(h.pool.Load())
	default:
		ctx, cancel := context.WithTimeout(h.open, timeout)
		defer cancel()
		if h.claim.Wait(ctx, want+turnBytes) != nil {
			return false
		}
	}
	h.claimed.Store(h.claim.Bytes())
	return true
}

// awaitClient records when a read or write begins, if the connection holds reserved memory
// (IsCharged). The read or write may block until the client sends or receives data, and shed uses
// the recorded time to find clients that have stalled.
func (c *Conn) awaitClient() {
	if c.IsCharged() {
		c.charge.awaitedAt.Store(c.budget.now())
	}
}

// closeStalled closes the connections that have presented no token, and have been inactive for
// anonymousTimeout. If a memory budget is exhausted, it also closes the connections that hold
// memory from it and whose clients have stalled for longer than stalledTimeout. The caller holds
// mu.
func (b *Connections) closeStalled() {
	for _, pool := range []*budget.Budget{b.memory.shared, b.memory.anonymous} {
		if used, waiting := pool.Usage(); waiting > 0 || used > pool.Size() {
			b.shed(pool, stalledTimeout)
		}
	}
	if b.anonymousCount == 0 {
		return
	}
	before := b.now() - int64(anonymousTimeout)
	for c := range b.open {
		if c.source != nil && max(c.activeAt.Load(), b.resumedAt) < before {
			b.evict(c)
		}
	}
}

// shedIfOverdrawn closes stalled connections if more than 1.5 times the size of pool is in use.
// This limits the memory that is claimed without waiting, such as for replies that clients have not
// read.
func (b *Connections) shedIfOverdrawn(pool *budget.Budget) {
	now, last := b.now(), b.memory.shedAt.Load()
	if used, _ := pool.Usage(); used > pool.Size()/2*3 && now-last > int64(shedEvery) &&
		b.memory.shedAt.CompareAndSwap(last, now) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.shed(pool, shedEvery)
	}
}

// shed closes the connections that are charged to pool and have waited for their clients for longer
// than timeout. The caller holds mu.
func (b *Connections) shed(pool *budget.Budget, timeout time.Duration) {
	now, closed := b.now(), 0
	for c := range b.open {
		at := c.charge.awaitedAt.Load()
		if at != 0 && now-at > int64(timeout) && c.charge.pool.Load() == pool {
			b.evict(c)
			closed++
		}
	}
	if closed > 0 && time.Since(b.warnedAt) > time.Minute {
		b.warnedAt = time.Now()
		b.log.Warn("connections hold too much memory: closing those whose clients have stalled within "+
			"a request or a reply", "closed", closed)
	}
}
