package lua

import "github.com/drystone-store/drystone/internal/store/lua/portable"

// MaxValues is the limit that CanPush applies to the sum of a Go function's arguments and results.
const MaxValues = 8000

// NumArgs returns the number of arguments of the running Go function.
func (s *State) NumArgs() int { return s.frame().args }

// Args returns all arguments. The caller must not change the slice or keep it after returning.
func (s *State) Args() []Value {
	f := s.frame()
	return s.stack[f.base : f.base+f.args : f.base+f.args]
}

// Arg returns argument i, counted from 1, or nil if there are fewer.
func (s *State) Arg(i int) Value {
	if f := s.frame(); i <= f.args {
		return s.stack[f.base+i-1]
	}
	return Nil
}

// Push adds values to the results of the running Go function, and counts one step for each.
func (s *State) Push(values ...Value) {
	s.Step(len(values))
	s.hold(len(values) * slotBytes)
	t := s.thread
	first := t.top
	t.top += len(values)
	t.reserve(t.top)
	for i := range values {
		t.stack[first+i] = values[i]
	}
}

// CanPush reports whether n more results stay within MaxValues.
func (s *State) CanPush(n int) bool { return n <= MaxValues-(s.top-s.frame().base) }

// ArgError raises "bad argument #i to 'name' (problem)".
func (s *State) ArgError(i int, problem string) {
	callee := s.calleeName()
	if callee.kind == methodName {
		if i--; i == 0 {
			s.Errorf("calling '%s' on bad self (%s)", callee.name, problem)
		}
	}
	s.Errorf("bad argument #%d to '%s' (%s)", i, callee.name, problem)
}

// TypeError raises the error for an argument that does not have the expected type.
func (s *State) TypeError(i int, expected string) {
	got := "no value"
	if i <= s.NumArgs() {
		got = s.Arg(i).Type().String()
	}
	s.ArgError(i, expected+" expected, got "+got)
}

// CheckAny returns argument i, which may be nil but must be given.
func (s *State) CheckAny(i int) Value {
	if i > s.NumArgs() {
		s.ArgError(i, "value expected")
	}
	return s.Arg(i)
}

// CheckTable returns argument i, which must be a table.
func (s *State) CheckTable(i int) *Table {
	t, ok := s.Arg(i).AsTable()
	if !ok {
		s.TypeError(i, "table")
	}
	return t
}

// CheckFunction returns argument i, which must be a function.
func (s *State) CheckFunction(i int) Value {
	if s.Arg(i).Type() != TypeFunction {
		s.TypeError(i, "function")
	}
	return s.Arg(i)
}

// CheckString returns argument i, which must be a string or a number.
func (s *State) CheckString(i int) string {
	text, ok := s.ToString(s.Arg(i))
	if !ok {
		s.TypeError(i, "string")
	}
	return text
}

// CheckNumber returns argument i, which must be a number or a string that spells one.
func (s *State) CheckNumber(i int) float64 {
	n, ok := s.ToNumber(s.Arg(i))
	if !ok {
		s.TypeError(i, "number")
	}
	return n
}

// CheckInt64 is like CheckNumber, but truncates the number with portable.Int64.
func (s *State) CheckInt64(i int) int64 { return portable.Int64(s.CheckNumber(i)) }

// CheckInt is like CheckInt64, but keeps only the low 32 bits, as a signed integer.
func (s *State) CheckInt(i int) int { return int(int32(s.CheckInt64(i))) }

// OptInt is like CheckInt, but returns fallback for a nil or missing argument.
func (s *State) OptInt(i, fallback int) int {
	if s.Arg(i).IsNil() {
		return fallback
	}
	return s.CheckInt(i)
}

// OptInt64 is like CheckInt64, but returns fallback for a nil or missing argument.
func (s *State) OptInt64(i int, fallback int64) int64 {
	if s.Arg(i).IsNil() {
		return fallback
	}
	return s.CheckInt64(i)
}

// OptString is like CheckString, but returns fallback for a nil or missing argument.
func (s *State) OptString(i int, fallback string) string {
	if s.Arg(i).IsNil() {
		return fallback
	}
	return s.CheckString(i)
}
