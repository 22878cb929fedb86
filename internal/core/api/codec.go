package api

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// Each node collects its clients' requests in batches. The leader sets each batch's admission time,
// and copies the batches into a log entry. These are the encodings, in the notation of package
// codec:
//
//   - entry: u8 version, u64 log time; from version 2 on the cluster version from this entry on, 0
//     if it is unchanged (v); with version 3 the wall-clock time at which log time was 0, in ms
//     since 1970 (v); with version 4 that too, then the lineage (u64) and the least op (v); a list
//     of batches (bytes).
//   - batch: u8 version, u64 node, boot, number and admission time; v acknowledged batch; from
//     version 2 on a list of serials to keep, ascending; a list of requests, 65,536 at most.
//   - request: u8 kind, u8 fields, v serial; with field 1 scope and key (bytes), 2 session, number,
//     acknowledgement (v), 4 time to the deadline in ms (v), 8 a try, 16 the longest reply allowed
//     (v); command (bytes).
//
// An entry without batches is a clock entry, which lets log time advance while no client writes.
//
// An entry of version 3 sets the cluster's wall clock. The leader writes such a correction when the
// wall clock in the log is behind, or is more than a second ahead. Version 4 is used only for the
// first entry of a restored cluster. Version 5 has the fields of version 4, and stands for
// Entry.ClockMayLag.
//
// A request has one of these kinds, some of which need a later version of the batch format:
//
//	kind  request                          lowest batch version
//	0     a command for the state machine  1
//	1     change the settings              1
//	2     open a session                   2
//	3     keep a session alive             2
//	4     close a session                  2
//	5     fence a request                  2
//	6     free a stored reply              2
//	7     a list of commands for a Log     5
//
// Two optional fields of a request also raise the version of its batch. Marking the request as one
// try of a blocking request needs version 3. Limiting the length of the reply needs version 4.
//
// A request of kind 7 holds one or more commands, each encoded as `bytes`, with no count in front.
// Each command gets its own op. The request's reply lists the commands' replies in the same
// encoding, or is empty if that list would exceed 32 MiB.
//
// Requests of the kinds 1 to 6 have these commands and replies:
//
//   - settings, and their reply: u8 version; bool: apply them only if none are set yet; from
//     version 2 on a bit for each of the five settings that is unchanged (v); the five settings (v
//     each); with version 3 max_data_bytes (v), which earlier versions leave unchanged; with
//     version 4 also whether a quota of 0 is meant (bool), max_script_steps and max_script_bytes (v
//     each, 0 if unchanged).
//   - keepalive and close: v session.
//   - reply to open and keepalive: v session, v time to live in ms.
//   - request identity: the command of fence and free, and the status query: u8 1, scope, key
//     (bytes); or 2, scope (bytes), session, number (v); or 3, node, boot, serial (v); or, from
//     cluster version 4 on, 4, scope (bytes), node, boot, serial (v).
//   - request status: the reply to those three: u8 1 absent, 2 pending, 3 applied, 4 refused, 5
//     fenced, 6 forgotten, 7 of another scope; with 3 and 4 code (bytes), index, op (v), reply
//     (bytes), which is empty except in the reply to the query.

// Versions of the encodings. What a version may hold never changes: anything new, a request kind
// too, takes a new version. A batch has the lowest version that can hold it: nodes that know no
// later one take part for as long as nobody uses what is new.
const (
	entryVersion = 5
	batchVersion = 5
)

// A batch begins with a version byte and these fields, fixed in place so that a leader reads and
// stamps what it passes on without decoding it.
const (
	batchNodeAt     = 1
	batchBootAt     = batchNodeAt + 8
	batchNumberAt   = batchBootAt + 8
	batchAdmittedAt = batchNumberAt + 8
	batchHeadBytes  = batchAdmittedAt + 8
)

// The least a batch and a request take: what a count may claim is checked against them.
const (
	batchMinBytes   = batchHeadBytes + 2
	requestMinBytes = 4
)

