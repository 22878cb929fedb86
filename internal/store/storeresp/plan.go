package storeresp

import (
	"bytes"
	"math"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/store"
)

// plan is a command that is being added to a batch. A command's plan function either adds steps and
// sets format, or writes the reply to local. It must not keep its arguments.
type plan struct {
	conn   *conn
	batch  *batch
	name   string // of the command, in lower case
	local  *resp.Writer
	format format

	blocks bool          // outside MULTI, the command waits until there is an item
	wait   time.Duration // for at most this long

	arguments, content int // the number of the command's arguments, and their bytes
	// err is the first error of the methods below, so a plan function need not check each of them.
	err error
}

// makePlan plans a command. The caller must commit or discard the plan, also after an error. A
// replyError is the command's reply; any other error means that it could not be queued.
func (c *conn) makePlan(into *batch, cmd *command, arguments [][]byte) (*plan, error) {
	into.local.RESP3 = c.out.RESP3
	p := &c.plan
	*p = plan{conn: c, batch: into, name: cmd.name, local: &into.local}
	p.arguments = len(arguments) - 1
	for _, argument := range arguments[1:] {
		p.content += len(argument)
	}
	if err := c.checkContent(p.content); err != nil {
		return p, err
	}
	cmd.plan(p, arguments)
	return p, p.err
}

func (p *plan) commit() { p.batch.add(p.format) }

// discard removes the plan's steps from its batch.
func (p *plan) discard() {
	b := p.batch
	first, local := b.startOf(len(b.commands))
	b.encoded, b.steps = b.encoded[:b.offsetOf(first)], b.steps[:first]
	b.local.Truncate(local)
}

// fail sets the plan's error, unless it has one.
func (p *plan) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

// step adds the operation with an argument, if the caller may use it, and sets the format.
func (p *plan) step(argument any, f format) {
	if p.err != nil {
		return
	}
	b, o := p.batch, store.Redis.Of(argument)
	start := len(b.encoded)
	b.encoded = store.Redis.Encode(b.encoded, argument)
	narrowed, e := p.conn.principal.Authorize(&o.Description, b.encoded[start:])
	if e != nil {
		p.fail(e)
		return
	}
	if o.Narrow != nil {
		b.encoded = append(b.encoded[:start], narrowed...)
	}
	b.steps, p.format = append(b.steps, step{o, len(b.encoded)}), f
}

// failIf replaces the plan's replyError by a read. Redis checks some arguments only once it has
// found the name, so the error is the reply only if that has the wanted type.
func (p *plan) failIf(name []byte, wanted store.Type, absent func(*resp.Writer)) {
	invalid, ok := p.err.(replyError)
	if !ok {
		return
	}
	p.err = nil
	p.step(store.Describe{Name: string(name)}, func(f *formatter) {
		switch r := f.next(); {
		case f.failed(r):
		case r.Object.Type == 0:
			absent(f.Writer)
		case r.Object.Type == wanted:
			f.Error(string(invalid))
		default:
			f.Error(errWrongType)
		}
	})
}

// value checks an argument that will be stored, and returns it.
func (p *plan) value(argument []byte) []byte {
	if limit, ok := p.conn.server.Gateway.BodyLimit(gateway.Raw, uint64(len(argument))); !ok {
		p.fail(p.conn.valueTooLarge(limit))
	}
	return argument
}

func (p *plan) integer(argument []byte) int64 {
	return p.integerFrom(math.MinInt64, argument, errNotAnInteger)
}

// integerFrom returns an integer argument. It fails with err unless that is at least least.
func (p *plan) integerFrom(least int64, argument []byte, err replyError) int64 {
	n, ok := store.ParseInteger(argument)
	if !ok || n < least {
		p.fail(err)
	}
	return n
}

// end reads LEFT or RIGHT.
func (p *plan) end(argument []byte) store.End {
	if is(argument, "right") {
		return store.Bottom
	}
	if !is(argument, "left") {
		p.fail(errSyntax)
	}
	return store.Top
}

// forever is the wait of a timeout of 0.
const forever = 100 * 365 * 24 * time.Hour

// block reads the timeout of a blocking command, in seconds.
func (p *plan) block(argument []byte) {
	seconds, err := strconv.ParseFloat(string(argument), 64)
	switch {
	case err != nil || math.IsNaN(seconds) || bytes.ContainsRune(argument, '_'):
		p.fail(replyError("ERR timeout is not a float or out of range"))
	case seconds < 0:
		p.fail(replyError("ERR timeout is negative"))
	case seconds*1000 > math.MaxInt64:
		p.fail(replyError("ERR timeout is out of range"))
	case seconds == 0 || seconds > forever.Seconds():
		p.wait = forever
	default:
		p.wait = time.Duration(math.Ceil(seconds*1000)) * time.Millisecond
	}
	p.blocks = true
}

// timeUnit is how a command or an option gives a time.
type timeUnit struct {
	mode store.ExpiryMode
	ms   int64
}

var (
	inSeconds      = timeUnit{store.After, 1000}
	inMilliseconds = timeUnit{store.After, 1}
	atSecond       = timeUnit{store.At, 1000}
	atMillisecond  = timeUnit{store.At, 1}
)

// expiry reads a time. It fails if that is below least, or overflows as a Unix time in ms.
func (p *plan) expiry(unit timeUnit, argument []byte, least int64) store.Expiry {
	n, most := p.integer(argument), int64(math.MaxInt64)
	if unit.mode == store.After {
		most -= time.Now().UnixMilli()
	}
	if n < least || n > most/unit.ms || n < math.MinInt64/unit.ms {
		p.fail(replyError("ERR invalid expire time in '" + p.name + "' command"))
	}
	return store.Expiry{Mode: unit.mode, Ms: n * unit.ms}
}

// is reports whether an argument is a word in lower case, in any case.
func is(argument []byte, word string) bool {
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
