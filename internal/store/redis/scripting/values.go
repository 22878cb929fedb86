package scripting

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// This file converts a script's result to RESP, and has helpers that build Lua values.

// maxReplyDepth bounds the nesting of a script's result, which may be cyclic.
const maxReplyDepth = 1000

func newString(s *lua.State, b []byte) lua.Value {
	s.AllocString(len(b))
	return s.StringOf(b)
}

// newTaggedTable returns the table {tag = v}, such as {ok = "OK"}. Scripts use such tables for the
// RESP types that Lua lacks.
func newTaggedTable(s *lua.State, tag string, v lua.Value) lua.Value {
	t := s.NewTable(0, 1)
	s.SetString(t, tag, v)
	return t.Value()
}

// appendDouble appends a number with all its digits. Every NaN becomes "-nan", because its real
// sign depends on the processor.
func appendDouble(s *lua.State, dst []byte, n float64) []byte {
	if math.IsNaN(n) {
		return append(dst, "-nan"...)
	} else if n != math.Trunc(n) || math.Abs(n) >= 1e17 {
		s.Step(floatSteps)
	}
	return redis.AppendScore(dst, n)
}

// reserveResult charges for adding the given number of bytes to the script's result, and ends the
// script if the result would become too large.
func (in *interpreter) reserveResult(bytes int) {
	in.state.Alloc(bytes)
	if len(in.result.Bytes())+bytes > in.maxResultBytes {
		in.state.Abort(errLargeReply)
	}
	in.result.Grow(bytes, in.maxResultBytes)
}

// writeValue writes a script's result, without calling metamethods.
func (in *interpreter) writeValue(v lua.Value, depth int) {
	w := &in.result
	text, isString := v.AsString()
	in.state.Step(elementSteps)
	in.reserveResult(len(text))
	n, isNumber := v.AsNumber()
	t, isTable := v.AsTable()
	switch {
	case isString:
		w.String(text)
	case isNumber:
		w.Integer(portable.Int64(n))
	case isTable && depth == maxReplyDepth:
		w.Error("ERR reached lua stack limit")
	case isTable:
		if !in.writeTagged(t, depth+1) {
			in.writeList(t, depth+1)
		}
	case v.Type() == lua.TypeBoolean && in.command.writer.resp3:
		w.Boolean(v.Truthy())
	case v == lua.True:
		w.Integer(1)
	default:
		w.Null()
	}
}

// writeList writes the elements of a table up to the first nil.
func (in *interpreter) writeList(t *lua.Table, depth int) {
	count := 0
	for !in.state.GetInt(t, count+1).IsNil() {
		count++
	}
	in.result.Array(count)
	for i := range count {
		in.writeValue(in.state.GetInt(t, i+1), depth)
	}
}

// writeTagged writes a tagged table, such as {err = "…"}. It returns false for any other table.
func (in *interpreter) writeTagged(t *lua.Table, depth int) bool {
	s, w := in.state, &in.result
	if text, ok := s.GetString(t, "err").AsString(); ok {
		w.Error(in.toLine(text, "\r\n"))
	} else if text, ok := s.GetString(t, "ok").AsString(); ok {
		w.Status(in.toLine(text, ""))
	} else if n, ok := s.GetString(t, "double").AsNumber(); ok {
		w.Double(appendDouble(s, w.Scratch(), n))
	} else if text, ok := s.GetString(t, "big_number").AsString(); ok {
		w.BigNumber(in.toLine(text, ""))
	} else if format, text, ok := verbatimOf(s, t); ok {
		in.reserveResult(len(text))
		w.Verbatim(format, text)
	} else if entries, ok := s.GetString(t, "map").AsTable(); ok {
		w.Map(countEntries(s, entries))
		for key, value := range s.All(entries) {
			in.writeValue(key, depth)
			in.writeValue(value, depth)
		}
	} else if members, ok := s.GetString(t, "set").AsTable(); ok {
		w.Set(countEntries(s, members))
		for member := range s.All(members) {
			in.writeValue(member, depth)
		}
	} else {
		return false
	}
	return true
}

func verbatimOf(s *lua.State, t *lua.Table) (format, text string, ok bool) {
	if t, ok = s.GetString(t, "verbatim_string").AsTable(); ok {
		format, ok = s.GetString(t, "format").AsString()
	}
	if ok {
		text, ok = s.GetString(t, "string").AsString()
	}
	return format, text, ok
}

func countEntries(s *lua.State, t *lua.Table) (count int) {
	for range s.All(t) {
		count++
	}
	return count
}

var lineBreakReplacer = strings.NewReplacer("\r", " ", "\n", " ")

// toLine charges for a string in the result, and returns it as a single line. It first removes
// the characters in trailing from the end.
func (in *interpreter) toLine(text, trailing string) string {
	in.reserveResult(len(text))
	in.state.Step(len(text))
	return lineBreakReplacer.Replace(strings.TrimRight(cutAtNUL(text), trailing))
}

// cutAtNUL returns the part of text before its first NUL byte. Redis handles such text as a C
// string, which ends there.
func cutAtNUL(text string) string {
	text, _, _ = strings.Cut(text, "\x00")
	return text
}

// writeFailure writes an error that the script has not caught.
func (in *interpreter) writeFailure(e *lua.Error, digest string) {
	code, v := "ERR ", e.Value
	if t, ok := v.AsTable(); ok {
		code = ""
		v = in.state.GetString(t, "err")
		if v.Type() != lua.TypeString {
			v = lua.String("ERR unknown error")
		}
	}
	text, ok := in.state.ToString(v)
	if v.Type() == lua.TypeBoolean {
		text = strconv.FormatBool(v.Truthy())
	} else if !ok {
		text = v.Type().String()
	}
	in.result.Error(fmt.Sprintf("%s%s script: %s, on %s:%d.", code, in.toLine(text, ""), digest,
		in.toLine(e.Source, ""), e.Line))
}
