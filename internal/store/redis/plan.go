package redis

import (
	"bytes"
	"math"
	"slices"
	"strconv"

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
	// NameOfCursor returns the name that a cursor of SCAN stands for, or "" to let the store find it.
	NameOfCursor(cursor uint64) string
}

// Plan is a command that is being turned into steps, which are operations, and a Format.
type Plan struct {
	parser
	Caller   Caller
	Cache    ScriptCache  // the scripts cached at the caller's node; may be nil
	MayBlock bool         // the caller can wait for an item
	Once     bool         // the command has an idempotency key, so it must be one write
	script   ScriptCaller // the Caller if it is a script, and otherwise nil

	Format Format
	// ValuePerStep is set if the reply is an array with the value of each step, as for MGET.
	ValuePerStep bool

	Blocks bool  // the command waits until there is an item, if MayBlock
	WaitMs int64 // the timeout of a command that blocks
	// Destination is the name to which a move that blocks will push, or "". See Doom.
	Destination string
	// Sequel, if set, runs after the step, which must run alone. If Format has written no reply,
	// Sequel adds the next step to an empty plan. It is set only if MayBlock.
	Sequel func(*Plan)
}

// parser reads the arguments of a command, for a plan or a handler.
type parser struct {
	Name string // the command's name, in lower case
	// Err is the first error of its methods, so their callers need not check each of them. A
	// ReplyError is the command's reply; any other means that it cannot even be queued.
	Err error

	strings *codec.Strings // allocates the strings of a script in chunks; nil for a connection
}

// str returns an argument as a string. In a script it shares its memory with others, like a string
// from an execution.Decoder.
func (p *parser) str(argument []byte) string {
	if p.strings == nil {
		return string(argument)
	}
	return p.strings.Of(argument)
}

// Fail records an error, unless an earlier error is recorded.
func (p *parser) Fail(err error) {
	if p.Err == nil {
		p.Err = err
	}
}

// Step adds the operation on data that takes this type of argument; see StepOf.
func (p *Plan) Step(argument any, f Format) { p.StepOf(dataOperations.Of(argument), argument, f) }

// StepOf adds an operation with its argument, if the caller may use it, and sets the format.
func (p *Plan) StepOf(o *execution.Operation, argument any, f Format) {
	if p.Err == nil {
		p.Err = p.Caller.AddStep(o, argument)
		p.Format = f
	}
}

// failIf replaces the plan's ReplyError by a read. Redis checks some arguments only once it has
// found the name, so the error is the reply only if that has the wanted type.
func failIf(p *Plan, name []byte, wanted keyspace.Type, absent func(ReplyWriter)) {
	invalid, ok := p.Err.(ReplyError)
	if !ok || LimitOfError(invalid) != "" && (p.script == nil || p.script.AbortsAtLimits()) {
		return
	}
	p.Err = nil
	addStep(p, Describe{Name: p.str(name)}, func(f *Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case r.Object.Type == 0:
			absent(f.ReplyWriter)
		case r.Object.Type == wanted:
			f.Error(string(invalid))
		default:
			f.Error(errWrongType)
		}
	})
}

// checkTypesFirst is like failIf for an error that is the reply unless one of some names exists
// with an unwanted type.
func checkTypesFirst(p *Plan, names [][]byte, wanted ...keyspace.Type) {
	invalid, ok := p.Err.(ReplyError)
	if !ok || len(names) > MaxMembers {
		return
	}
	format := func(f *Formatter) {
		text := string(invalid)
		for f.left() > 0 {
			if o := f.Next().Object; o != nil && o.Type != 0 && !slices.Contains(wanted, o.Type) {
				text = errWrongType
			}
		}
		f.Error(text)
	}
	p.Err = nil
	for _, name := range names {
		addStep(p, Describe{Name: p.str(name)}, format)
	}
}

// value checks an argument that will be stored, and returns it.
func (p *Plan) value(argument []byte) []byte {
	p.Fail(p.Caller.CheckValue(len(argument)))
	return argument
}

// Integer returns an integer argument.
func (p *parser) Integer(argument []byte) int64 {
	return p.IntegerFrom(math.MinInt64, argument, errNotAnInteger)
}

// IntegerFrom returns an integer argument. It fails with err if that is invalid or below minimum.
func (p *parser) IntegerFrom(minimum int64, argument []byte, err ReplyError) int64 {
	n, ok := ParseInteger(argument)
	if !ok || n < minimum {
		p.Fail(err)
	}
	return n
}

// end reads LEFT or RIGHT.
func (p *parser) end(argument []byte) keyspace.End {
	if Is(argument, "right") {
		return keyspace.Bottom
	}
	if !Is(argument, "left") {
		p.Fail(ErrSyntax)
	}
	return keyspace.Top
}

// foreverMs is the wait of a timeout of 0: a hundred years.
const foreverMs = 100 * 365 * 24 * 3600 * 1000

// readTimeout reads the timeout of a blocking command, in seconds.
func readTimeout(p *Plan, argument []byte) {
	seconds, err := strconv.ParseFloat(string(argument), 64)
	switch {
	case err != nil || math.IsNaN(seconds) || bytes.ContainsRune(argument, '_'):
		p.Fail(ReplyError("ERR timeout is not a float or out of range"))
	case seconds < 0:
		p.Fail(ReplyError("ERR timeout is negative"))
	case seconds*1000 > math.MaxInt64:
		p.Fail(ReplyError("ERR timeout is out of range"))
	case seconds == 0 || seconds > foreverMs/1000:
		p.WaitMs = foreverMs
	default:
		p.WaitMs = int64(math.Ceil(seconds * 1000))
	}
	p.Blocks = true
}

// timeUnit is how a command or an option gives a time.
type timeUnit struct {
	mode ExpiryMode
	ms   int64
}

var (
	inSeconds      = timeUnit{After, 1000}
	inMilliseconds = timeUnit{After, 1}
	atSecond       = timeUnit{At, 1000}
	atMillisecond  = timeUnit{At, 1}
)

// readExpiry reads a time. It fails if that is below minimum, or overflows as a Unix time in ms.
func readExpiry(p *Plan, unit timeUnit, argument []byte, minimum int64) Expiry {
	n, maximum := p.Integer(argument), int64(math.MaxInt64)
	if unit.mode == After {
		maximum -= p.Caller.UnixMs()
	}
	if n < minimum || n > maximum/unit.ms || n < math.MinInt64/unit.ms {
		p.Fail(ReplyError("ERR invalid expire time in '" + p.Name + "' command"))
	}
	return Expiry{Mode: unit.mode, Ms: n * unit.ms}
}

// Is reports whether an argument equals a lower-case word, ignoring case.
func Is(argument []byte, word string) bool {
	if len(argument) != len(word) {
		return false
	}
	for i, b := range argument {
		if lower(b) != word[i] {
			return false
		}
	}
	return true
}

func lower(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}
