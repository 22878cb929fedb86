package transport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// Incoming stores a snapshot that a peer sends. What was written stays after Close, for the next
// try of the same snapshot. It is used by one goroutine.
type Incoming interface {
	Have() (bytes int64, sum uint32, err error) // from an earlier try, and its CRC32C
	Restart() error                             // remove what there is: it is of another file
	Write(piece []byte) error
	Commit(sum uint32) error // check it and make it durable; sum is the CRC32C of the whole file
	Close() error
}

// refusedLinger is how long a refused sender has to read the reason.
const refusedLinger = 2 * time.Second

// receiving lets one snapshot in at a time. A newer offer ends the older one, whose sender has lost
// the connection or the leadership.
type receiving struct {
	mu   sync.Mutex
	link *link
	done chan struct{} // closed when link's receiver has ended
}

// turn ends the receiver before this one and waits for that. Call the function that it returns when
// this one has ended.
func (r *receiving) turn(l *link) (end func()) {
	done := make(chan struct{})
	r.mu.Lock()
	before, ended := r.link, r.done
	r.link, r.done = l, done
	r.mu.Unlock()
	if before != nil {
		before.close()
		<-ended
	}
	return func() {
		r.mu.Lock()
		if r.link == l {
			r.link, r.done = nil, nil
		}
		r.mu.Unlock()
		close(done)
	}
}

// receiveShip is one accepted connection that carries a snapshot.
func (p *peer) receiveShip(l *link, r *bufio.Reader) {
	defer l.close()
	if p.t.config.Accept == nil || !p.track(l) {
		return
	}
	defer p.untrack(l)
	b := newBulk(l.conn, r, p.t.config.ShipTimeout)
	m, err := b.hear()
	if err != nil {
		p.t.countBad(err)
		return
	}
	offer, ok := m.(wire.ShipOffer)
	if !ok || offer.Bytes == 0 || offer.Bytes > math.MaxInt64 ||
		offer.Meta.LastIncludedIndex == 0 {
		p.t.counters.badFrames.Add(1)
		return
	}
	end := p.t.inbound.turn(l)
	err = p.take(b, offer)
	end()
	var broken *brokenError
	if errors.As(err, &broken) {
		p.t.log.Info("a snapshot transfer was interrupted", "peer", p.id, "cause", broken.error)
		return
	}
	verdict := wire.ShipVerdict{}
	if err != nil {
		verdict = refusal(err)
	}
	if b.say(verdict) != nil || verdict.Code == wire.ShipOK {
		return
	}
	// To close the connection with unread data would reset it, and the sender might not get the
	// verdict.
	if half, ok := socketOf(l.conn).(interface{ CloseWrite() error }); ok {
		half.CloseWrite()
	}
	l.conn.SetReadDeadline(time.Now().Add(refusedLinger))
	io.Copy(io.Discard, r)
}

func refusal(err error) wire.ShipVerdict {
	var known *ShipError
	if errors.As(err, &known) {
		return wire.ShipVerdict{Code: known.Code, Detail: known.Detail}
	}
	return wire.ShipVerdict{Code: wire.ShipDiskError, Detail: err.Error()}
}

// brokenError says that the connection has ended, so that no verdict can be sent.
type brokenError struct{ error }

func (e *brokenError) Unwrap() error { return e.error }

// take is the receiver's side of a shipment.
func (p *peer) take(b *bulk, offer wire.ShipOffer) error {
	in, err := p.t.config.Accept(p.id, offer.Meta, int64(offer.Bytes))
	if err != nil || in == nil {
		return err
	}
	err = p.takeInto(in, b, offer)
	return errors.Join(err, in.Close())
}

func (p *peer) takeInto(in Incoming, b *bulk, offer wire.ShipOffer) error {
	have, sum := int64(0), uint32(0)
	err := b.busy(func() (err error) {
		have, sum, err = in.Have()
		return err
	})
	if err != nil {
		return err
	}
	// Fig13/4: reply, and wait for more pieces until the last.
	// DIFFERS(10): one reply, of what is there from earlier tries, is for all pieces.
	if err := b.say(wire.ShipHave{Bytes: uint64(have), Sum: sum}); err != nil {
		return &brokenError{err}
	}
	return b.receiving(func() error { return p.takeChunks(in, b, have) })
}

// takeChunks stores the chunks that follow the bytes of earlier tries, and commits the file.
func (p *peer) takeChunks(in Incoming, b *bulk, have int64) error {
	for first := true; ; first = false {
		m, err := b.hear()
		if err != nil {
			p.t.countBad(err)
			if errors.Is(err, wire.ErrChecksum) {
				return &ShipError{wire.ShipDamaged, "a snapshot chunk was corrupted in transit"}
			}
			return &brokenError{err}
		}
		switch m := m.(type) {
		case wire.ShipEnd:
			return b.busy(func() error { return in.Commit(m.Sum) })
		case wire.ShipChunk:
			if m.Offset == 0 && first && have > 0 {
				if err := in.Restart(); err != nil {
					return err
				}
				have = 0
			}
			if m.Offset != uint64(have) {
				p.t.counters.badFrames.Add(1)
				return &ShipError{wire.ShipDamaged, fmt.Sprintf(
					"received a snapshot chunk for offset %d, expected offset %d", m.Offset, have)}
			}
			if err := in.Write(m.Data); err != nil {
				return err
			}
			have += int64(len(m.Data))
		default:
			return &brokenError{unexpected(m)}
		}
	}
}

// track notes a connection that carries a snapshot, so that it is closed with the others of this
// peer.
func (p *peer) track(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.t.ctx.Err() != nil || p.staleLocked(l.hello) {
		return false
	}
	if p.bulks == nil {
		p.bulks = make(map[*link]struct{})
	}
	p.bulks[l] = struct{}{}
	return true
}

func (p *peer) untrack(l *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.bulks, l)
}

// closeBulks closes the connections that carry snapshots, except for those of the process with this
// hello. Called with mu held.
func (p *peer) closeBulks(but *wire.Hello) {
	for l := range p.bulks {
		if but == nil || l.hello.Boot != but.Boot || l.hello.Incarnation != but.Incarnation {
			l.close()
		}
	}
}
