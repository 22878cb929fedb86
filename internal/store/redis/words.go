package redis

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// A command with a handler enters the log as its words. All such commands share two kinds, and this
// file derives the rest of their declarations from their rows.

const (
	kindWords     execution.Kind = 121
	kindReadWords execution.Kind = 122
)

var wordsOperations = since(api.HandlersSince,
	declareWrite(kindWords, "words", applyWords, returnsValues),
	declareRead(kindReadWords, "readWords", readWords),
)

// Words is a command with a handler that writes. Reply.Values has the elements of its reply: see
// call.emit.
type Words struct {
	noFields
	Prefix    string   // of the caller's token
	Command   string   // the name of its row
	Arguments [][]byte // as a handler gets them

	polls bool // set by a Poll
}

// ReadWords is a command with a handler that only reads.
type ReadWords struct{ Words }

// Record encodes or decodes the command.
func (w *Words) Record(r *codec.Record) {
	r.String(&w.Prefix)
	r.String(&w.Command)
	r.Values(&w.Arguments)
}

// Names returns the keys that the command's row declares.
func (w *Words) Names() []string {
	if cmd := handlers[w.Command]; cmd != nil {
		return cmd.keysIn(w.Arguments)
	}
	return nil
}

// handlers has the commands and subcommands with a handler, by name.
var handlers = map[string]*Command{}

// handled returns the row of a command that exists from a cluster version on.
func handled(
	version uint64, name string, arity int, f Flags, keys KeyPositions, h handler,
) *Command {
	cmd := &Command{Name: name, Arity: arity, Flags: f, Keys: keys, since: version, handler: h}
	cmd.Plan, handlers[name] = cmd.planWords, cmd
	return cmd
}

// withValue makes a connection check the size of an argument that the handler stores, so that a
// value that is too large never enters the log.
func (c *Command) withValue(index int) *Command {
	c.Plan = func(p *Plan, a [][]byte) {
		if p.value(a[c.nameWords()+index]); p.Err == nil {
			c.planWords(p, a)
		}
	}
	return c
}

// The rows are part of Operations, so their own operations can only be derived afterwards.
func init() {
	for _, cmd := range handlers {
		cmd.declare()
	}
}

func (c *Command) declare() {
	o := *Operations.Of(Words{})
	if c.Flags&Writes == 0 {
		o = *Operations.Of(ReadWords{})
	}
	o.Name, o.MinVersion = c.Name, max(c.since, o.MinVersion)
	o.Frees, o.Judged, o.WithoutGuard = c.Flags&Frees != 0, true, WithoutGuard
	c.operation = &o
}

func (c *Command) planWords(p *Plan, a [][]byte) {
	w := Words{Prefix: p.Caller.Access().Prefix, Command: c.Name, Arguments: a[c.nameWords():]}
	var argument any = w
	if c.operation.Read {
		argument = ReadWords{w}
	}
	p.Err, p.Format = p.Caller.AddStep(c.operation, argument), formatEmitted
}

// WriteOf returns the operation of an encoded command, or nil. For Words it is that of the row.
func WriteOf(command []byte) *execution.Operation {
	o := declared.Write(command)
	if o == nil || execution.KindOf(o) != kindWords {
		return o
	}
	_, command = operation.SplitDatabase(command)
	d := codec.NewDecoder(command[1:])
	d.Bytes() // the prefix
	if cmd := handlers[string(d.Bytes())]; cmd != nil && !cmd.operation.Read {
		return cmd.operation
	}
	return o
}

func applyWords(x *Execution, ctx *statemachine.Context, w Words) Reply {
	return w.run(x, ctx, false)
}

func readWords(x *Execution, ctx *statemachine.Context, w ReadWords) Reply {
	return w.run(x, ctx, true)
}

func (w *Words) run(x *Execution, ctx *statemachine.Context, isRead bool) Reply {
	cmd := handlers[w.Command]
	if cmd == nil || !x.Rules.HasCommand(cmd.since) || cmd.operation.Read != isRead ||
		!cmd.takes(cmd.nameWords()+len(w.Arguments)) {
		return Reply{Code: execution.BadRequest}
	}
	cost := 0
	cmd.chargeParsing(w.Arguments, func(steps int) { cost += steps * costPerStep })
	if !x.ChargeWork(execution.Cost, cost) {
		return Reply{Code: execution.TooCostly}
	}
	return runHandler(x, ctx, cmd, w)
}
