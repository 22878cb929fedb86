package statemachine

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/persistent"
)

// keyTable holds the replies and fences of keys for the retention. There may be millions, so each
// is packed into one string, found by a hash.
type keyTable struct {
	// byAge holds the rows in the order of storing, as in a replyTable.
	byAge  persistent.Map[uint64, *packedRow]
	next   uint64                // order of the next row
	byHash map[uint64]*packedRow // of the key; never ranged over
	others int                   // rows that are no replies
	bytes  uint64                // what the rows count
	hash   uint64                // sum over the rows
	buffer []byte                // to pack in
}

// packedRow is a keyRow in little memory. Snapshots share all of it but next.
type packedRow struct {
	next  *packedRow // whose key has the same hash
	data  string
	large *body // a reply that is shared with others; nil: it is in data
}

// rowView is what data holds, in its order there.
type rowView struct {
	order      uint64
	storedAt   uint64
	state      api.FateState
	id         keyID
	index, op  uint64
	print      string
	replyBytes uint64
	reply      string // "" if it is large
}

func newKeyTable() keyTable { return keyTable{byHash: make(map[uint64]*packedRow)} }

func (t *keyTable) pack(row *keyRow) *packedRow {
	b := binary.AppendUvarint(t.buffer[:0], row.order)
	b = binary.AppendUvarint(b, row.storedAt)
	b = append(b, byte(row.state))
	b = codec.AppendString(codec.AppendString(b, row.id.scope), row.id.key)
	b = binary.AppendUvarint(binary.AppendUvarint(b, row.index), row.op)
	b = append(b, row.print[:]...)
	b = binary.AppendUvarint(b, uint64(row.reply.len()))
	p := &packedRow{}
	if row.reply.len() > smallReply {
		large := row.reply // and not all of row
		p.large = &large
	} else {
		b = append(b, row.reply.flat...)
	}
	p.data, t.buffer = string(b), b
	return p
}

// view reads a row without copying anything.
func (p *packedRow) view() (v rowView) {
	at := 0
	number := func() (n uint64) {
		for shift := 0; ; shift += 7 {
			c := p.data[at]
			at++
			n |= uint64(c&0x7f) << shift
			if c < 0x80 {
				return n
			}
		}
	}
	text := func(length uint64) string {
		at += int(length)
		return p.data[at-int(length) : at]
	}
	v.order, v.storedAt, v.state = number(), number(), api.FateState(number())
	v.id = keyID{scope: text(number()), key: text(number())}
	v.index, v.op, v.print = number(), number(), text(uint64(len(fingerprint{})))
	v.replyBytes, v.reply = number(), p.data[at:]
	return v
}

func (v *rowView) bytes() uint64 { return v.id.bytes() + v.replyBytes + rowBytes }

// hash is that of the row, without unpacking it.
func (p *packedRow) hash(v *rowView) uint64 {
	h := Mix(Mix(Mix(HashString(v.id.hash(), v.print), v.storedAt), v.index), v.op)
	if p.large != nil {
		h = p.large.hash(h)
	} else {
		h = HashString(h, v.reply)
	}
	if v.state != api.FateApplied {
		h = HashString(Mix(h, uint64(v.state)), "")
	}
	return h
}

func (p *packedRow) row() *keyRow {
	v := p.view()
	row := &keyRow{
		id: v.id, state: v.state, storedAt: v.storedAt, index: v.index, op: v.op, order: v.order,
		reply: body{flat: clone([]byte(v.reply))},
	}
	copy(row.print[:], v.print)
	if p.large != nil {
		row.reply = *p.large
	}
	return row
}

func (t *keyTable) lookup(id keyID) *packedRow {
	for p := t.byHash[id.hash()]; p != nil; p = p.next {
		if v := p.view(); v.id == id {
			return p
		}
	}
	return nil
}

// find returns the row of id unless there is none, or it has expired.
func (t *keyTable) find(id keyID, logTime, retentionMs uint64) *keyRow {
	if p := t.lookup(id); p != nil {
		if row := p.row(); !row.expired(logTime, retentionMs) {
			return row
		}
	}
	return nil
}

// store adds a row, in place of one of the same id if there is one; see replyTable.
func (t *keyTable) store(row *keyRow) {
	if old := t.lookup(row.id); old != nil {
		t.drop(old)
	}
	row.order = t.next
	t.next++
	p, hash := t.pack(row), row.id.hash()
	p.next = t.byHash[hash]
	t.byHash[hash] = p
	t.byAge.Set(row.order, p)
	t.bytes += row.bytes()
	t.hash += row.hash()
	if row.state != api.FateApplied {
		t.others++
	}
}

// evict removes rows that have expired, oldest first.
func (t *keyTable) evict(logTime, retentionMs uint64) {
	for n := 0; n < evictionsPerEntry && t.evictOne(logTime, retentionMs); n++ {
	}
}

// evictOne removes the oldest row if it has expired.
func (t *keyTable) evictOne(logTime, retentionMs uint64) bool {
	_, p, found := t.byAge.Min()
	if !found {
		return false
	}
	if v := p.view(); !(&keyRow{storedAt: v.storedAt}).expired(logTime, retentionMs) {
		return false
	}
	t.drop(p)
	return true
}

func (t *keyTable) remove(row *keyRow) { t.drop(t.lookup(row.id)) }

func (t *keyTable) drop(p *packedRow) {
	v := p.view()
	hash := v.id.hash()
	if first := t.byHash[hash]; first != p {
		for first.next != p {
			first = first.next
		}
		first.next = p.next
	} else if p.next != nil {
		t.byHash[hash] = p.next
	} else {
		delete(t.byHash, hash)
	}
	t.byAge.Delete(v.order)
	t.bytes -= v.bytes()
	t.hash -= p.hash(&v)
	if v.state != api.FateApplied {
		t.others--
	}
}
