package lua

import (
	"fmt"
	"strings"
)

// Program is a compiled source. It is immutable.
type Program struct{ main function }

// Value returns the program's main function.
func (p *Program) Value() Value { return Value{ref: &p.main} }

// Compile compiles a source, or returns its first syntax error. If chunkName is "@name" or "=name",
// error messages refer to the source as "name". The caller must limit the source's length: see
// CompileCost.
func Compile(chunkName, source string) (program *Program, err error) {
	defer func() {
		switch e := recover().(type) {
		case nil:
		case syntaxError:
			err = fmt.Errorf("%s:%d: %s", displayName(chunkName, 80), e.line, e.message)
		default:
			panic(e)
		}
	}()
	return &Program{function{proto: compile(parse(source), chunkName)}}, nil
}

// displayName shortens a chunk's name to less than width bytes, for an error message.
func displayName(name string, width int) string {
	if file, ok := strings.CutPrefix(name, "@"); ok {
		if excess := len(file) - (width - 8); excess > 0 {
			return "..." + file[excess:]
		}
		return file
	}
	if strings.HasPrefix(name, "=") {
		return name[1:min(len(name), width)]
	}
	shown := name[:min(len(name), width-17)]
	if i := strings.IndexAny(shown, "\r\n"); i >= 0 {
		shown = shown[:i]
	}
	if len(shown) < len(name) {
		shown += "..."
	}
	return `[string "` + shown + `"]`
}

// prototype is a compiled function, which all its closures share.
type prototype struct {
	code      []instruction
	constants []Value
	sources   []int32 // the operands of the opLoads instructions
	functions []*prototype
	groups    []closureGroup // the closure groups of the opClosures instructions
	// captures has the origin of each upvalue: r for the outer function's register r, or ^i for the
	// outer function's upvalue i.
	captures   []int16
	names      []operandName // the operands' names for error messages, sorted by instruction
	chunkName  string
	parameters int
	variadic   bool
	registers  int
	width      int // the stack slots that a call is charged for; see meter.go
}

// instruction is an operation of the register machine. In the comments on opcodes, A, B and C are
// the values of registers, and a, b and c are the fields themselves. An operand that is only read
// may also be a constant: a negative field x stands for constants[^x].
type instruction struct {
	op      opcode
	when    bool  // a test instruction jumps if its outcome equals this
	steps   int32 // the cost of the statements that begin at this instruction
	a, b, c int32
	line    int32
}

// allValues can replace a count in an instruction. As a number of results, it means that all
// results are kept. As a number of inputs, it means all registers up to the last result of the
// previous instruction.
const allValues = -1

type opcode uint8

const (
	opNothing     opcode = iota
	opMove               // A = B
	opLoads              // the registers from a on = the operands sources[b:c]
	opClear              // b registers from a on = nil
	opNewCell            // A = a cell that holds A
	opGetCell            // A = the value in the cell B
	opSetCell            // the value in the cell A = B
	opGetUpvalue         // A = upvalue b
	opSetUpvalue         // upvalue a = B
	opGetGlobal          // A = _G[B]
	opSetGlobal          // _G[A] = B
	opGetIndex           // A = B[C]
	opGetItem            // A = B[c+1], as in KEYS[1]
	opSetIndex           // A[B] = C
	opMethod             // A = B[C], and register a+1 = B, to prepare a method call
	opNewTable           // A = a table for b positional items and c pairs
	opSetItems           // A[c+1], A[c+2] and so on = the b registers after a
	opClosure            // A = a closure of functions[b]
	opCellClosure        // A = a cell with a closure of functions[b], which may capture the cell
	opClosures           // creates all closures of groups[b], and skips their own instructions
	opVararg             // c registers from a on = the function's variadic arguments
	opArgTable           // A = {n = select('#', ...), ...}
	opAdd                // A = B + C
	opSubtract           // A = B - C
	opMultiply           // A = B * C
	opDivide             // A = B / C
	opModulo             // A = B % C
	opPower              // A = B ^ C
	opNegate             // A = -B
	opNot                // A = not B
	opLength             // A = #B
	opConcat             // A = the registers b to c, concatenated
	opCall               // c registers from a on = A(the b registers after a)
	opTailCall           // like opCall, but a Lua function takes over the frame
	opReturn             // return b registers from a on

	// These opcodes jump to the instruction at position a. The four tests among them jump only if
	// their outcome equals instruction.when.
	opJump
	opTest       // tests B
	opEqual      // tests B == C
	opLess       // tests B < C
	opLessEqual  // tests B <= C
	opStartCount // checks a numeric loop's start, limit and step (registers b to b+2), and jumps
	opCount      // jumps if the numeric loop at b continues; its variable is register b+3
	opIterate    // jumps if the generic loop at b continues; its c variables begin at register b+3

	// These opcodes occur only in the syntax tree. The compiler rewrites them as opEqual, opLess and
	// opLessEqual.
	opNotEqual
	opGreater
	opGreaterEqual
)

// operandName records the variable that an instruction's operand came from, for error messages.
type operandName struct {
	pc, register int32
	kind         nameKind
	name         string
}

type nameKind uint8

const (
	noName nameKind = iota
	localName
	upvalueName
	globalName
	fieldName
	methodName
)

func (k nameKind) String() string {
	return [...]string{"", "local", "upvalue", "global", "field", "method"}[k]
}
