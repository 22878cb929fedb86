package gateway

import (
	"net/netip"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/node/sockets"
)

// A newcomer is an anonymous connection that has been inactive for less than newcomerAge, while the
// node has at most maxNewcomers anonymous connections. Anonymous connections are normally closed
// first, but newcomers are closed last, because even a legitimate client is anonymous until its
// first request presents a token. Otherwise new clients would evict each other at a node that is
// full of idle, authenticated connections.
const (
	maxNewcomers = 8
	newcomerAge  = time.Second
)

// source counts the anonymous connections from one client machine.
type source struct {
	address     netip.Addr
	connections int
}

// RequireTokens makes every connection anonymous until it presents a token. At the connection
// limit, an anonymous connection may be closed even while it is busy. The client machine with the
// most anonymous connections loses one first, so that a flood from one machine does not interrupt
// the TLS handshakes of another. Call RequireTokens before Listen.
func (b *Connections) RequireTokens() { b.anonymous = map[netip.Addr]*source{} }

// SetAuthenticated records that the connection has presented a known token.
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

// addAnonymous counts a new connection as anonymous, under its client's address. It does nothing
// unless RequireTokens was called. The caller holds mu.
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

// nextVictim returns the connection to close to make space for a new one, or nil if none may be
// closed. Unauthenticated connections are closed first, then authenticated ones, and last the few
// anonymous connections that have only just connected (see maxNewcomers). Within each of these
// classes, it prefers the client machine with the most anonymous connections, and then the
// connection that has been inactive longest. The caller holds mu.
func (b *Connections) nextVictim(now int64) (victim *Conn) {
	var highest [3]int64
	for c := range b.open {
		inactive := now - c.activeAt.Load()
		if c.source == nil && !c.idle.Load() &&
			!(c.uploading.Load() && inactive > int64(stalledUpload)) {
			continue
		}
		// The connection with the highest rank is closed. The elements, in order of importance, are: 1 if
		// the connection is unauthenticated, 0 if it is authenticated, or -1 if it is a newcomer; the
		// number of anonymous connections from its machine; and how long it has been inactive.
		rank := [3]int64{2: inactive}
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
