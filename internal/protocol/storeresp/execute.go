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

// request is one call of the gateway, for the steps of some commands.
type request struct {
	span
	watched []redis.Watch
	atomic  bool          // it is a MULTI; otherwise a write may stop before its last step
	key     string        // the idempotency key, or ""
	wait    time.Duration // how long it may block

	undone bool // set by execute: a watched name has changed, or a limit was reached
	split  bool // set by execute: the commands must be sent one by one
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

// flushPipeline executes the commands that have arrived, and writes their replies.
func (c *conn) flushPipeline() {
	rest := c.pipeline.all()
	if rest.to == 0 {
		return
	}
	for alone := 0; rest.from < rest.to && !c.closing; {
		r := request{span: rest}
		if rest.from < alone {
			r.to = rest.from + 1
		}
		done, e := c.execute(&r)
		switch {
		case r.split:
			alone = rest.to
		case e == nil && done == 0: // the first command is too large to share a request
			alone = rest.from + 1
		case e == nil:
		case r.to > r.from+1 && e.Outcome == gateway.NotApplied &&
			(e.Code == api.CodeNoSpace || e.Code == api.CodeNeedsUpgrade):
			alone = rest.to // some of them may succeed: pops go on while memory is full
		default:
			c.fail(r.span, e)
			done = r.to - r.from
		}
		rest.from += done
	}
	c.pipeline.reset()
}

// fail answers the commands of a span with an error, except for those with a local reply.
func (c *conn) fail(s span, e *gateway.Error) {
	for i := s.from; i < s.to; i++ {
		if s.commands[i].format == nil {
			c.writeLocal(s.batch, i)
		} else {
			s.commands[i].stats.failed.Add(1)
			c.writeError(e)
		}
	}
}

// runAlone executes the pipeline, and then the command with this plan, which was made for it. It
// writes the command's reply, or returns its error.
func (c *conn) runAlone(p *plan, key string) error {
	var own batch
	b := p.batch
	first, _ := b.startOf(len(b.commands))
	own.encoded = bytes.Clone(b.step(first))
	own.steps = []step{{b.steps[first].operation, len(own.encoded)}}
	p.discard()
	c.flushPipeline()
	if c.pipeline.reset(); c.closing {
		return nil
	}
	if p.Destination != "" && p.WaitMs > redis.DoomedWaitMs &&
		c.isNoList(p.Destination, api.Stale) && c.isNoList(p.Destination, api.Linearizable) {
		p.Doom()
	}
	own.add(p.Format, c.command)
	if p.Blocks {
		if err := c.keep(blockedBytes(p.arguments, p.content)); err != nil {
			return err
		}
		defer c.keep(0)
	}
	wait := time.Duration(p.WaitMs) * time.Millisecond
	r := &request{span: own.all(), key: key, wait: wait}
	var e *gateway.Error
	if p.Blocks {
		e = c.executeBlocking(r)
	} else {
		_, e = c.execute(r)
	}
	if e != nil {
		return e
	}
	return nil
}

// runBlocking answers a command that may block, or has a sequel. err is that of its plan.
func (c *conn) runBlocking(p *plan, err error) {
	blocks := p.Blocks
	if err == nil {
		err = c.runWithSequel(p)
	} else {
		p.discard()
		c.flushPipeline()
	}
	if e, ok := err.(*gateway.Error); ok { // it may have failed before it blocked
		err = c.replyTo(policy{blocks: blocks}, e)
	}
	if err != nil {
		c.command.failed.Add(1)
		c.writeError(err)
	}
}

// runWithSequel is runAlone, followed by the command's redis.Plan.Sequel.
func (c *conn) runWithSequel(p *plan) error {
	first := *p
	if err := c.runAlone(p, ""); err != nil || first.Sequel == nil || c.closing {
		return err
	}
	p = c.newPlan(&c.pipeline, first.Name)
	p.arguments, p.content = first.arguments, first.content
	if first.Sequel(&p.Plan); p.Err != nil || p.Format == nil {
		p.discard()
		return p.Err
	}
	return c.runWithSequel(p)
}

// execute runs a request. Unless it fails, it writes the replies to its first commands, and returns
// how many those are.
func (c *conn) execute(r *request) (done int, _ *gateway.Error) {
	first, end := r.stepRange()
	f := &c.format
	*f = formatter{conn: c, batch: r.batch, step: first}
	f.out = redis.Formatter{ReplyWriter: &c.out, Replies: f}
	if first == end && len(r.watched) == 0 {
		return f.write(r, 0), nil
	}
	p := c.policyOf(r)
	if c.outbox.muted || p.follows && c.out.Err() != nil {
		return 0, errHangUp
	} else if c.refusal != nil {
		return 0, c.replyTo(p, c.refusal)
	}
	if r.hasWrite() {
		if e := c.awaitHandover(); e != nil {
			return 0, e
		}
	}
	call := c.newCall(r, p.timeout)
	defer c.finish(call, r)
	if call.IsScripted() {
		c.callOptions.ClientGaveUp = c.hasAbandoned
	}
	slowID := c.server.slow.nextID.Load()
	e := c.do(call, p)
	switch c.claimSlow(r, call.Encoded, slowID); {
	case e == nil:
	case e.Outcome != gateway.Unknown:
		return 0, e
	case p.follows || c.callOptions.Parts != nil && !r.atomic:
		return 0, unknownInPipeline(e.Detail)
	default:
		e.Detail = "request " + call.ID() + " " + e.Detail
		return 0, e
	}
	f.logTime, f.calendar, c.failingSince = call.Result.LogTime, call.Result.Calendar, time.Time{}
	if view, ok := call.Result.View.(*dispatch.View); ok {
		// The scripts of a view share their limit, and keep those of other clients waiting.
		if r.split = call.IsScripted() && !r.atomic && r.to > r.from+1; r.split {
			return 0, nil
		}
		done, e := f.writeFrom(view, r, p.timeout)
		if e != nil {
			e = c.replyTo(p, e)
		}
		return done, e
	}
	switch {
	case call.Result.Queried && !call.Operation.Read: // its wait has ended
		f.replies = [][]byte{timedOut}
	case c.callOptions.Parts == nil:
		if r.atomic && !call.Operation.Read && f.refused(r, storeapi.MustDecode(call.Result.Reply)) {
			r.undone = true
			return r.to - r.from, nil
		}
		f.replies = [][]byte{call.Result.Reply}
	default:
		reply := storeapi.MustDecode(call.Result.Reply)
		if reply.Code == execution.RevisionMismatch {
			r.undone = true
			c.out.NullArray()
			return r.to - r.from, nil
		} else if reply.Code == execution.Refused {
			r.undone = f.refused(r, reply)
			return r.to - r.from, nil
		} else if reply.Code != execution.OK {
			return 0, gateway.NewError(api.CodeValueTooLarge, "The reply is too large to be read "+
				"through the leader, as this node must while its disk is full.")
		}
		f.replies = reply.Values
	}
	return f.write(r, len(f.replies)), nil
}

// timedOut is the reply to a blocking command that has found no item.
var timedOut = execution.EncodeReply(nil, execution.Reply{Code: execution.NoSuchStack})

// newCall returns the call of a request. A single step is sent as it is, and others in an Exec.
func (c *conn) newCall(r *request, timeout time.Duration) *gateway.Call {
	if c.call == nil {
		c.call = new(gateway.Call)
	}
	call := c.call
	caller := gateway.Caller{Principal: c.principal, Conn: c.socket.Conn}
	c.server.Gateway.InitCall(call, caller, time.Now())
	call.SetAnyTimeout(timeout)
	if r.key != "" {
		call.SetIdempotencyKey(r.key) // it fails only in a session
	}
	call.Options.Timed, call.Wait = true, r.wait
	c.callOptions.SharedClaim = &c.claim
	call.SetProtocolOptions(&c.callOptions)
	if first, end := r.stepRange(); end == first+1 && len(r.watched) == 0 {
		call.Operation, call.Encoded = &r.steps[first].operation.Description, bytes.Clone(r.step(first))
		return call
	}
	steps, parts, writes, returnsValues := r.pack()
	exec := dispatch.Exec{Watched: r.watched, Steps: steps, Pipelined: writes && !r.atomic}
	o := execOperation
	if !writes {
		o = readExecOperation
		call.SetAnyTimeout(timeout + min(time.Duration(len(steps))*readStepTimeout, gateway.MaxTimeout))
	}
	call.Operation, c.callOptions.Parts = &o.Description, parts
	if writes && r.atomic && returnsValues {
		call.Operation = &largeExec
	}
	call.Encoded = o.Encode(make([]byte, 0, len(r.encoded)+4*len(steps)+16), &exec)
	return call
}

// finish releases a call, after its replies have been written.
func (c *conn) finish(call *gateway.Call, r *request) {
	if c.callOptions.Parts != nil {
		first, _ := r.stepRange()
		if done := c.format.step - first; call.Err == nil && !r.atomic && done > 0 {
			c.callOptions.Parts = c.callOptions.Parts[:done] // the others are sent again
		}
	}
	if c.format.tracksPops && len(call.Result.Reply) > resp.FreeBytes {
		c.out.Flush() // the outbox holds the reply, whose claim ends here
	}
	c.outbox.release()
	call.Publish("")
	elapsed := call.Finish()
	if r.wait == 0 {
		r.addTime(elapsed)
	}
	c.format = formatter{}
	c.callOptions = gateway.ProtocolOptions{}
	if call.Reusable() {
		*call = gateway.Call{}
	} else {
		c.call = nil
	}
}

// isNoList reports whether a name is known to stand for another type than a list.
func (c *conn) isNoList(name string, consistency api.Consistency) bool {
	r, ok := c.read(redis.Describe{Name: name}, operation.Reader, consistency)
	return ok && r.Object.Type != 0 && r.Object.Type != keyspace.Stack
}

// read runs a query for the node's own use, if the caller has a role. ok is false if it fails.
func (c *conn) read(query any, role operation.Role, consistency api.Consistency) (
	_ execution.Reply, ok bool,
) {
	return c.readIn(c.database(), query, role, consistency)
}

// readIn is like read, in any database.
func (c *conn) readIn(database int, query any, role operation.Role, consistency api.Consistency) (
	_ execution.Reply, ok bool,
) {
	description := dispatch.Operations.Of(query).Description
	description.Role = role
	call := c.server.Gateway.NewCall(gateway.Caller{Principal: c.principal})
	defer call.Finish()
	call.SetAnyTimeout(c.defaultPolicy().timeout)
	call.Operation, call.Encoded = &description, dispatch.EncodeIn(nil, database, query)
	call.Options.Consistency = consistency
	if call.Do(context.Background()) != nil {
		return execution.Reply{}, false
	}
	r := storeapi.MustDecode(call.Result.Reply)
	return r, r.Code == execution.OK
}