// MaxBatchRequests bounds the requests of one batch, and so what is allocated for one that a peer
// sent: an empty request takes 4 bytes there, and 26 times as much in memory.
const MaxBatchRequests = 1 << 16

// Which optional fields follow in an encoded request.
const (
	hasKey      = 1 << iota // Scope, Key
	hasSession              // Session, Seq, Ack
	hasBudget               // BudgetMs
	isTry                   // Try; no bytes
	hasMaxReply             // MaxReply
	knownFields = hasKey | hasSession | hasBudget | isTry | hasMaxReply
)

// ErrNeedsUpgrade says that bytes were written by a later version than this one.
var ErrNeedsUpgrade = errors.New("this program is too old: start the newer release on this node")

// EncodeBatch appends the encoding of b to dst.
func EncodeBatch(dst []byte, b Batch) []byte {
	assert(len(b.Requests) <= MaxBatchRequests, "a batch with too many requests")
	version := b.version()
	dst = append(dst, version)
	dst = binary.LittleEndian.AppendUint64(dst, b.Node)
	dst = binary.LittleEndian.AppendUint64(dst, b.Boot)
	dst = binary.LittleEndian.AppendUint64(dst, b.Number)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(b.Admitted))
	dst = binary.AppendUvarint(dst, b.Ack)
	if version >= 2 {
		dst = binary.AppendUvarint(dst, uint64(len(b.Keep)))
		for _, serial := range b.Keep {
			dst = binary.AppendUvarint(dst, serial)
		}
	}
	dst = binary.AppendUvarint(dst, uint64(len(b.Requests)))
	for i := range b.Requests {
		dst = appendRequest(dst, &b.Requests[i])
	}
	return dst
}

// version is the lowest that can hold b: version 1 has no Keep, and no kinds of requests but the
// first two; version 2 has no Try; version 3 has no MaxReply; version 4 has no CommandList.
func (b *Batch) version() byte {
	version := byte(1)
	if len(b.Keep) > 0 {
		version = 2
	}
	for i := range b.Requests {
		switch r := &b.Requests[i]; {
		case r.Kind == CommandList:
			return 5
		case r.MaxReply != 0:
			version = 4
		case r.Try:
			version = max(version, 3)
		case r.Kind > SettingsCommand:
			version = max(version, 2)
		}
	}
	return version
}

func appendRequest(dst []byte, r *Request) []byte {
	id, fields := &r.Identity, byte(0)
	if id.Scope != "" || id.Key != "" {
		fields |= hasKey
	}
	if id.Session|id.Seq|id.Ack != 0 {
		fields |= hasSession
	}
	if r.BudgetMs != 0 {
		fields |= hasBudget
	}
	if r.Try {
		assert(r.Kind == MachineCommand, "only the machine's commands can wait")
		fields |= isTry
	}
	if r.MaxReply != 0 {
		fields |= hasMaxReply
	}
	dst = append(dst, byte(r.Kind), fields)
	dst = binary.AppendUvarint(dst, r.Serial)
	if fields&hasKey != 0 {
		dst = codec.AppendString(dst, id.Scope)
		dst = codec.AppendString(dst, id.Key)
	}
	if fields&hasSession != 0 {
		dst = binary.AppendUvarint(dst, id.Session)
		dst = binary.AppendUvarint(dst, id.Seq)
		dst = binary.AppendUvarint(dst, id.Ack)
	}
	if fields&hasBudget != 0 {
		dst = binary.AppendUvarint(dst, r.BudgetMs)
	}
	if fields&hasMaxReply != 0 {
		dst = binary.AppendUvarint(dst, r.MaxReply)
	}
	return codec.AppendBytes(dst, r.Command)
}

// BatchName returns what names an encoded batch, in all versions: its node, its boot and its
// number. They are 0 if it is cut.
func BatchName(encoded []byte) (node, boot, number uint64) {
	d := codec.NewDecoder(encoded)
	d.Byte()
	node, boot, number = d.Uint64(), d.Uint64(), d.Uint64()
	if d.Err() != nil {
		return 0, 0, 0
	}
	return node, boot, number
}

