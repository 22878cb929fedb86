package sim

import (
	"errors"
	"hash/crc32"
	"io"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// shipment is a snapshot on its way to a peer (§7, Figure 13): its file, over a connection of its
// own. Which one begins when is decided by package host.
type shipment struct {
	to     raft.NodeID
	term   raft.Term // in which its sender leads
	boot   uint32    // of the sender
	meta   raft.SnapshotMeta
	file   []byte            // nil: it could not be read
	source *storage.Outgoing // open until the shipment ends
	pieces int               // that have arrived
}

// errLost ends a shipment for which no disk is to blame.
var errLost = errors.New("lost on its way")

// shipWithin is how long a sender waits for progress before it takes a shipment for lost.
const shipWithin = 2 * second

// ship has snapshots sent to peers that are too far behind for AppendEntries.
func (h *server) ship(fx *host.Effects) {
	if fx.CatchingUp != nil {
		for _, o := range h.shipper.SetCatchingUp(*fx.CatchingUp) {
			o.Close()
		}
	}
	for _, peer := range h.shipper.Push(fx) {
		h.ends(h.shipments[peer], 0, errLost)
	}
	if len(fx.Ship) > 0 {
		h.beginShipments()
	}
}

func (h *server) beginShipments() {
	for _, peer := range h.shipper.Preempt(h.clock()) {
		h.world.trace.line(h, "the snapshot transfer to n%d gives way", peer)
		h.ends(h.shipments[peer], 0, errLost)
	}
	for x, more := h.shipper.Next(h.clock()); more; x, more = h.shipper.Next(h.clock()) {
		s, c := h.load(x), h.contact(x.To).out
		h.shipments[x.To] = s
		if s.file == nil || c == nil {
			h.ends(s, ms, errLost)
			continue
		}
		h.sendPiece(c, s)
	}
}

// sendPiece sends the next piece of a snapshot: on a link that is not slow, all the rest.
func (h *server) sendPiece(c *conn, s *shipment) {
	w, pieces := h.world, s.pieces
	w.after(shipWithin, h, func() {
		if s.pieces == pieces {
			h.ends(s, 0, errLost)
		}
	})
	if !w.slowTransfer(h, c.to) {
		w.send(h, c.to, func() { c.to.onShipment(c, s, len(s.file)) })
		return
	}
	w.after(slowPieceTime, h, func() {
		if h.shipments[s.to] == s {
			w.send(h, c.to, func() { c.to.onShipment(c, s, len(s.file)/slowPieces+1) })
		}
	})
}

// load reads the snapshot of the last attempt, or else the newest.
func (h *server) load(x raft.SnapshotSend) *shipment {
	s := &shipment{to: x.To, term: x.Term, boot: h.boot}
	o, outdated := h.shipper.Resume(x)
	if outdated != nil {
		outdated.Close()
	}
	var err error
	if o == nil {
		o, err = h.store.OpenOutgoing()
	}
	if err == nil {
		s.file = make([]byte, o.Bytes)
		_, err = o.ReadAt(s.file, 0)
		s.source = o
	}
	switch {
	case h.struck(err):
		h.world.trace.line(h, "cannot read a snapshot to send: %v", err)
		s.file = nil
		return s
	case err != nil && err != io.EOF:
		h.fail("Snapshots", "cannot read its newest snapshot: %v", err)
	case o.Meta.LastIncludedIndex < x.AtLeast:
		h.fail("Snapshots", "must send a snapshot of at least index %d, but its newest is at index %d",
			x.AtLeast, o.Meta.LastIncludedIndex)
	}
	offer := wire.ShipMessage(wire.ShipOffer{Meta: o.Meta})
	s.meta = travels(h.world, offer, wire.EncodeShip, wire.DecodeShip).(wire.ShipOffer).Meta
	return s
}

// ends plans the end of a shipment, unless there is another one before. The loop is told, and
// others begin, after a pause if this one failed.
func (h *server) ends(s *shipment, after int64, err error) {
	h.world.after(after, h, func() {
		if h.shipments[s.to] != s {
			h.beginShipments()
			return
		}
		delete(h.shipments, s.to)
		if s.source != nil && (s.file == nil || disk.IsFull(err) || !h.shipper.Pin(s.to, s.source)) {
			s.source.Close()
		}
		ended := h.shipper.End(h.clock(), s.to, err == nil, disk.IsFull(err))
		h.beginShipments()
		if err != nil {
			// One more µs, because local rounds down.
			h.world.after(h.local(int64(ended.PauseMs)*ms)+1, h, h.beginShipments)
		}
		if ended.Tell {
			h.events.Shipped = append(h.events.Shipped,
				host.Shipped{To: s.to, Meta: s.meta, OK: err == nil})
			h.wake()
		}
	})
}

// onShipment takes a piece of a snapshot that came from a leader, and reports the last one: the
// leader's core then sends InstallSnapshot, and this one's decides about it.
func (h *server) onShipment(c *conn, s *shipment, length int) {
	w := h.world
	if h.replica == nil || c.from.boot != s.boot || !h.hears(c) {
		return
	}
	lost := error(nil)
	breaks := !w.healing && w.net.random.chance(4*w.plan.loss) ||
		length < len(s.file) && w.net.random.chance(slowBreakChance) ||
		w.slowLink(c.from, h) && s.pieces >= trialPieces
	if breaks || c.from.core.Status().Hard.CurrentTerm > s.term { // who leads no more stops sending
		length, lost = w.net.random.below(length), errLost
		w.reach(markShipBroke)
	}
	if !w.healing && w.plan.every[faultVanish] > 0 && w.net.random.below(8) == 0 &&
		w.strikes(faultNames[faultVanish]) {
		w.trace.line(h, "received snapshot %v, whose file vanishes", s.meta)
		c.from.ends(s, w.plan.delayMin, nil)
		return
	}
	err, use := h.take(s, length), host.Use(0)
	if err != nil || h.store.Holds(s.meta) {
		use = host.ForShipment
	}
	if _, over := h.fared(use, "save a received snapshot", err); over {
		return
	}
	s.pieces++
	if err = errors.Join(err, lost); err == nil && h.needs(s) {
		c.from.sendPiece(c, s)
		return
	}
	c.from.ends(s, w.plan.delayMin, err)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (h *server) needs(s *shipment) bool {
	return host.NeedsSnapshot(s.meta, h.core.Status().Commit, h.store)
}

// take receives so many more bytes of a snapshot. It goes on with what there is of it, as package
// transport does.
func (h *server) take(s *shipment, more int) error {
	if !h.needs(s) {
		return nil
	}
	in, err := h.store.Receive(s.meta, int64(len(s.file)))
	if err != nil {
		return err
	}
	have, sum, err := in.Have()
	if err == nil && sum != crc32.Checksum(s.file[:have], castagnoli) {
		have, err = 0, in.Restart()
	}
	length := min(int(have)+more, len(s.file))
	if err == nil && int(have) < length {
		err = in.Write(s.file[have:length])
	}
	if err == nil && length == len(s.file) {
		err = in.Commit(crc32.Checksum(s.file, castagnoli))
	}
	if err == nil && length == len(s.file) {
		h.record.received = max(h.record.received, s.meta.LastIncludedIndex)
		h.world.trace.line(h, "received snapshot %v of %d bytes", s.meta, length)
	}
	return errors.Join(err, in.Close())
}
