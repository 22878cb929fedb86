package library

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
)

func stringLibrary() lua.Fields {
	gmatch := lua.Func(stringGmatch)
	return lua.Fields{
		"byte":    lua.Func(stringByte),
		"char":    lua.Func(stringChar),
		"dump":    lua.Func(stringDump),
		"find":    lua.Func(stringFind),
		"format":  lua.Func(stringFormat),
		"gfind":   gmatch,
		"gmatch":  gmatch,
		"gsub":    lua.Func(stringGsub),
		"len":     lua.Func(func(s *lua.State) { s.Push(lua.Int(len(s.CheckString(1)))) }),
		"lower":   transform(func(text []byte) { flipCase(text, 'A') }),
		"match":   lua.Func(stringMatch),
		"rep":     lua.Func(stringRep),
		"reverse": transform(slices.Reverse[[]byte]),
		"sub":     lua.Func(stringSub),
		"upper":   transform(func(text []byte) { flipCase(text, 'a') }),
	}
}

// position converts i, a Lua position in text, to the range from 0 to len(text)+1. A negative i
// counts from the end of text.
func position(text string, i int64) int {
	end := int64(len(text)) + 1
	if i < 0 {
		i += end
	}
	return int(max(0, min(i, end)))
}

// between returns the bytes from position first to position last.
func between(text string, first, last int64) string {
	start, end := max(position(text, first), 1)-1, min(position(text, last), len(text))
	return text[start:max(start, end)]
}

func stringSub(s *lua.State) {
	s.Push(substring(s, between(s.CheckString(1), s.CheckInt64(2), s.OptInt64(3, -1))))
}

func stringByte(s *lua.State) {
	text, first := s.CheckString(1), s.OptInt64(2, 1)
	text = between(text, first, s.OptInt64(3, first))
	if !s.CanPush(len(text)) {
		s.Errorf("stack overflow (string slice too long)")
	}
	for i := range len(text) {
		s.Push(lua.Int(int(text[i])))
	}
}

func stringChar(s *lua.State) {
	out := newBuffer(s)
	for i := 1; i <= s.NumArgs(); i++ {
		c := s.CheckInt(i)
		if c < 0 || c > 255 {
			s.ArgError(i, "invalid value")
		}
		out.writeByte(byte(c))
	}
	s.Push(out.value())
}

// stringDump implements string.dump, but returns only the signature that begins a binary chunk. As
// in Redis, scripts cannot load binary chunks anyway.
func stringDump(s *lua.State) {
	s.CheckFunction(1)
	s.Push(s.String("\x1bLuaQ"))
}

func stringRep(s *lua.State) {
	text, n := s.CheckString(1), max(s.CheckInt(2), 0)
	s.Step(bufferSteps)
	s.AllocString(len(text) * n)
	s.Push(s.String(strings.Repeat(text, n)))
}

// transform returns a Lua library function that copies its string argument, applies change to the
// copy, and returns the copy.
func transform(change func(text []byte)) lua.Value {
	return lua.Func(func(s *lua.State) {
		text, out := s.CheckString(1), newBuffer(s)
		examine(s, len(text))
		piece := out.extend(len(text))
		copy(piece, text)
		change(piece)
		s.Push(out.value())
	})
}

// flipCase converts the ASCII letters in text to upper case if first is 'a', and to lower case if
// first is 'A'.
func flipCase(text []byte, first byte) {
	for i, c := range text {
		var flip byte
		if c-first < 26 {
			flip = 1
		}
		text[i] = c ^ flip<<5
	}
}
