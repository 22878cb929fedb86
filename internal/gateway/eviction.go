package gateway

import (
	"net/netip"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/node/sockets"
)

// Every connection is anonymous until its first request. So a few recent ones are closed last, or
// new clients would close each other at a node that is full of idle connections with tokens.
const (
	maxNewcomers = 8
	newcomerAge  = time.Second
)

// source counts the connections from one machine that have shown no token.
type source struct {
	address     netip.Addr
	connections int
}

// RequireTokens lets the limit close a connection that has shown no token even while it is busy.
// It also takes them from the machine that has the most, so that a flood from one machine does not
// interrupt the TLS handshakes of another. Call it before Listen.
func (b *Connections) RequireTokens() { b.anonymous = map[netip.Addr]*source{} }

// SetAuthenticated records that the connection has shown a known token.
func (c *Conn) SetAuthenticated() {
	if c.authenticated.Load() {
		return
	}
	c.budget.mu.Lock()
	c.authenticated.Store(true)
	c.budget.removeAnonymous(c)
	c.budget.mu.Unlock()
	c.chargeTo(c.budget.memory.shared)
}

// addAnonymous counts a new connection for its source. The caller holds mu.
func (b *Connections) addAnonymous(c *Conn) {
	if b.anonymous == nil {
		return
	}
	address := sockets.Source(c)
	if c.source = b.anonymous[address]; c.source == nil {
		c.source = &source{address: address}
		b.anonymous[address] = c.source
	}
	c.source.connections++
	b.anonymousCount++
	c.activeAt.Store(b.now())
}

// removeAnonymous undoes addAnonymous, at most once. The caller holds mu.
func (b *Connections) removeAnonymous(c *Conn) {
	if c.source == nil {
		return
	}
	if c.source.connections--; c.source.connections == 0 {
		delete(b.anonymous, c.source.address)
	}
	b.anonymousCount--
	c.source = nil
}

// nextVictim returns the connection to close for a new one, or nil if none may be closed. The
// caller holds mu.
func (b *Connections) nextVictim(now int64) (victim *Conn) {
	var highest [3]int64
	for c := range b.open {
		inactive := now - c.activeAt.Load()
		if c.source == nil && !c.idle.Load() &&
			!(c.uploading.Load() && inactive > int64(stalledUpload)) {
			continue
		}
		rank := [3]int64{2: inactive} // its class, the connections of its source, its age
		switch {
		case c.authenticated.Load():
		case c.source == nil:
			rank[0] = 1
		case b.anonymousCount <= maxNewcomers && inactive < int64(newcomerAge):
			rank[0], rank[1] = -1, int64(c.source.connections)
		default:
			rank[0], rank[1] = 1, int64(c.source.connections)
		}
		if victim == nil || slices.Compare(rank[:], highest[:]) > 0 {
			victim, highest = c, rank
		}
	}
	return victim
}
