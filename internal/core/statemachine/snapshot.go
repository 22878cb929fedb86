package statemachine

import (
	"io"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A state is written in the lowest version that can hold it, and the hash in the header covers all
// of it. A snapshot stream has the following parts, in the notation of package codec.
//
//   - magic: `drystone state ` and the version, 1 to 9; plus 128 for a reference (external.go).
//   - header: index, term, op and log time of the last entry (v each), whether settings are set
//     (bool), the five settings (v each), configuration (bytes), the machine's hash, the state's
//     hash (u64 each).
//   - idempotency keys: a list, in insertion order: scope, key (bytes), fingerprint (16), stored
//     at, index, op (v), the `reply`; from version 2 on, whether it is a fence (bool).
//   - node sessions: a list, ascending by node and boot: node, boot, last batch, acknowledged batch
//     (v), retired (bool), at (v), then the results of each batch between the two, a list: outcome
//     (1), code (bytes), the `reply`, index, op (v), replayed (bool), serial (v); from version 8
//     on, each such list is followed by whether it has fingerprints (bool), and then one for each
//     result (u64, 0 for none); from version 6 on a list of the changes of scope among its
//     requests, ascending: serial, batch (v), scope (bytes).
//   - kept results: version 2, a list, in insertion order: node, boot, serial (v), from version 6
//     on scope (bytes), 3 applied, 4 refused or 5 fenced (1), code (bytes), stored at, index, op
//     (v), the `reply`, from version 8 on the fingerprint (u64).
//   - fences: version 2, a list, ascending: node, boot, serial (v), from version 6 on scope
//     (bytes), stored at (v).
//   - client sessions: version 2, a list, ascending by id: id (v), scope (bytes), used at,
//     acknowledged number (v), and a list of replies, ascending: number (v), fingerprint (16),
//     fenced (bool), index, op (v), the `reply`.
//   - cluster version: from version 3 on: v.
//   - wall clock: from version 4 on: the wall-clock time at which log time was 0, in ms since 1970
//     (v).
//   - quota: from version 5 on: the setting max_data_bytes (v).
//   - lineage: from version 7 on: the first 8 bytes of the ID of the restored cluster whose first
//     entry was applied last, or 0 (u64).
//   - slots: from version 3 on, a list, in insertion order: scope, name (bytes), number (v),
//     whether that was freed (bool), fingerprint (16), stored at, index, op (v), the `reply`.
//   - eviction marks: version 8, a list, ascending: node, boot, the highest serial of a kept result
//     that was evicted early, and when the newest of those was stored (v each).
//   - scripts: version 9: the clock's floor, which with half the log time is the least TIME of a
//     script; max_script_steps and max_script_bytes, or 0 for the default (v each).
//   - machine: the state machine's own content, in frames of `bytes` up to 64 KiB, an empty one,
//     and a hash of the content (u64).
//
// A `reply` is a `v` 0 and bytes; or, because duplicates share a reply, the number (v) of an
// earlier reply in the stream, counted from 1 among those over 1,024 bytes.
const (
	snapshotMagic   = "drystone state "
	snapshotVersion = 9
)

// frozen is a State as of one point. It is immutable and written on any goroutine.
type frozen struct {
	version byte
	flags   byte // referenceBit, or 0
	header  header
	keys    keyRows
	nodes   []*nodeSession
	kept    btree.Map[uint64, *keptRow]
	evicted evictionMarks
	slots   keyRows
	fences  []nodeFence
	clients btree.Map[uint64, *clientSession]
	machine io.WriterTo
}

// header is the part of a snapshot that has one of each.
type header struct {
	point       Point
	settingsSet bool
	settings    api.Settings
	config      []byte
	machineHash uint64 // 0 without Hashing.Hash
	hash        uint64 // State.Hash
	isReference bool   // set when it is read
}

// Snapshot freezes the state as of Point, in time that does not grow with it. What it returns may
// be written while Apply goes on, on another goroutine, more than once or never.
func (s *State) Snapshot() io.WriterTo { return s.snapshotWith(s.machine.Snapshot()) }

// SnapshotOnce is like Snapshot, but its result may be written only once, and holds less memory.
func (s *State) SnapshotOnce() io.WriterTo {
	if s.traits.SnapshotOnce == nil {
		return s.Snapshot()
	}
	return s.snapshotWith(s.traits.SnapshotOnce())
}

func (s *State) snapshotWith(machine io.WriterTo) *frozen {
	f := &frozen{version: s.snapshotFormat(), machine: machine, header: header{
		point:       s.point,
		settingsSet: s.settingsSet,
		settings:    s.settings,
		config:      s.config,
		machineHash: s.machineHash(),
		hash:        s.Hash(),
	}}
	s.freeze(f)
	return f
}

// freeze gives a snapshot what it shares with the state, and moves the state on to the next epoch.
func (s *State) freeze(f *frozen) {
	s.epoch++
	f.keys, f.slots = s.keys.freeze(), s.slots.freeze()
	f.kept, f.clients = s.kept.byAge, s.clients.rows
	s.kept.byAge = btree.Fork(&f.kept)
	s.clients.rows = btree.Fork(&f.clients)
	f.nodes = append([]*nodeSession(nil), s.nodes.rows...)
	f.fences, f.evicted = s.fences.rows, slices.Clone(s.evicted)
}

// WriteTo writes the snapshot.
func (f *frozen) WriteTo(to io.Writer) (int64, error) {
	w := &replyWriter{Writer: codec.NewWriter(to), numbers: map[any]uint64{}}
	w.Write([]byte(snapshotMagic))
	w.Byte(f.version | f.flags)
	f.header.write(w)
	w.Uvarint(uint64(f.keys.Len()))
	for row := range f.keys.All() {
		row.write(w, f.version)
	}
	w.Uvarint(uint64(len(f.nodes)))
	for _, session := range f.nodes {
		session.write(w, f.version)
		if f.version >= 6 {
			session.writeOwners(w)
		}
	}
	if f.version >= 2 {
		f.writeSettled(w)
	}
	if f.version >= 3 {
		f.writeSlots(w)
	}
	if f.version >= 8 {
		f.evicted.write(w)
	}
	if f.version >= 9 {
		w.Uvarint(f.header.point.ClockFloor)
		w.Uvarint(f.header.settings.MaxScriptSteps)
		w.Uvarint(f.header.settings.MaxScriptBytes)
	}
	frames := &frameWriter{to: w.Writer}
	if _, err := f.machine.WriteTo(frames); err != nil {
		n, _ := w.Flush()
		return n, err
	}
	frames.end()
	return w.Flush()
}

func (h *header) write(w *replyWriter) {
	w.Uvarint(h.point.Index)
	w.Uvarint(h.point.Term)
	w.Uvarint(h.point.Op)
	w.Uvarint(h.point.LogTime)
	w.Bool(h.settingsSet)
	for _, field := range h.settings.Fields() {
		w.Uvarint(*field)
	}
	w.Bytes(h.config)
	w.Uint64(h.machineHash)
	w.Uint64(h.hash)
}

// write writes the row of a key.
func (r storedRow) write(w *replyWriter, version byte) {
	w.Bytes(r.scope())
	w.Bytes(r.key())
	r.writeReply(w)
	if version >= 2 {
		w.Bool(r.state == api.FateFenced)
	}
}

// writeReply writes the part of a row that keys and slots have in common.
func (r storedRow) writeReply(w *replyWriter) {
	w.Write(r.print[:])
	w.Uvarint(r.storedAt)
	w.Uvarint(r.index)
	w.Uvarint(r.op)
	w.reply(r.reply())
}

// writeSettled writes what version 2 added.
func (f *frozen) writeSettled(w *replyWriter) {
	w.Uvarint(uint64(btree.Len(&f.kept)))
	for _, row := range btree.All(&f.kept) {
		row.id.write(w, f.version)
		w.Byte(byte(row.state))
		w.String(string(row.code))
		w.Uvarint(row.storedAt)
		w.Uvarint(row.index)
		w.Uvarint(row.op)
		w.reply(row.reply)
		if f.version >= 8 {
			w.Uint64(uint64(row.shortPrint()))
		}
	}
	w.Uvarint(uint64(len(f.fences)))
	for _, fence := range f.fences {
		fence.nodeRequest.write(w, f.version)
		w.Uvarint(fence.storedAt)
	}
	w.Uvarint(uint64(btree.Len(&f.clients)))
	for _, session := range btree.All(&f.clients) {
		session.write(w)
	}
}

// writeSlots writes what version 3 added.
func (f *frozen) writeSlots(w *replyWriter) {
	w.Uvarint(f.header.point.Version)
	if f.version >= 4 {
		w.Uvarint(f.header.point.Calendar)
	}
	if f.version >= 5 {
		w.Uvarint(f.header.settings.MaxDataBytes)
	}
	if f.version >= 7 {
		w.Uint64(f.header.point.Lineage)
	}
	w.Uvarint(uint64(f.slots.Len()))
	for row := range f.slots.All() {
		w.Bytes(row.scope())
		w.Bytes(row.key())
		w.Uvarint(row.number)
		w.Bool(row.state == api.FateForgotten)
		row.writeReply(w)
	}
}

func (id nodeRequest) write(w *replyWriter, version byte) {
	w.Uvarint(id.node)
	w.Uvarint(id.boot)
	w.Uvarint(id.serial)
	if version >= 6 {
		w.String(id.scope)
	}
}

func (c *clientSession) write(w *replyWriter) {
	w.Uvarint(c.id)
	w.String(c.scope)
	w.Uvarint(c.usedAt)
	w.Uvarint(c.acked)
	w.Uvarint(uint64(len(c.replies)))
	for _, r := range c.replies {
		w.Uvarint(r.seq)
		w.Write(r.print[:])
		w.Bool(r.fenced)
		w.Uvarint(r.index)
		w.Uvarint(r.op)
		w.reply(r.reply)
	}
}

func (n *nodeSession) write(w *replyWriter, version byte) {
	w.Uvarint(n.node)
	w.Uvarint(n.boot)
	w.Uvarint(n.number)
	w.Uvarint(n.acked)
	w.Bool(n.retired)
	w.Uvarint(n.retiredAt)
	// There are number-acked of them.
	for batch := range deque.All(&n.results) {
		w.Uvarint(uint64(len(batch.results)))
		for i := range batch.results {
			writeResult(w, &batch.results[i])
		}
		if version >= 8 {
			w.Bool(batch.prints != nil)
		}
		for _, print := range batch.prints {
			w.Uint64(uint64(print))
		}
	}
}

func writeResult(w *replyWriter, r *api.Result) {
	w.Byte(byte(r.Outcome))
	w.String(string(r.Code))
	w.reply(bodyOf(r))
	w.Uvarint(r.Index)
	w.Uvarint(r.Op)
	w.Bool(r.Replayed)
	w.Uvarint(r.Serial)
}

// Discard releases what a snapshot holds until it is written, such as a read transaction of the
// program's database. It does not wait, and has no effect once the snapshot was written. A wrapper
// of a snapshot must pass the call on, with a method Discard.
func Discard(snapshot io.WriterTo) {
	if s, ok := snapshot.(interface{ Discard() }); ok {
		s.Discard()
	}
}

// Discard passes the call on to the machine's part.
func (f *frozen) Discard() { Discard(f.machine) }
