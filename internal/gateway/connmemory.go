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

// The byte budget ignores whatever is below 32 KiB, which thousands of connections could each hold
// several times. So the number of connections follows the node's memory, and each is charged for
// its buffers, headers, and small bodies and replies. The charges draw on a budget of their own, so
// that they never wait behind large requests. When that is used up, connections stop reading, and
// those whose clients have stalled are closed.

const (
	// connectionBytes is about the most that a connection takes without being charged: its goroutines
	// and freeConnBytes. TLS adds tlsBytes.
	connectionBytes, tlsBytes = 32 << 10, 16 << 10
	// freeConnBytes is enough for an ordinary request, which therefore never waits.
	freeConnBytes = 20 << 10
	// inputCopies is how much memory a byte of input takes, with its buffer and what is made of it.
	inputCopies = 4
	// turnBytes is what a connection waits for beyond its need. If each waited only for its next read,
	// partial requests would fill the budget and block each other.
	turnBytes = 128 << 10
	// maxHandshakeBytes bounds a client's part of a TLS handshake, whose buffer is never freed.
	maxHandshakeBytes = 16 << 10

	// assumedMemory stands in for a node's memory if that is not known.
	assumedMemory = 4 << 30

	reserveTimeout = 30 * time.Second // of a wait for memory, after which the connection ends
	// stalledTimeout is how long a client may keep a charged connection waiting if memory is short.
	stalledTimeout = time.Second
	// anonymousTimeout is how long a connection that has shown no token may go without a request.
	// It begins again after a pause of the process.
	anonymousTimeout = 7 * time.Second
	// shedEvery is the minimum time between two searches for connections to close at once.
	shedEvery = 50 * time.Millisecond
)

var (
	errNoMemory       = errors.New("the node has no memory for this connection's input")
	errLargeHandshake = errors.New("tls: the client's handshake is larger than 16 KiB")
)

// connectionMemory is the memory of all client connections.
type connectionMemory struct {
	maxConnections int
	// Connections that have shown no token have their own budget, so they delay no other.
	shared, anonymous *budget.Budget
	shedAt            atomic.Int64 // see Connections.now
}

// FitMemory limits the connections to what a node with so many bytes of memory can hold; 0 means
// that its memory is not known. Call it before Listen.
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

// charge is the memory that a connection holds. Its claim is for the part above freeConnBytes.
type charge struct {
	input   atomic.Int64 // for its buffers, and the head of a request
	payload atomic.Int64 // for the small body and reply of its call
	claimed atomic.Int64
	pool    atomic.Pointer[budget.Budget] // of the claim
	// awaitedAt is since when a connection with a claim waits for its client, or 0.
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

// HoldInput sets the memory that the protocol holds for this connection, without waiting. Read adds
// to it, so the protocol must call HoldInput after each request.
func (c *Conn) HoldInput(bytes int) {
	c.charge.input.Store(int64(bytes))
	c.updateClaim(0)
}

// ReserveInput adds to the memory that HoldInput has set. It waits until that is free, and reports
// whether it was. If not, the protocol must close the connection.
func (c *Conn) ReserveInput(bytes int) bool {
	c.charge.input.Add(int64(bytes))
	return c.updateClaim(reserveTimeout)
}

// Handshake runs a TLS handshake over an idle connection, and fails if the client's part is large.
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

// HoldsScarceMemory reports whether the connection is charged, and half of its budget is in use.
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

// reservePayload is like holdPayload, but waits for half of the time until a deadline.
func (c *Conn) reservePayload(bytes int64, deadline time.Time) bool {
	c.charge.payload.Store(bytes)
	return c.updateClaim(max(1, time.Until(deadline)/2))
}

// updateClaim makes the claim cover what the connection holds, and reports whether it does. With a
// timeout of 0 the memory is in use already, and the claim may overdraw the budget.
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

// awaitClient records that the connection begins a read or write that only its client can end.
func (c *Conn) awaitClient() {
	if c.IsCharged() {
		c.charge.awaitedAt.Store(c.budget.now())
	}
}

// closeStalled closes the connections that have outlived anonymousTimeout, and those that have
// outlived stalledTimeout if their budget is used up. The caller holds mu.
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

// shedIfOverdrawn bounds the memory that was taken without waiting, such as unread replies.
func (b *Connections) shedIfOverdrawn(pool *budget.Budget) {
	now, last := b.now(), b.memory.shedAt.Load()
	if used, _ := pool.Usage(); used > pool.Size()/2*3 && now-last > int64(shedEvery) &&
		b.memory.shedAt.CompareAndSwap(last, now) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.shed(pool, shedEvery)
	}
}

// shed closes the connections that draw on a budget, and have waited for their clients for longer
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
