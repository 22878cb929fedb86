package redis

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	kindEditBits execution.Kind = 54
	kindReadBits execution.Kind = 55
)

var bitOperations = SinceVersion(api.TypesSince,
	DeclareWrite(kindEditBits, "editBits", editBits, ReturnsValues),
	DeclareRead(kindReadBits, "readBits", readBits),
)

// BitField is one subcommand of BITFIELD: the position of an integer within a string, and an action
// on it. The integer is stored with its most significant bit first.
type BitField struct {
	Offset   uint64 // in bits
	Operand  int64
	Bits     uint8 // 1 to 63, or to 64 if Signed
	Signed   bool
	Action   BitAction
	Overflow BitOverflow
}

// BitAction selects whether a BitField is read, set or incremented.
type BitAction uint8

// The values of BitAction. IncrBits returns the new number, and the others return the old number.
const (
	GetBits BitAction = iota
	SetBits
	IncrBits
)

// BitOverflow selects how a number is treated that does not fit into its BitField.
type BitOverflow uint8

// On overflow, WrapBits drops the upper bits, SaturateBits stores the nearest number that fits, and
// FailBits stores nothing.
const (
	WrapBits BitOverflow = iota
	SaturateBits
	FailBits
)

// MaxBitOffset is the offset of the last bit in the longest string that Redis allows.
const MaxBitOffset = 1<<32 - 1

// Record encodes or decodes the bit field.
func (c *BitField) Record(r *codec.Record) {
	r.Uvarint(&c.Offset)
	r.Varint(&c.Operand)
	r.Byte(&c.Bits)
	r.Bool(&c.Signed)
	r.Byte((*byte)(&c.Action))
	r.Byte((*byte)(&c.Overflow))
}

// Valid reports whether the offset and the width of the bit field are in range.
func (c *BitField) Valid() bool {
	return c.Offset <= MaxBitOffset && c.Bits > 0 && (c.Bits < 64 || c.Bits == 64 && c.Signed)
}

// wrap truncates n to the width of the field, and extends the sign if the field is signed.
func (c *BitField) wrap(n int64) int64 {
	unused := 64 - c.Bits
	if c.Signed {
		return n << unused >> unused
	}
	return int64(uint64(n) << unused >> unused)
}

// load reads the field's number from value. Bits beyond the end of value count as zeros.
func (c *BitField) load(value []byte) (n int64) {
	for at := c.Offset; at < c.Offset+uint64(c.Bits); at++ {
		if n <<= 1; at/8 < uint64(len(value)) {
			n |= int64(value[at/8] >> (7 - at%8) & 1)
		}
	}
	return c.wrap(n)
}

func (c *BitField) store(value []byte, n int64) {
	for at := c.Offset + uint64(c.Bits); at > c.Offset; n >>= 1 {
		at--
		value[at/8] = value[at/8]&^(0x80>>(at%8)) | byte(n&1)<<(7-at%8)
	}
}

// next returns the number that the action stores in place of old. ok is false if the number
// overflows and the field's Overflow is FailBits.
func (c *BitField) next(old int64) (n int64, ok bool) {
	if c.Action == SetBits {
		old = 0
	}
	n, down := old+c.Operand, c.Operand < 0
	if fits := n == c.wrap(n) && (n < old) == down; fits || c.Overflow != SaturateBits {
		return c.wrap(n), fits || c.Overflow == WrapBits
	}
	least := int64(0)
	if c.Signed {
		least = -1 << (c.Bits - 1)
	}
	if down && (c.Signed || c.Action == IncrBits) { // to an unsigned SET, a negative operand is huge
		return least, true
	}
	return c.wrap(least - 1), true
}

// apply carries out the action, and returns its result in decimal, or "" if it has failed.
func (c *BitField) apply(value []byte) string {
	result := c.load(value)
	if c.Action != GetBits {
		n, ok := c.next(result)
		if !ok {
			return ""
		}
		c.store(value, n)
		if c.Action == IncrBits {
			result = n
		}
	}
	return strconv.FormatInt(result, 10)
}

// EditBits applies actions to the value of a key in order. It first creates the key, or pads its
// value with zeros, so that the value covers all fields that may be written. Reply.Values has the
// result of each action.
type EditBits struct {
	Name    string
	Actions []BitField
}

// Record encodes or decodes the operation's arguments.
func (c *EditBits) Record(r *codec.Record) {
	r.String(&c.Name)
	codec.List(r, &c.Actions)
}

