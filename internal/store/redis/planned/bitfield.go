package planned

import (
	"bytes"
	"slices"

	"github.com/drystone-store/drystone/internal/store/redis"
)

var bitCommands = []*redis.Command{
	redis.Row("bitfield", -2, redis.Writes, redis.OneKey, planBitField(true)).
		NotIdempotentIf(bitFieldIncrements),
	redis.Row("bitfield_ro", -2, redis.Reads, redis.OneKey, planBitField(false)),
}

var formatBits = formatArray(func(w redis.ReplyWriter, digits []byte) {
	if len(digits) == 0 {
		w.Null()
	} else {
		redis.WriteDecimal(w, digits)
	}
})

func planBitField(mayWrite bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		switch c := (redis.EditBits{Name: p.StringOf(a[1]), Actions: readBitFields(p, a[2:])}); {
		case c.Length() == 0:
			redis.AddStep(p, redis.ReadBits{EditBits: c}, formatBits)
		case mayWrite:
			redis.AddStep(p, c, formatBits)
		default:
			p.Fail(redis.ReplyError("ERR BITFIELD_RO only supports the GET subcommand"))
		}
	}
}

// readBitFields parses any number of the subcommands of BITFIELD: "GET type offset", "SET type
// offset n", "INCRBY type offset n" and "OVERFLOW mode".
func readBitFields(p *redis.Plan, a [][]byte) (fields []redis.BitField) {
	for overflow := redis.WrapBits; len(a) > 0 && p.Err == nil; {
		switch set := redis.Is(a[0], "set"); {
		case len(fields) == redis.MaxMembers:
			p.Fail(redis.ErrManyFields)
		case redis.Is(a[0], "overflow") && len(a) >= 2:
			mode := slices.Index([]string{"wrap", "sat", "fail"}, redis.Lowered(a[1]))
			if overflow, a = redis.BitOverflow(mode), a[2:]; mode < 0 {
				p.Fail(redis.ReplyError("ERR Invalid OVERFLOW type specified"))
			}
		case redis.Is(a[0], "get") && len(a) >= 3:
			fields, a = append(fields, readBitField(p, a[1], a[2])), a[3:]
		case (set || redis.Is(a[0], "incrby")) && len(a) >= 4:
			f := readBitField(p, a[1], a[2])
			if f.Action, f.Operand, f.Overflow = redis.IncrBits, p.Integer(a[3]), overflow; set {
				f.Action = redis.SetBits
			}
			fields, a = append(fields, f), a[4:]
		default:
			p.Fail(redis.ErrSyntax)
		}
	}
	return fields
}

// readBitField parses a field's type, such as i16 or u8, and its offset. The offset is in bits, or
// in multiples of the field's width if it begins with #.
func readBitField(p *redis.Plan, kind, offset []byte) redis.BitField {
	bits, ok := redis.ParseInteger(kind[min(1, len(kind)):])
	f := redis.BitField{Bits: uint8(bits), Signed: ok && kind[0] == 'i'}
	if !ok || bits != int64(f.Bits) || !f.Signed && kind[0] != 'u' || !f.Valid() {
		p.Fail(redis.ReplyError(
			"ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not " +
				"supported but i64 is."))
	}
	offset, inFields := bytes.CutPrefix(offset, []byte("#"))
	n, ok := redis.ParseInteger(offset)
	if f.Offset = uint64(n); inFields && f.Valid() {
		f.Offset *= uint64(f.Bits)
	}
	if !ok || !f.Valid() {
		p.Fail(redis.ErrBitOffset)
	}
	return f
}