// DecodeBatch decodes what EncodeBatch made. Commands alias the input, and keys share memory (see
// codec.Strings). The error is ErrNeedsUpgrade for a version this one does not know.
func DecodeBatch(encoded []byte) (Batch, error) { return DecodeBatchInto(encoded, nil) }

// DecodeBatchInto decodes a batch, with its requests appended to the empty slice requests.
func DecodeBatchInto(encoded []byte, requests []Request) (Batch, error) {
	var b Batch
	d := codec.NewDecoder(encoded)
	if err := decodeVersion(&d, batchVersion); err != nil {
		return b, err
	}
	version := encoded[0]
	b.Node, b.Boot, b.Number = d.Uint64(), d.Uint64(), d.Uint64()
	b.Admitted = int64(d.Uint64())
	b.Ack = d.Uvarint()
	if version >= 2 {
		b.Keep = decodeKeep(&d)
	}
	count := d.Count(requestMinBytes)
	if count > MaxBatchRequests {
		d.Fail(codec.ErrMalformed)
		count = 0
	}
	if requests == nil && count > 0 {
		requests = make([]Request, 0, count)
	}
	var identities identityStrings
	for range count {
		if d.Err() != nil {
			break
		}
		requests = append(requests, Request{})
		decodeRequest(&d, &requests[len(requests)-1], &identities)
	}
	b.Requests = requests
	if d.Err() == nil && b.version() != version {
		d.Fail(codec.ErrMalformed)
	}
	if err := d.End(); err != nil {
		return Batch{}, fmt.Errorf("decode batch: %w", err)
	}
	return b, nil
}

func decodeKeep(d *codec.Decoder) []uint64 {
	count := d.Count(1)
	if count == 0 {
		return nil
	}
	serials, last := make([]uint64, 0, count), uint64(0)
	for range count {
		serial := d.Uvarint()
		if serial <= last {
			d.Fail(codec.ErrMalformed)
			break
		}
		serials, last = append(serials, serial), serial
	}
	return serials
}

// identityStrings makes the scopes and keys of a batch with few allocations.
type identityStrings struct {
	scope string // the last one, which most requests repeat
	keys  codec.Strings
}

func (s *identityStrings) decode(d *codec.Decoder) (scope, key string) {
	if scope := d.Bytes(); string(scope) != s.scope {
		s.scope = string(scope)
	}
	return s.scope, s.keys.Of(d.Bytes())
}

func decodeRequest(d *codec.Decoder, r *Request, identities *identityStrings) {
	id := &r.Identity
	r.Kind = RequestKind(d.Byte())
	fields := d.Byte()
	r.Try = fields&isTry != 0
	if r.Kind > lastKind || fields&^knownFields != 0 || r.Try && r.Kind != MachineCommand {
		d.Fail(codec.ErrMalformed)
	}
	r.Serial = d.Uvarint()
	if fields&hasKey != 0 {
		id.Scope, id.Key = identities.decode(d)
		if id.Scope == "" && id.Key == "" {
			d.Fail(codec.ErrMalformed)
		}
	}
	if fields&hasSession != 0 {
		id.Session, id.Seq, id.Ack = d.Uvarint(), d.Uvarint(), d.Uvarint()
		if id.Session|id.Seq|id.Ack == 0 {
			d.Fail(codec.ErrMalformed)
		}
	}
	if fields&hasBudget != 0 {
		if r.BudgetMs = d.Uvarint(); r.BudgetMs == 0 {
			d.Fail(codec.ErrMalformed)
		}
	}
	if fields&hasMaxReply != 0 {
		if r.MaxReply = d.Uvarint(); r.MaxReply == 0 || r.MaxReply > math.MaxInt32 {
			d.Fail(codec.ErrMalformed)
		}
	}
	r.Command = d.Bytes()
}

