package redis

import (
	"math"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Caller is the connection or the script that runs a command.
type Caller interface {
	// AddStep adds an operation to the command, or returns why the caller may not use it.
	AddStep(o *execution.Operation, argument any) error
	// Access returns the permissions of the caller's token.
	Access() Access
	// CheckValue returns an error if a value of this size cannot be stored.
	CheckValue(bytes int) error
	// CheckHashValue is like CheckValue, for the value of a field in a hash.
	CheckHashValue(bytes int) error
	// UnixMs returns the wall-clock time.
	UnixMs() int64
	// Seed returns a random seed, so that two reads of the same state make different random choices.
	Seed() uint64
	// NameOfCursor returns the name at which a SCAN with this cursor continues. If it returns "", the
	// store looks the name up itself.
	NameOfCursor(cursor uint64) string
}

// Plan collects the result of parsing a command: the operations to execute (its steps), and the
// Format that will write its reply.
type Plan struct {
	Parser
	Caller   Caller
	Cache    ScriptCache  // the scripts cached at the caller's node; may be nil
	MayBlock bool         // the caller can wait for an item
	Once     bool         // the command has an idempotency key, so it must be one write
	Script   ScriptCaller // the Caller if it is a script, and otherwise nil

	Format Format
	// ValuePerStep is set if the reply is an array with the value of each step, as for MGET.
	ValuePerStep bool

	Blocks bool  // wait until there is an item; applies only if MayBlock is true
	WaitMs int64 // the timeout of a command that blocks
	// Destination is the list to which a blocking move, such as BLMOVE, will push, or "". See
	// FailAfterShortWait.
	Destination string
	// FollowUp is set for a command that may need several requests to the store, such as a blocking
	// XREAD, and only if MayBlock is true. The connection executes the plan's step as a request of its
	// own, and then calls FollowUp with an empty plan. If Format has not written the reply yet,
	// FollowUp adds the next step to that plan.
	FollowUp func(*Plan)
}

// Parser reads the arguments of a command, for a plan or a handler.
type Parser struct {
	Name string // the command's name, in lower case
	// Err is the first error of the Parser's methods, so that a caller needs only one check. A
	// ReplyError becomes the command's reply. Any other error rejects the command at once, so that a
	// MULTI does not queue it.
	Err error

	Strings *codec.Strings // allocates the strings of a script in chunks; nil for a connection
}

// StringOf returns an argument as a string. In a script the string shares an allocation with other
// strings, like a string from an execution.Decoder.
func (p *Parser) StringOf(argument []byte) string {
	if p.Strings == nil {
		return string(argument)
	}
	return p.Strings.Of(argument)
}

// Fail records an error, unless an earlier error is recorded.
func (p *Parser) Fail(err error) {
	if p.Err == nil {
		p.Err = err
	}
}

// Step is like StepOf, but finds the operation by the type of argument.
func (p *Plan) Step(argument any, f Format) { p.StepOf(dataOperations.Of(argument), argument, f) }

// StepOf adds an operation with its argument, if the caller may use it, and sets the format.
func (p *Plan) StepOf(o *execution.Operation, argument any, f Format) {
	if p.Err == nil {
		p.Err = p.Caller.AddStep(o, argument)
		p.Format = f
	}
}

// StoredValue returns an argument that will be stored as a value. It fails the plan if the argument
// is too large.
func (p *Plan) StoredValue(argument []byte) []byte {
	p.Fail(p.Caller.CheckValue(len(argument)))
	return argument
}

// Integer returns an integer argument.
func (p *Parser) Integer(argument []byte) int64 {
	return p.IntegerAtLeast(math.MinInt64, argument, errNotAnInteger)
}

// IntegerAtLeast returns an integer argument. It fails with err if the argument is not an integer
// or below minimum.
func (p *Parser) IntegerAtLeast(minimum int64, argument []byte, err ReplyError) int64 {
	n, ok := ParseInteger(argument)
	if !ok || n < minimum {
		p.Fail(err)
	}
	return n
}

// End parses LEFT or RIGHT, and returns that end of a list.
func (p *Parser) End(argument []byte) keyspace.End {
	if Is(argument, "right") {
		return keyspace.Bottom
	}
	if !Is(argument, "left") {
		p.Fail(ErrSyntax)
	}
	return keyspace.Top
}

// ForeverMs is how long a command with a timeout of 0 blocks: a hundred years.
const ForeverMs = 100 * 365 * 24 * 3600 * 1000

// Is reports whether an argument equals a lower-case word, ignoring case.
func Is(argument []byte, word string) bool {
	if len(argument) != len(word) {
		return false
	}
	for i, b := range argument {
		if lowerASCII(b) != word[i] {
			return false
		}
	}
	return true
}

func lowerASCII(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}

// ScriptCache holds the scripts that clients with read-only tokens have loaded, because these
// clients cannot store scripts through the log. Each node has its own cache, which is not
// replicated, so only reads may depend on it.
type ScriptCache interface {
	Load(digest string, text []byte) error
	Get(digest string) (text []byte, found bool)
	Flush()
}

// These are the formats of a blocking move, such as BLMOVE. They differ in their reply after a
// timeout.
var (
	FormatBlockingMove  = newMoveFormat(ReplyWriter.NullArray)
	formatWrongTypeMove = newMoveFormat(func(w ReplyWriter) { w.Error(ErrWrongType) })
)

func newMoveFormat(timedOut func(ReplyWriter)) Format {
	return func(f *Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case len(r.Values) == 0:
			timedOut(f.ReplyWriter)
		default:
			f.Value(r)
		}
	}
}

// DoomedWaitMs is how long a blocking move waits before it fails, if its destination is not a list.
// Redis would wait until an item arrives in the source, and fail only then. Here another client may
// take that item first, so a move that kept waiting might never report the error.
const DoomedWaitMs = 1000

// FailAfterShortWait makes a blocking move time out after DoomedWaitMs, with the error WRONGTYPE.
// Call it if Destination is not a list.
func (p *Plan) FailAfterShortWait() {
	p.WaitMs = DoomedWaitMs
	p.Format = formatWrongTypeMove
}
