package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/raft"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Shipment is a snapshot to be sent, as the file it is (§7).
type Shipment struct {
	Meta    raft.SnapshotMeta
	Bytes   int64
	Content io.ReaderAt // an error of it ends the shipment and comes out of Ship
}

// ShipError says why a peer did not take a snapshot. If an Incoming or Config.Accept returns one,
// it is sent to the peer unchanged.
type ShipError struct {
	Code   wire.ShipCode
	Detail string
}

func (e *ShipError) Error() string {
	return fmt.Sprintf("the peer rejected the snapshot (%s): %s", e.Code, e.Detail)
}

// Ship sends a snapshot over a connection of its own. It returns nil when the peer has it complete
// and durable. What the peer has from an earlier try is not sent again. It gives up if nothing
// moves for Config.ShipTimeout. It needs memory for one chunk. Errors: *ShipError if the peer
// refuses, and those of the connection, ctx and Content.
func (t *Transport) Ship(ctx context.Context, to raft.NodeID, s Shipment) error {
	assert(s.Bytes > 0 && s.Meta.LastIncludedIndex > 0, "a snapshot of nothing")
	t.mu.Lock()
	p := t.peers[to]
	t.mu.Unlock()
	if p == nil {
		return fmt.Errorf("send a snapshot: node %d is not a peer", to)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	if err := p.ship(ctx, s); err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return fmt.Errorf("send a snapshot to node %d: %w", to, err)
	}
	return nil
}

func (p *peer) ship(ctx context.Context, s Shipment) error {
	p.mu.Lock()
	address, dialled := p.address, p.cancel != nil
	if p.out != nil {
		address = p.out.address
	}
	p.mu.Unlock()
	if !dialled {
		return errors.New("the peer's address is unknown")
	}
	conn, err := p.t.dial(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	shaken, err := p.t.shake(conn, p.id, purpose{features: wire.FeatureShip})
	if err != nil {
		return err
	}
	l := newLink(conn, shaken.hello)
	if !p.track(l) {
		return errors.New("the peer has restarted")
	}
	defer p.untrack(l)
	// The system's timeout would end a transfer whose receiver opens its window seldom.
	sockets.LimitUnacked(socketOf(conn), 0)
	b := newBulk(conn, bufio.NewReaderSize(conn, handshakeBuffer), p.t.config.ShipTimeout)
	return b.send(s)
}

// send is the sender's side of a shipment.
func (b *bulk) send(s Shipment) error {
	if err := b.say(wire.ShipOffer{Meta: s.Meta, Bytes: uint64(s.Bytes)}); err != nil {
		return err
	}
	m, err := b.hear()
	if err != nil {
		return err
	}
	if v, ok := m.(wire.ShipVerdict); ok {
		return verdictError(v)
	}
	have, ok := m.(wire.ShipHave)
	if !ok {
		return unexpected(m)
	}
	from, sum := int64(0), uint32(0)
	err = b.busy(func() (err error) {
		from, sum, err = s.agree(have)
		return err
	})
	if err != nil {
		return err
	}
	// The verdict may come at any time: a receiver can refuse before the end.
	verdict := make(chan error, 1)
	var listening sync.WaitGroup
	listening.Go(func() {
		verdict <- b.verdict()
		b.conn.Close()
	})
	defer listening.Wait()
	defer b.conn.Close()
	broke := b.sendFrom(s, from, sum)
	if broke == nil {
		return <-verdict
	}
	// What the peer said before the connection broke may be on its way.
	defer time.AfterFunc(verdictLinger, func() { b.conn.Close() }).Stop()
	said := <-verdict
	var refused *ShipError
	closedHere := errors.Is(broke, net.ErrClosed) || errors.Is(broke, io.ErrClosedPipe)
	if errors.As(said, &refused) || said != nil && closedHere {
		return said
	}
	return broke
}

const verdictLinger = time.Second

// agree returns the offset from which the receiver needs this file, and the checksum of the part
// before.
func (s Shipment) agree(have wire.ShipHave) (int64, uint32, error) {
	if have.Bytes > uint64(s.Bytes) {
		return 0, 0, nil
	}
	sum := uint32(0)
	err := s.read(0, int64(have.Bytes), make([]byte, wire.ShipChunkBytes),
		func(_ int64, piece []byte) error {
			sum = crc32.Update(sum, castagnoli, piece)
			return nil
		})
	if err != nil || sum != have.Sum {
		return 0, 0, err
	}
	return int64(have.Bytes), sum, nil
}

// read takes the file from one offset to another through buf.
func (s Shipment) read(from, to int64, buf []byte, take func(int64, []byte) error) error {
	for from < to {
		piece := buf[:min(int64(len(buf)), to-from)]
		if n, err := s.Content.ReadAt(piece, from); n < len(piece) {
			if err == nil || err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return fmt.Errorf("read the snapshot: %w", err)
		}
		if err := take(from, piece); err != nil {
			return err
		}
		from += int64(len(piece))
	}
	return nil
}

func (b *bulk) sendFrom(s Shipment, from int64, sum uint32) error {
	err := s.read(from, s.Bytes, make([]byte, wire.ShipChunkBytes),
		func(offset int64, piece []byte) error {
			sum = crc32.Update(sum, castagnoli, piece)
			return b.say(wire.ShipChunk{Offset: uint64(offset), Data: piece})
		})
	if err != nil {
		return err
	}
	return b.say(wire.ShipEnd{Sum: sum})
}

// verdict waits for the end of a shipment.
func (b *bulk) verdict() error {
	m, err := b.hear()
	if err != nil {
		return err
	}
	if v, ok := m.(wire.ShipVerdict); ok {
		return verdictError(v)
	}
	return unexpected(m)
}

func verdictError(v wire.ShipVerdict) error {
	if v.Code == wire.ShipOK {
		return nil
	}
	return &ShipError{Code: v.Code, Detail: v.Detail}
}

func unexpected(m wire.ShipMessage) error {
	return fmt.Errorf("%w: unexpected message %T", wire.ErrMalformed, m)
}

// bulk is a connection that carries one snapshot. It fails if nothing has moved in either direction
// for the timeout. The whole may take any time.
type bulk struct {
	conn    net.Conn
	in      *bufio.Reader
	timeout time.Duration
	moved   atomic.Int64 // when data last moved in either direction; ns since began
	arrived atomic.Bool  // data was read since the last report of progress
	began   time.Time
	body    []byte // of the last frame heard

	mu    sync.Mutex // held over a frame's write
	out   []byte
	write writeFunc
}

func newBulk(conn net.Conn, r *bufio.Reader, timeout time.Duration) *bulk {
	b := &bulk{conn: conn, timeout: timeout, began: time.Now()}
	b.in = bufio.NewReaderSize(patient{b, r}, 2*handshakeBuffer)
	b.write = writerOf(conn, b.writeAll)
	return b
}

func (b *bulk) moves() { b.moved.Store(int64(time.Since(b.began))) }

func (b *bulk) idle() time.Duration { return time.Since(b.began) - time.Duration(b.moved.Load()) }

// patient waits for data as long as anything moves on the connection. While this side still sends
// the file, the verdict may take long.
type patient struct {
	b *bulk
	r *bufio.Reader
}

func (p patient) Read(buf []byte) (int, error) {
	p.b.moves() // a wait begins
	for {
		p.b.conn.SetReadDeadline(time.Now().Add(p.b.timeout - p.b.idle()))
		n, err := p.r.Read(buf)
		var timeout net.Error
		if n == 0 && errors.As(err, &timeout) && timeout.Timeout() && p.b.idle() < p.b.timeout {
			continue
		}
		p.b.moves()
		p.b.arrived.Store(n > 0)
		return n, err
	}
}

// say writes a message. It waits as long as anything moves on the connection.
func (b *bulk) say(m wire.ShipMessage) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.out = wire.AppendShipFrame(b.out[:0], m)
	b.moves() // a wait begins
	_, err := b.write(b.out)
	return err
}

