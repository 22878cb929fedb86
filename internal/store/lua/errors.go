package lua

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
)

// Error is a Lua error: one that pcall can catch.
type Error struct {
	Value  Value
	Source string // the chunk name of the innermost Lua function, such as "@user_script"
	Line   int    // the line in the innermost Lua function; 0 if none was running
}

// Error returns the value if it is a string or a number, and otherwise names its type.
func (e *Error) Error() string {
	if text, ok := e.Value.AsString(); ok {
		return text
	}
	if n, ok := e.Value.AsNumber(); ok {
		return FormatNumber(n)
	}
	return "(error object is a " + e.Value.Type().String() + " value)"
}

// abort is the panic that ends a run.
type abort struct{ cause error }

// Abort ends the run, and makes Run return err. The script cannot catch it.
func (s *State) Abort(err error) { panic(abort{err}) }

// Raise raises v as a Lua error.
func (s *State) Raise(v Value) {
	s.Step(errorSteps)
	e := &Error{Value: v}
	for _, f := range slices.Backward(s.frames) {
		if f.closure != nil {
			e.Source, e.Line = f.closure.proto.chunkName, int(f.instruction().line)
			break
		}
	}
	s.raising = true
	panic(e)
}

// Errorf raises a Lua error with a formatted message. The message begins with the source position
// of the Lua code that called the running Go function.
func (s *State) Errorf(format string, args ...any) { s.raiseAt(1, fmt.Sprintf(format, args...)) }

// fail raises a Lua error. If a Lua function is running, the message begins with its source
// position.
func (s *State) fail(message string) { s.raiseAt(0, message) }

func (s *State) raiseAt(level int, message string) {
	position := s.position(level)
	s.AllocString(len(position) + len(message))
	s.Raise(s.String(position + message))
}

// position returns "chunk:line: " for a call in progress: level 0 is the running function, 1 its
// caller, and so on. It returns "" for a Go function, and for a function whose frame a tail call
// has replaced.
func (s *State) position(level int) string {
	i := len(s.frames) - 1
	for ; i >= 0 && level > 0; i-- {
		level -= 1 + s.frames[i].tailCalls
	}
	if i < 0 || level < 0 || s.frames[i].closure == nil {
		return ""
	}
	f := &s.frames[i]
	line := strconv.Itoa(int(f.instruction().line))
	return displayName(f.closure.proto.chunkName, 60) + ":" + line + ": "
}

// Try calls body, and returns the Lua error that ended it, or nil. It does not catch an exceeded
// limit or an Abort.
func (s *State) Try(body func()) (caught *Error) {
	frames, top, held, depth := len(s.frames), s.top, s.held, s.depth
	defer func() {
		// Recover only Lua errors, and let an abort pass. If each nested Try recovered an abort and
		// panicked again, unwinding would take quadratic time.
		if !s.raising {
			return
		}
		s.raising = false
		cause := recover()
		if caught, _ = cause.(*Error); caught == nil {
			panic(cause)
		}
		s.Step(unwindSteps * (s.depth - depth))
		s.frames, s.top, s.held, s.depth = s.frames[:frames], top, held, depth
	}()
	body()
	return nil
}

// TryCall is like Try, but declares that the running Go function holds no values outside the Lua
// stack while body runs (it is "transparent"). A census can then free the garbage of the functions
// that body calls.
func (s *State) TryCall(body func()) *Error {
	s.frame().began = transparent
	err := s.Try(body)
	s.frame().began = s.allocated()
	return err
}

// noRegister stands for an operand that is not in a register, and so has no name.
const noRegister = -1

// operandName returns the name of an operand of the frame's current instruction, or "?".
func (f *frame) operandName(register int32) operandName {
	if f.closure != nil {
		names, pc := f.closure.proto.names, int32(f.pc-1)
		i := sort.Search(len(names), func(i int) bool { return names[i].pc >= pc })
		for ; i < len(names) && names[i].pc == pc; i++ {
			if names[i].register == register {
				return names[i]
			}
		}
	}
	return operandName{name: "?"}
}

// calleeName returns the name by which the running Go function was called, or "?".
func (s *State) calleeName() operandName {
	if caller := &s.frames[max(0, len(s.frames)-2)]; caller.closure != nil {
		switch in := caller.instruction(); in.op {
		case opCall, opTailCall:
			return caller.operandName(in.a)
		case opIterate:
			return operandName{kind: localName, name: "(for generator)"}
		}
	}
	return operandName{name: "?"}
}

// failOperand raises the error for an operand of the wrong type.
func (s *State) failOperand(action string, v Value, register int32) {
	subject := "a " + v.Type().String() + " value"
	if n := s.frame().operandName(register); n.kind != noName {
		subject = n.kind.String() + " '" + n.name + "' (" + subject + ")"
	}
	s.fail("attempt to " + action + " " + subject)
}
