package library

import (
	"math"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
)

// The tags of MessagePack. A tag is the first byte of a value, and gives its type. The wider forms
// of a type have consecutive tags: tagUint8+1 is uint16, tagUint8+2 is uint32, and so on.
const (
	tagFixMap   = 0x80
	tagFixArray = 0x90
	tagFixStr   = 0xa0
	tagNil      = 0xc0
	tagFalse    = 0xc2
	tagTrue     = 0xc3
	tagFloat32  = 0xca
	tagFloat64  = 0xcb
	tagUint8    = 0xcc
	tagInt8     = 0xd0
	tagInt64    = 0xd3
	tagStr8     = 0xd9
	tagArray16  = 0xdc
	tagMap16    = 0xde
	tagNegative = 0xe0
)

// maxPackDepth limits the nesting of packed tables. A table that is nested deeper is packed as nil.
const maxPackDepth = 16

func msgpackLibrary() lua.Fields {
	return lua.Fields{
		"_NAME":        lua.String("cmsgpack"),
		"_VERSION":     lua.String("lua-cmsgpack 0.4.0"),
		"pack":         lua.Func(msgpackPack),
		"unpack":       lua.Func(func(s *lua.State) { msgpackUnpack(s, 0, 0) }),
		"unpack_one":   lua.Func(func(s *lua.State) { msgpackUnpack(s, 1, s.OptInt(2, 0)) }),
		"unpack_limit": lua.Func(func(s *lua.State) { msgpackUnpack(s, s.CheckInt(2), s.OptInt(3, 0)) }),
	}
}

type packer struct{ buffer }

func msgpackPack(s *lua.State) {
	switch {
	case s.NumArgs() == 0:
		s.ArgError(0, "MessagePack pack needs input.")
	case !s.CanPush(s.NumArgs()):
		s.ArgError(0, "Too many arguments for MessagePack pack.")
	}
	p := packer{newBuffer(s)}
	for _, v := range s.Args() {
		p.pack(v, 1)
	}
	s.Push(p.value())
}

func (p *packer) pack(v lua.Value, depth int) {
	p.s.Step(itemSteps)
	if text, ok := v.AsString(); ok {
		if len(text) < 32 {
			p.writeByte(tagFixStr + byte(len(text)))
		} else {
			p.unsigned(tagStr8, 1, uint64(len(text)))
		}
		p.write(text)
	} else if x, ok := v.AsNumber(); ok {
		p.number(x)
	} else if t, ok := v.AsTable(); ok && depth <= maxPackDepth {
		p.table(t, depth)
	} else if v == lua.True {
		p.writeByte(tagTrue)
	} else if v == lua.False {
		p.writeByte(tagFalse)
	} else {
		p.writeByte(tagNil)
	}
}

// tagged writes a tag and the low size bytes of n.
func (p *packer) tagged(tag byte, size int, n uint64) {
	piece := p.extend(1 + size)
	piece[0] = tag
	putInteger(piece[1:], n, true)
}

// unsigned writes n in the narrowest form that holds it. tag and size describe the narrowest form
// to try. Each wider form has the next tag, and twice the size.
func (p *packer) unsigned(tag byte, size int, n uint64) {
	for n>>(8*size) != 0 {
		tag, size = tag+1, 2*size
	}
	p.tagged(tag, size, n)
}

func (p *packer) number(x float64) {
	switch n := portable.Int64(x); {
	case float64(n) != x:
		if short := portable.Bits32(x); float64(math.Float32frombits(short)) == x {
			p.tagged(tagFloat32, 4, uint64(short))
		} else {
			p.tagged(tagFloat64, 8, portable.Bits(x))
		}
	case n >= 128:
		p.unsigned(tagUint8, 1, uint64(n))
	case n >= -32:
		p.writeByte(byte(n))
	default:
		tag, size := byte(tagInt8), 1
		for signExtend(uint64(n), size) != n {
			tag, size = tag+1, 2*size
		}
		p.tagged(tag, size, uint64(n))
	}
}

func (p *packer) table(t *lua.Table, depth int) {
	p.s.Step(nestingSteps)
	keys, length := shape(p.s, t)
	if keys == length {
		p.header(tagFixArray, tagArray16, length)
		for i := range length {
			p.pack(p.s.GetInt(t, i+1), depth+1)
		}
		return
	}
	p.header(tagFixMap, tagMap16, keys)
	for k, v := range p.s.All(t) {
		p.pack(k, depth+1)
		p.pack(v, depth+1)
	}
}

func (p *packer) header(shortTag, longTag byte, n int) {
	if n < 16 {
		p.writeByte(shortTag + byte(n))
	} else {
		p.unsigned(longTag, 2, uint64(n))
	}
}
