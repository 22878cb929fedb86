package library

import (
	"math"

	"github.com/drystone-store/drystone/internal/store/lua"
)

// maxReserved limits the capacity that is reserved for a decoded table, because the input may claim
// a length that it does not have.
const maxReserved = 16

// msgpackUnpack decodes up to limit values, starting at offset. It pushes the next offset, or -1 at
// the end of the input, and then the values. If limit and offset are both 0, it pushes all values
// and no offset.
func msgpackUnpack(s *lua.State, limit, offset int) {
	data := s.CheckString(1)
	switch {
	// The message calls the input's length the limit, because Redis's message does.
	case limit < 0 || offset < 0:
		s.Errorf("Invalid request to unpack with offset of %d and limit of %d.", offset, len(data))
	case offset > len(data):
		s.Errorf("Start offset %d greater than input length %d.", offset, len(data))
	}
	u, all := unpacker{s, data[offset:]}, limit == 0 && offset == 0
	values := make([]lua.Value, 0, 4)
	for u.rest != "" && (all || len(values) < limit) {
		if !s.CanPush(len(values) + 1) {
			s.Errorf("stack overflow (too many return values at once; " +
				"use unpack_one or unpack_limit instead.)")
		}
		s.Step(itemSteps)
		values = append(values, u.value(1))
	}
	switch {
	case all:
	case u.rest == "":
		s.Push(lua.Int(-1))
	default:
		s.Push(lua.Int(len(data) - len(u.rest)))
	}
	s.Push(values...)
}

type unpacker struct {
	s    *lua.State
	rest string
}

func (u *unpacker) take(n uint64) (field string) {
	if n > uint64(len(u.rest)) {
		u.s.Errorf("Missing bytes in input.")
	}
	field, u.rest = u.rest[:n], u.rest[n:]
	return field
}

func (u *unpacker) unsigned(size int) uint64 { return getInteger(u.take(uint64(size)), true) }

func (u *unpacker) value(depth int) lua.Value {
	u.s.Step(itemSteps)
	switch tag := u.take(1)[0]; {
	case tag < tagFixMap || tag >= tagNegative:
		return lua.Int(int(int8(tag)))
	case tag < tagFixArray:
		return u.mapping(uint64(tag-tagFixMap), depth)
	case tag < tagFixStr:
		return u.array(uint64(tag-tagFixArray), depth)
	case tag < tagNil:
		return substring(u.s, u.take(uint64(tag-tagFixStr)))
	case tag == tagFalse || tag == tagTrue:
		return lua.Bool(tag == tagTrue)
	case tag == tagFloat32:
		return lua.Number(float64(math.Float32frombits(uint32(u.unsigned(4)))))
	case tag == tagFloat64:
		return lua.Number(math.Float64frombits(u.unsigned(8)))
	case tagUint8 <= tag && tag < tagInt8: // as in Redis, 2^63 and above become negative
		return lua.Number(float64(int64(u.unsigned(1 << (tag - tagUint8)))))
	case tagInt8 <= tag && tag <= tagInt64:
		size := 1 << (tag - tagInt8)
		return lua.Number(float64(signExtend(u.unsigned(size), size)))
	case tag >= tagMap16:
		return u.mapping(u.unsigned(2<<(tag-tagMap16)), depth)
	case tag >= tagArray16:
		return u.array(u.unsigned(2<<(tag-tagArray16)), depth)
	case tag >= tagStr8:
		return substring(u.s, u.take(u.unsigned(1<<(tag-tagStr8))))
	case tag != tagNil:
		u.s.Errorf("Bad data format in input.")
	}
	return lua.Nil
}

func (u *unpacker) newTable(elements, entries uint64, depth int) *lua.Table {
	u.s.Step(nestingSteps)
	if depth >= maxNesting {
		u.s.Errorf("stack overflow (in function mp_decode_to_lua_array)")
	}
	return u.s.NewTable(int(min(elements, maxReserved)), int(min(entries, maxReserved)))
}

func (u *unpacker) array(n uint64, depth int) lua.Value {
	t := u.newTable(n, 0, depth)
	for range n {
		u.s.Append(t, u.value(depth+1))
	}
	return t.Value()
}

func (u *unpacker) mapping(n uint64, depth int) lua.Value {
	t := u.newTable(0, n, depth)
	for range n {
		u.s.Set(t, u.value(depth+1), u.value(depth+1))
	}
	return t.Value()
}
