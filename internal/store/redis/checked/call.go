package checked

import (
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// Every operation takes an Execution and returns a Reply.
type (
	Execution = execution.Execution
	Reply     = execution.Reply
)

// Handler implements a command, for connections and scripts alike. It gets the arguments after the
// command's name, and must not keep them.
//
// A handler needs no error handling: a method of Call ends the handler with a panic if an argument
// was invalid, a name is forbidden or has the wrong type, or a limit is reached. Reaching a limit
// undoes the command, so a handler may charge the budget and build its reply after it has changed
// data. Other errors undo nothing, so a handler must detect them before it changes data or begins
// its reply.
type Handler func(c *Call, a [][]byte)

// Call is one run of a handler, and its only access to the data.
type Call struct {
	redis.Parser
	prefix string
	writes bool
	polls  bool // see Request.Polls
	reply  Reply
	ctx    *statemachine.Context
	// unchecked gives access to all data, without the checks of Call. It is unexported so that
	// handlers cannot use it.
	unchecked *Execution
}

// callEnded is the panic with which a method of Call ends its handler.
type callEnded struct{}

// Request is the input of a handler's run.
type Request struct {
	Command   *redis.Command
	Arguments [][]byte // without the command's name
	Prefix    string   // the caller's token allows only names with this prefix
	Polls     bool     // run the handler as a read; if it needs to write, it ends with MustWrite
}

// Run runs a handler, and returns its reply.
func Run(x *Execution, ctx *statemachine.Context, h Handler, r Request) Reply {
	c := Call{
		Parser:    redis.Parser{Name: r.Command.Name},
		prefix:    r.Prefix,
		writes:    r.Command.Flags&redis.Writes != 0,
		polls:     r.Polls,
		ctx:       ctx,
		unchecked: x,
	}
	if c.writes && !c.polls && !x.InScript { // a script does its own rollback
		c.runOrUndo(h, r.Arguments)
	} else {
		c.run(h, r.Arguments)
	}
	if c.reply.Code != execution.OK {
		return Reply{Code: c.reply.Code}
	} else if c.Err != nil {
		c.reply.Values = nil
		c.emit([]byte("-" + c.Err.Error()))
	}
	return c.reply
}

// runOrUndo runs a handler, and rolls its changes back if it reaches a limit.
func (c *Call) runOrUndo(h Handler, arguments [][]byte) {
	before := c.unchecked.Checkpoint()
	c.run(h, arguments)
	if redis.LimitOf(&c.reply) != "" {
		c.unchecked.RollBack(before)
	} else {
		c.unchecked.Release(before)
	}
}

func (c *Call) run(h Handler, arguments [][]byte) {
	defer func() {
		if p := recover(); p != nil && p != (callEnded{}) {
			panic(p)
		}
	}()
	h(c, arguments)
}

// Require ends the handler if an earlier argument was invalid, or if ok is false. The reply is the
// parser's error in the first case, and code in the second.
func (c *Call) Require(ok bool, code execution.Code) {
	if c.Err == nil && !ok {
		c.reply.Code = code
	}
	if c.Err != nil || !ok {
		panic(callEnded{})
	}
}

// Check ends the handler if the code is not OK, or if an argument was invalid.
func (c *Call) Check(code execution.Code) { c.Require(code == execution.OK, code) }

// Expect ends the handler with err if ok is false. An earlier error of the parser also ends the
// handler, and takes precedence.
func (c *Call) Expect(ok bool, err redis.ReplyError) {
	if !ok {
		c.Fail(err)
	}
	c.Check(execution.OK)
}

// PaySteps charges the request for steps of work, and ends the handler at the limit.
func (c *Call) PaySteps(steps int) {
	c.Require(c.unchecked.ChargeWork(execution.Steps, steps), execution.TooCostly)
}

// PayBytes is like PaySteps, for bytes that the handler reads.
func (c *Call) PayBytes(read int) {
	c.Require(c.unchecked.ChargeWork(execution.Cost, read), execution.TooCostly)
}

// PayCopy is like PaySteps, for stored bytes that the handler copies.
func (c *Call) PayCopy(bytes int) {
	c.Require(c.unchecked.ChargeBytes(execution.Copied, bytes), execution.TooCostly)
}

// Rules returns the rules of the cluster version under which the handler runs.
func (c *Call) Rules() *rules.Rules { return c.unchecked.Rules }

// checkName returns name as a string, or ends the handler if name is outside the token's prefix. It
// does not rely on the key positions that the command table declares.
func (c *Call) checkName(name []byte) string {
	c.Fail(redis.CheckPrefix(string(name), c.prefix))
	c.Check(execution.OK)
	return string(name)
}

// checkDestination is like checkName, for a name that the handler will write.
func (c *Call) checkDestination(name []byte) string {
	c.Expect(c.writes, redis.ErrReadOnly)
	return c.checkName(name)
}

// Text returns the value of a string, which is empty if the name is absent.
func (c *Call) Text(name []byte) []byte {
	o := redis.LookUp(c.unchecked, c.checkName(name))
	c.Require(o.Type == 0 || redis.IsString(&o), execution.WrongType)
	return o.Value
}

// Dict returns a hash, set, sorted set or stream for reading. The result is empty if the name is
// absent.
func (c *Call) Dict(of keyspace.Type, name []byte) *keyspace.Dict {
	d, code := redis.DictToSearch(c.unchecked, of, c.checkName(name))
	c.Check(code)
	return &d
}

// Replace overwrites name with a new object, and calls fill to add the members. Replace returns the
// number of members. If fill adds none, Replace deletes the name.
func (c *Call) Replace(of keyspace.Type, name []byte, fill func(add func(m, v string) bool)) int {
	x := c.unchecked
	to := c.checkDestination(name)
	d, code := redis.DictToReplace(x, of, to)
	c.Check(code)
	fill(func(member, value string) bool {
		c.store(&d, member, value)
		return true
	})
	c.Check(execution.OK)
	if d.Len() > 0 || redis.LookUp(x, to).Type != 0 {
		d.Save()
		x.Offer(to, d.Len())
	}
	return d.Len()
}

// store charges for a member of a new object, and adds it.
func (c *Call) store(d *keyspace.Dict, member, value string) {
	c.Require(c.unchecked.ChargeWork(execution.Members, redis.TreeCount(d)), execution.TooManyMembers)
	c.Require(redis.ChargeStore(c.unchecked, d, len(member)+len(value)), execution.TooCostly)
	d.Set(member, value)
}

// MustWrite is the reply code of a handler that ran as a read, but needs to change data.
const MustWrite = execution.RevisionMismatch

// RequireWrite ends the handler with MustWrite if it runs as a read (Request.Polls). A handler that
// can run as a read must call RequireWrite before its first change.
func (c *Call) RequireWrite() { c.Require(!c.polls, MustWrite) }
