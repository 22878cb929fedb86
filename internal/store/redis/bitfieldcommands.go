package redis

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
)

const (
	kindEditBits execution.Kind = 54
	kindReadBits execution.Kind = 55
)

var bitOperations = since(api.TypesSince,
	declareWrite(kindEditBits, "editBits", editBits, returnsValues),
	declareRead(kindReadBits, "readBits", readBits),
)

var bitCommands = []*Command{
	data("bitfield", -2, Writes, oneKey, planBitField(true)),
	data("bitfield_ro", -2, Reads, oneKey, planBitField(false)),
}

var formatBits = formatArray(func(w ReplyWriter, digits []byte) {
	if len(digits) == 0 {
		w.Null()
	} else {
		writeDecimal(w, digits)
	}
})

func planBitField(mayWrite bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		switch c := (EditBits{p.str(a[1]), readBitFields(p, a[2:])}); {
		case c.length() == 0:
			addStep(p, ReadBits{c}, formatBits)
		case mayWrite:
			addStep(p, c, formatBits)
		default:
			p.Fail(ReplyError("ERR BITFIELD_RO only supports the GET subcommand"))
		}
	}
}

// readBitFields reads any number of GET type offset, SET or INCRBY type offset n, and OVERFLOW
// mode.
func readBitFields(p *Plan, a [][]byte) (fields []BitField) {
	for overflow := WrapBits; len(a) > 0 && p.Err == nil; {
		switch set := Is(a[0], "set"); {
		case len(fields) == MaxMembers:
			p.Fail(errManyFields)
		case Is(a[0], "overflow") && len(a) >= 2:
			mode := slices.Index([]string{"wrap", "sat", "fail"}, Lowered(a[1]))
			if overflow, a = BitOverflow(mode), a[2:]; mode < 0 {
				p.Fail(ReplyError("ERR Invalid OVERFLOW type specified"))
			}
		case Is(a[0], "get") && len(a) >= 3:
			fields, a = append(fields, readBitField(p, a[1], a[2])), a[3:]
		case (set || Is(a[0], "incrby")) && len(a) >= 4:
			f := readBitField(p, a[1], a[2])
			if f.Action, f.Operand, f.Overflow = IncrBits, p.Integer(a[3]), overflow; set {
				f.Action = SetBits
			}
			fields, a = append(fields, f), a[4:]
		default:
			p.Fail(ErrSyntax)
		}
	}
	return fields
}

// readBitField reads a type such as i16 or u8, and an offset: in bits, or after a # in such fields.
func readBitField(p *Plan, kind, offset []byte) BitField {
	bits, ok := ParseInteger(kind[min(1, len(kind)):])
	f := BitField{Bits: uint8(bits), Signed: ok && kind[0] == 'i'}
	if !ok || bits != int64(f.Bits) || !f.Signed && kind[0] != 'u' || !f.valid() {
		p.Fail(ReplyError("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not " +
			"supported but i64 is."))
	}
	offset, inFields := bytes.CutPrefix(offset, []byte("#"))
	n, ok := ParseInteger(offset)
	if f.Offset = uint64(n); inFields && f.valid() {
		f.Offset *= uint64(f.Bits)
	}
	if !ok || !f.valid() {
		p.Fail(errBitOffset)
	}
	return f
}

var errManyFields = ReplyError(
	fmt.Sprintf("ERR one command may have at most %d bit fields", MaxMembers))