// StampBatch sets Admitted, in place, in an encoded batch.
func StampBatch(encoded []byte, admitted int64) {
	assert(len(encoded) >= batchHeadBytes && encoded[0]-1 < batchVersion, "stamp no batch")
	binary.LittleEndian.PutUint64(encoded[batchAdmittedAt:], uint64(admitted))
}

// BatchHead reads whose batch this is and its number, without decoding its requests.
func BatchHead(encoded []byte) (node, boot, number uint64, err error) {
	d := codec.NewDecoder(encoded)
	if err := decodeVersion(&d, batchVersion); err != nil {
		return 0, 0, 0, err
	}
	if len(encoded) < batchMinBytes {
		return 0, 0, 0, fmt.Errorf("decode batch: %w", codec.ErrTruncated)
	}
	return d.Uint64(), d.Uint64(), d.Uint64(), nil
}

// EncodeEntry appends the encoding of e to dst. Only an entry that raises the cluster version or
// corrects the calendar has a version above 1: nodes that do not know it must never get one.
func EncodeEntry(dst []byte, e Entry) []byte {
	version := e.version()
	dst = append(dst, version)
	dst = binary.LittleEndian.AppendUint64(dst, e.Stamp)
	if version >= 2 {
		dst = binary.AppendUvarint(dst, e.Raise)
	}
	if version >= 3 {
		dst = binary.AppendUvarint(dst, e.Calendar)
	}
	if version >= 4 {
		dst = binary.AppendUvarint(binary.LittleEndian.AppendUint64(dst, e.Lineage), e.MinOp)
	}
	dst = binary.AppendUvarint(dst, uint64(len(e.Batches)))
	for _, batch := range e.Batches {
		dst = codec.AppendBytes(dst, batch)
	}
	return dst
}

// version is the lowest that can hold e: version 1 has no Raise, version 2 no Calendar, and
// version 3 no Lineage.
func (e *Entry) version() byte {
	switch {
	case e.ClockMayLag:
		return 5
	case e.Lineage > 0:
		return 4
	case e.Calendar > 0:
		return 3
	case e.Raise > 0:
		return 2
	}
	return 1
}

// DecodeEntry decodes what EncodeEntry made. Batches alias the input and are still encoded. The
// error is ErrNeedsUpgrade for a version this one does not know.
func DecodeEntry(encoded []byte) (Entry, error) { return DecodeEntryInto(encoded, nil) }

// DecodeEntryInto decodes an entry, with its batches appended to the empty slice batches.
func DecodeEntryInto(encoded []byte, batches [][]byte) (Entry, error) {
	d := codec.NewDecoder(encoded)
	if err := decodeVersion(&d, entryVersion); err != nil {
		return Entry{}, err
	}
	e := Entry{Stamp: d.Uint64(), ClockMayLag: encoded[0] == 5}
	if encoded[0] >= 2 {
		e.Raise = d.Uvarint()
	}
	if encoded[0] >= 3 {
		e.Calendar = d.Uvarint()
	}
	if encoded[0] >= 4 {
		e.Lineage, e.MinOp = d.Uint64(), d.Uvarint()
	}
	if d.Err() == nil && e.version() != encoded[0] {
		d.Fail(codec.ErrMalformed)
	}
	count := d.Count(1)
	if batches == nil && count > 0 {
		batches = make([][]byte, 0, count)
	}
	for range count {
		if d.Err() != nil {
			break
		}
		batches = append(batches, d.Bytes())
	}
	e.Batches = batches
	if err := d.End(); err != nil {
		return Entry{}, fmt.Errorf("decode entry: %w", err)
	}
	return e, nil
}

// decodeVersion reads a version byte. Version 0 was never written.
func decodeVersion(d *codec.Decoder, known byte) error {
	switch version := d.Byte(); {
	case d.Err() != nil:
		return d.Err()
	case version > known:
		return fmt.Errorf("version %d is unknown: %w", version, ErrNeedsUpgrade)
	case version == 0:
		return fmt.Errorf("invalid version 0: %w", codec.ErrMalformed)
	}
	return nil
}