// Fields declares the one name that the operation touches.
func (c *EditBits) Fields() []operation.Field { return onlyName(&c.Name) }

// Length returns the length in bytes that a value needs to cover all fields that are written.
func (c *EditBits) Length() (length uint64) {
	for _, f := range c.Actions {
		if f.Action != GetBits {
			length = max(length, (f.Offset+uint64(f.Bits)+7)/8)
		}
	}
	return length
}

// run calls do for each action, and returns the results.
func (c *EditBits) run(x *Execution, do func(BitField) string) (r Reply) {
	if !x.ChargeWork(execution.Members, len(c.Actions)) {
		return Reply{Code: execution.TooManyMembers}
	}
	for _, f := range c.Actions {
		if !f.Valid() {
			return Reply{Code: execution.BadRequest}
		} else if !x.Emit(&r, do(f)) {
			return Reply{Code: execution.ResultsTooLarge}
		}
	}
	return r
}

func (c *EditBits) apply(x *Execution, value []byte) Reply {
	return c.run(x, func(f BitField) string { return f.apply(value) })
}

// patchBits does the work of editBits for a long value, which is patched instead of replaced. Each
// action works on a copy of the few bytes of its field, so nothing changes unless all succeed.
func patchBits(x *Execution, o *keyspace.Object, c *EditBits, length int) Reply {
	written := map[int]byte{}
	var patches []keyspace.Patch
	r := c.run(x, func(f BitField) string {
		p := keyspace.Patch{Offset: int(f.Offset / 8)}
		f.Offset %= 8
		p.Bytes = make([]byte, (f.Offset+uint64(f.Bits)+7)/8)
		copy(p.Bytes, o.Value[min(p.Offset, len(o.Value)):])
		for i := range p.Bytes {
			if b, found := written[p.Offset+i]; found {
				p.Bytes[i] = b
			}
		}
		result := f.apply(p.Bytes)
		if f.Action != GetBits {
			patches = append(patches, p)
			for i, b := range p.Bytes {
				written[p.Offset+i] = b
			}
		}
		return result
	})
	changed := length > len(o.Value)
	for _, p := range patches {
		for offset := p.Offset; offset < p.Offset+len(p.Bytes); offset++ {
			changed = changed || written[offset] != o.Value[offset]
		}
	}
	if r.Code != execution.OK || !changed {
		return r
	}
	if !x.ChargeWork(execution.Steps, NameSteps) ||
		!x.ChargeBytes(execution.Copied, x.PatchCopyBytes(o, length)) {
		return Reply{Code: execution.TooCostly}
	}
	x.Patch(o, length, patches...)
	return r
}

// editBits executes EditBits. It works on a copy of the value, because snapshots and watchers share
// the stored value.
func editBits(x *Execution, ctx *statemachine.Context, c EditBits) Reply {
	o, code := StringToChange(x, c.Name)
	length := max(c.Length(), o.Size)
	switch {
	case code != execution.OK:
		return Reply{Code: code}
	case length > ctx.Settings.MaxValueBytes:
		return Reply{Code: execution.TooLarge}
	case x.CanPatch(&o):
		return patchBits(x, &o, &c, int(length))
	case !x.ChargeBytes(execution.Copied, int(length)):
		return Reply{Code: execution.TooCostly}
	}
	value := make([]byte, length)
	copy(value, o.Value)
	r := c.apply(x, value)
	if r.Code == execution.OK && !bytes.Equal(value, o.Value) {
		x.ReplaceByKey(&o, value, o.Expires)
	}
	return r
}

// ReadBits is the read-only form of EditBits. All its actions must be GetBits.
type ReadBits struct{ EditBits }

func readBits(x *Execution, _ *statemachine.Context, q ReadBits) Reply {
	switch o := LookUp(x, q.Name); {
	case q.Length() > 0:
		return Reply{Code: execution.BadRequest}
	case o.Type != 0 && !IsString(&o):
		return Reply{Code: execution.WrongType}
	default:
		return q.apply(x, o.Value)
	}
}

// ErrManyFields is the reply to a BITFIELD with too many subcommands.
var ErrManyFields = ReplyError(
	fmt.Sprintf("ERR one command may have at most %d bit fields", MaxMembers))

// ErrBitOffset is the reply to an invalid bit offset.
const ErrBitOffset ReplyError = "ERR bit offset is not an integer or out of range"
