package redis

import (
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// handler is the function of a command, for connections and scripts alike. It gets the arguments
// after the command's name, and must not keep them.
//
// It needs no error handling: a method of call does not return if an argument was invalid, a name
// is forbidden or has another type, or a limit is reached. A limit undoes the command, so a handler
// may pay and reply after a change. Any other error must come before the first change and reply.
type handler func(c *call, a [][]byte)

// call is one run of a handler, and its only access to the data.
type call struct {
	parser
	prefix string
	writes bool
	polls  bool // see Request.Polls
	reply  Reply
	ctx    *statemachine.Context
	// unchecked reaches every name. It is unexported so that handlers cannot use it.
	unchecked *Execution
}

// callEnded is the panic with which a method of call ends its handler.
type callEnded struct{}

// Request is the input of a handler's run.
type Request struct {
	Command   *Command
	Arguments [][]byte // without the command's name
	Prefix    string   // the caller's token allows only names with this prefix
	Polls     bool     // the run is a read, which ends with mustWrite before its first change
}

// runHandler runs a handler, and returns its reply.
func runHandler(x *Execution, ctx *statemachine.Context, h handler, r Request) Reply {
	c := call{
		parser:    parser{Name: r.Command.Name},
		prefix:    r.Prefix,
		writes:    r.Command.Flags&Writes != 0,
		polls:     r.Polls,
		ctx:       ctx,
		unchecked: x,
	}
	if c.writes && !c.polls && !x.InScript { // a script is undone as a whole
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

// runOrUndo undoes a handler that reaches a limit.
func (c *call) runOrUndo(h handler, arguments [][]byte) {
	before := c.unchecked.Checkpoint()
	c.run(h, arguments)
	if LimitOf(&c.reply) != "" {
		c.unchecked.RollBack(before)
	} else {
		c.unchecked.Release(before)
	}
}

func (c *call) run(h handler, arguments [][]byte) {
	defer func() {
		if p := recover(); p != nil && p != (callEnded{}) {
			panic(p)
		}
	}()
	h(c, arguments)
}

// require ends the handler with the parser's error if there is one, or else with a code unless ok.
func (c *call) require(ok bool, code execution.Code) {
	if c.Err == nil && !ok {
		c.reply.Code = code
	}
	if c.Err != nil || !ok {
		panic(callEnded{})
	}
}

func (c *call) check(code execution.Code) { c.require(code == execution.OK, code) }

// expect ends the handler with an error unless ok.
func (c *call) expect(ok bool, err ReplyError) {
	if !ok {
		c.Fail(err)
	}
	c.check(execution.OK)
}

func (c *call) paySteps(steps int) {
	c.require(c.unchecked.ChargeWork(execution.Steps, steps), execution.TooCostly)
}

func (c *call) payBytes(read int) {
	c.require(c.unchecked.ChargeWork(execution.Cost, read), execution.TooCostly)
}

func (c *call) payCopy(bytes int) {
	c.require(c.unchecked.ChargeBytes(execution.Copied, bytes), execution.TooCostly)
}

// rules returns the rules of the entry that the handler runs in.
func (c *call) rules() *rules.Rules { return c.unchecked.Rules }

// allowed returns a name if it is within the caller's prefix, whatever keys the row declares.
func (c *call) allowed(name []byte) string {
	c.Fail(checkPrefix(string(name), c.prefix))
	c.check(execution.OK)
	return string(name)
}

// destination is like allowed, for a name that the handler will write.
func (c *call) destination(name []byte) string {
	c.expect(c.writes, errReadOnly)
	return c.allowed(name)
}

// text returns the value of a string, which is empty if the name is absent.
func (c *call) text(name []byte) []byte {
	o := lookUp(c.unchecked, c.allowed(name))
	c.require(o.Type == 0 || isString(&o), execution.WrongType)
	return o.Value
}

// dict returns an object to be read, which is empty if the name is absent.
func (c *call) dict(of keyspace.Type, name []byte) *keyspace.Dict {
	d, code := dictToSearch(c.unchecked, of, c.allowed(name))
	c.check(code)
	return &d
}

// replace stores the members that fill adds in place of whatever has a name, and returns their
// number. Without members it deletes the name.
func (c *call) replace(of keyspace.Type, name []byte, fill func(add func(m, v string) bool)) int {
	x, to := c.unchecked, c.destination(name)
	d, code := dictToReplace(x, of, to)
	c.check(code)
	fill(func(member, value string) bool {
		c.store(&d, member, value)
		return true
	})
	c.check(execution.OK)
	if d.Len() > 0 || lookUp(x, to).Type != 0 {
		d.Save()
		x.Offer(to, d.Len())
	}
	return d.Len()
}

// store pays for a member of a new object, and adds it.
func (c *call) store(d *keyspace.Dict, member, value string) {
	c.require(c.unchecked.ChargeWork(execution.Members, touches(d)), execution.TooManyMembers)
	c.require(mayStore(c.unchecked, d, len(member)+len(value)), execution.TooCostly)
	d.Set(member, value)
}
