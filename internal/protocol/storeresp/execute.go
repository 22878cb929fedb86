package storeresp

import (
	"bytes"
	"context"
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// commandGroup is a span of commands that go to the gateway together, as one call.
type commandGroup struct {
	span
	watched []redis.Watch
	atomic  bool          // true for MULTI; false for a pipeline, which may stop early
	key     string        // the idempotency key, or ""
	wait    time.Duration // how long the command may block
}

// groupResult is the result of conn.execute: which commands of a commandGroup have been answered.
type groupResult struct {
	answered  int  // the number of leading commands whose replies were written
	undone    bool // a MULTI had no effect: a watched key changed, or a limit was reached
	mustSplit bool // no command was answered, and each must be sent in a call of its own
}

var (
	execOperation     = dispatch.Operations.Of(dispatch.Exec{})
	readExecOperation = dispatch.Operations.Of(dispatch.ReadExec{})
	// largeExec is execOperation for a MULTI whose reply may be large.
	largeExec = func() operation.Description {
		d := execOperation.Description
		d.ReturnsValues = true
		return d
	}()
)

// flushPipeline executes the commands that have arrived, and writes their replies. It divides the
// commands into command groups, each of which is one call. Usually they all fit into one group.
func (c *conn) flushPipeline() {
	rest := c.pipeline.all()
	if rest.to == 0 {
		return
	}
	splitUntil := 0 // each command before this index forms a group of its own
	for rest.from < rest.to && !c.closing {
		group := commandGroup{span: rest}
		if rest.from < splitUntil {
			group.to = rest.from + 1
		}
		result, e := c.execute(&group)
		switch {
		case result.mustSplit, e != nil && group.count() > 1 && maySucceedIfSplit(e):
			splitUntil = rest.to
		case e != nil:
			c.fail(group.span, e)
			rest.from = group.to
		case result.answered == 0: // the first command is too large to share a call
			splitUntil = rest.from + 1
		default:
			rest.from += result.answered
		}
	}
	c.pipeline.reset()
}

// maySucceedIfSplit reports whether some commands of a command group that was refused with e may
// succeed if they are sent alone. For example, a pop succeeds while the memory is full.
func maySucceedIfSplit(e *gateway.Error) bool {
	return e.Outcome == gateway.NotApplied &&
		(e.Code == api.CodeNoSpace || e.Code == api.CodeNeedsUpgrade)
}

// fail answers the commands of a span with an error. A command that the node answers itself, such
// as PING, still gets its normal reply.
func (c *conn) fail(s span, e *gateway.Error) {
	for i := s.from; i < s.to; i++ {
		if s.commands[i].format == nil {
			c.out.writeLocal(s.batch, i)
		} else {
			s.commands[i].stats.Failed.Add(1)
			c.writeError(e)
		}
	}
}

// runAlone executes a command in a call of its own. It takes the planned command out of the
// pipeline, and first executes the commands before it. It writes the reply, or returns the error.
func (c *conn) runAlone(p *plan, key string) error {
	var own batch
	b := p.batch
	first, _ := b.startOf(len(b.commands))
	own.encoded = bytes.Clone(b.step(first))
	own.steps = []step{{operation: b.steps[first].operation, end: len(own.encoded)}}
	p.discard()
	c.flushPipeline()
	c.pipeline.reset()
	if c.closing {
		return nil
	}
	if p.Destination != "" && p.WaitMs > redis.DoomedWaitMs &&
		c.hasNonListType(p.Destination, api.Stale) && c.hasNonListType(p.Destination, api.Linearizable) {
		p.FailAfterShortWait()
	}
	own.add(p.Format, c.command)
	if p.Blocks {
		if err := c.keep(blockedBytes(p.arguments, p.content)); err != nil {
			return err
		}
		defer c.keep(0)
	}
	wait := time.Duration(p.WaitMs) * time.Millisecond
	group := &commandGroup{span: own.all(), key: key, wait: wait}
	var e *gateway.Error
	if p.Blocks {
		e = c.executeBlocking(group)
	} else {
		_, e = c.execute(group)
	}
	if e != nil {
		return e
	}
	return nil
}

// runBlocking answers a command that may block, or needs a follow-up call (redis.Plan.FollowUp).
// err is the error from planning the command, or nil.
func (c *conn) runBlocking(p *plan, err error) {
	blocks := p.Blocks
	if err == nil {
		err = c.runWithFollowUp(p)
	} else {
		p.discard()
		c.flushPipeline()
	}
	// Apply the outage policy of a blocking command even if the command failed before it could block.
	if e, ok := err.(*gateway.Error); ok {
		err = c.replyTo(policy{blocks: blocks}, e)
	}
	if err != nil {
		c.command.Failed.Add(1)
		c.writeError(err)
	}
}

// runWithFollowUp executes a command with runAlone. If the plan has a FollowUp function, it then
// plans and executes the further call that this function asks for.
func (c *conn) runWithFollowUp(p *plan) error {
	first := *p
	if err := c.runAlone(p, ""); err != nil || first.FollowUp == nil || c.closing {
		return err
	}
	p = c.newPlan(&c.pipeline, first.Name)
	p.arguments = first.arguments
	p.content = first.content
	first.FollowUp(&p.Plan)
	if p.Err != nil || p.Format == nil {
		p.discard()
		return p.Err
	}
	return c.runWithFollowUp(p)
}

// execute sends a command group to the gateway as one call. Unless the call fails, execute writes
// the replies to the commands that were executed.
func (c *conn) execute(group *commandGroup) (groupResult, *gateway.Error) {
	first, end := group.stepRange()
	f := &c.format
	*f = formatter{conn: c, batch: group.batch, step: first}
	f.out = redis.Formatter{ReplyWriter: &c.out.Writer, Replies: f}
	if first == end && len(group.watched) == 0 { // the node answers all commands itself, as for PING
		return groupResult{answered: f.write(group, 0)}, nil
	}
	p := c.policyOf(group)
	if e := c.checkSendable(group, p); e != nil {
		return groupResult{}, e
	}

	call := c.newCall(group, p.timeout)
	defer c.finish(call, group)
	if call.IsScripted() {
		c.callOptions.ClientGaveUp = c.hasAbandoned
	}
	firstSlowLogID := c.server.slow.NextID()
	e := c.runCall(call, p)
	if c.server.slow.NextID() != firstSlowLogID {
		c.server.slow.Claim(firstSlowLogID, c.sender(""), group.operations(call.Encoded))
	}
	if e == nil {
		c.failingSince = time.Time{}
		return c.writeReplies(call, group, p)
	}
	if e.Outcome == gateway.Unknown {
		if p.putsBack || c.callOptions.Parts != nil && !group.atomic {
			return groupResult{}, unknownInPipeline(e.Detail)
		}
		e.Detail = "request " + call.ID() + " " + e.Detail
	}
	return groupResult{}, e
}

// checkSendable returns an error if the connection is ending, or is refusing the rest of a
// pipeline. For a write, it also waits for the end of a planned change of the master.
func (c *conn) checkSendable(group *commandGroup, p policy) *gateway.Error {
	switch {
	case c.out.outbox.muted, p.putsBack && c.out.Err() != nil:
		return errHangUp
	case c.refusal != nil:
		return c.replyTo(p, c.refusal)
	case group.hasWrite():
		return c.awaitHandover()
	}
	return nil
}

// writeReplies converts the result of a successful call into the replies to the commands of a
// command group.
func (c *conn) writeReplies(call *gateway.Call, group *commandGroup, p policy) (
	groupResult, *gateway.Error,
) {
	f := &c.format
	f.logTime = call.Result.LogTime
	f.calendar = call.Result.Calendar
	if view, ok := call.Result.View.(*dispatch.View); ok {
		// Run pipelined scripts in separate calls. On one view (a frozen copy of the state), they would
		// share one limit, and delay the scripts of other clients.
		if call.IsScripted() && !group.atomic && group.count() > 1 {
			return groupResult{mustSplit: true}, nil
		}
		answered, e := f.writeFrom(view, group, p.timeout)
		if e != nil {
			e = c.replyTo(p, e)
		}
		return groupResult{answered: answered}, e
	}
	isWrite := !call.Operation.Read
	switch {
	case isWrite && call.Result.Queried: // a blocking command has timed out
		f.replies = [][]byte{timeoutReply}
	case c.callOptions.Parts == nil: // the call has a single step, without an Exec around it
		if isWrite && group.atomic && f.refused(group, storeapi.MustDecode(call.Result.Reply)) {
			return groupResult{answered: group.count(), undone: true}, nil
		}
		f.replies = [][]byte{call.Result.Reply}
	default:
		reply := storeapi.MustDecode(call.Result.Reply)
		if reply.Code != execution.OK {
			return f.writeExecFailure(group, reply)
		}
		f.replies = reply.Values
	}
	return groupResult{answered: f.write(group, len(f.replies))}, nil
}

// timeoutReply is the reply to a blocking command that has found no item.
var timeoutReply = execution.EncodeReply(nil, execution.Reply{Code: execution.NoSuchStack})

// newCall returns the gateway call for a command group. A single step without watched names is sent
// as it is. Otherwise the steps are wrapped in one dispatch.Exec.
func (c *conn) newCall(group *commandGroup, timeout time.Duration) *gateway.Call {
	if c.call == nil {
		c.call = new(gateway.Call)
	}
	call := c.call
	caller := gateway.Caller{Principal: c.login.principal, Conn: c.socket.Conn}
	c.server.Gateway.InitCall(call, caller, time.Now())
	call.SetAnyTimeout(timeout)
	if group.key != "" {
		call.SetIdempotencyKey(group.key) // fails only for a call with a client session
	}
	call.Options.Timed = true
	call.Wait = group.wait
	c.callOptions.SharedClaim = &c.memory.command
	call.SetProtocolOptions(&c.callOptions)
	if first, end := group.stepRange(); end == first+1 && len(group.watched) == 0 {
		call.Operation = &group.steps[first].operation.Description
		call.Encoded = bytes.Clone(group.step(first))
		return call
	}
	steps, parts, writes, returnsValues := group.pack()
	exec := dispatch.Exec{Watched: group.watched, Steps: steps, Pipelined: writes && !group.atomic}
	o := execOperation
	if !writes {
		o = readExecOperation
		call.SetAnyTimeout(timeout + min(time.Duration(len(steps))*readStepTimeout, gateway.MaxTimeout))
	}
	call.Operation = &o.Description
	c.callOptions.Parts = parts
	if writes && group.atomic && returnsValues {
		call.Operation = &largeExec
	}
	call.Encoded = o.Encode(make([]byte, 0, len(group.encoded)+4*len(steps)+16), &exec)
	return call
}

// finish releases a call, after its replies have been written.
func (c *conn) finish(call *gateway.Call, group *commandGroup) {
	if c.callOptions.Parts != nil {
		first, _ := group.stepRange()
		if done := c.format.step - first; call.Err == nil && !group.atomic && done > 0 {
			// Count only the executed steps in the metrics. The remaining steps are sent again in the next
			// call, and counted there.
			c.callOptions.Parts = c.callOptions.Parts[:done]
		}
	}
	if c.format.tracksPops && len(call.Result.Reply) > resp.FreeBytes {
		c.out.Flush() // send the large reply before Finish releases its memory reservation
	}
	c.out.outbox.release()
	call.Publish("")
	elapsed := call.Finish()
	if group.wait == 0 {
		group.addTime(elapsed)
		c.recordDuration(elapsed)
	} else {
		c.stalledFor = 0
	}
	c.format = formatter{}
	c.callOptions = gateway.ProtocolOptions{}
	if call.Reusable() {
		*call = gateway.Call{}
	} else {
		c.call = nil
	}
}

// hasNonListType reports whether a name exists and is not a list. It returns false if the read
// fails.
func (c *conn) hasNonListType(name string, consistency api.Consistency) bool {
	r, ok := c.read(redis.Describe{Name: name}, operation.Reader, consistency)
	return ok && r.Object.Type != 0 && r.Object.Type != keyspace.Stack
}

// read runs a query for the node's own use. ok is false if the query fails, or if the client
// lacks the given role.
func (c *conn) read(query any, role operation.Role, consistency api.Consistency) (
	_ execution.Reply, ok bool,
) {
	return c.readIn(c.database(), query, role, consistency)
}

// readIn is like read, but queries the given database instead of the selected one.
func (c *conn) readIn(database int, query any, role operation.Role, consistency api.Consistency) (
	_ execution.Reply, ok bool,
) {
	description := dispatch.Operations.Of(query).Description
	description.Role = role
	call := c.server.Gateway.NewCall(gateway.Caller{Principal: c.login.principal})
	defer call.Finish()
	call.SetAnyTimeout(c.defaultPolicy().timeout)
	call.Operation = &description
	call.Encoded = dispatch.EncodeIn(nil, database, query)
	call.Options.Consistency = consistency
	if call.Do(context.Background()) != nil {
		return execution.Reply{}, false
	}
	r := storeapi.MustDecode(call.Result.Reply)
	return r, r.Code == execution.OK
}