// writeAll writes data to the socket, for as long as anything moves on the connection.
func (b *bulk) writeAll(data []byte) (written int, err error) {
	socket := socketOf(b.conn)
	for {
		socket.SetWriteDeadline(time.Now().Add(b.timeout / checksPerTimeout))
		n, err := socket.Write(data[written:])
		if written += n; n > 0 {
			b.moves()
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || b.idle() >= b.timeout {
			return written, err
		}
	}
}

// hear returns the next message that is no ShipAlive. Its content is valid until the next call.
func (b *bulk) hear() (wire.ShipMessage, error) {
	for {
		body, err := wire.ReadFrame(b.in, wire.MaxShipBytes, b.body)
		if err != nil {
			return nil, err
		}
		b.body = body[:0]
		m, err := wire.DecodeShip(body)
		if err != nil {
			return nil, err
		}
		if _, alive := m.(wire.ShipAlive); !alive {
			return m, nil
		}
	}
}

// busy runs f, which may take long, and meanwhile tells the other side that this one is alive.
func (b *bulk) busy(f func() error) error {
	return b.report(func() bool { return true }, f)
}

// receiving runs f, and meanwhile tells the sender that data still arrives. The sender cannot see
// that: buffers on the way may hold minutes of data.
func (b *bulk) receiving(f func() error) error {
	return b.report(func() bool { return b.arrived.Swap(false) }, f)
}

// report runs f, and meanwhile sends ShipAlive a few times in each timeout, if alive returns true.
func (b *bulk) report(alive func() bool, f func() error) error {
	done := make(chan struct{})
	var telling sync.WaitGroup
	telling.Go(func() {
		again := time.NewTicker(max(b.timeout/4, time.Millisecond))
		defer again.Stop()
		for {
			select {
			case <-done:
				return
			case <-again.C:
				if alive() && b.say(wire.ShipAlive{}) != nil {
					return // the next message after f fails in the same way
				}
			}
		}
	})
	err := f()
	close(done)
	telling.Wait()
	return err
}
