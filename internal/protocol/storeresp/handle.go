package storeresp

import (
	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// handle plans a command, and queues or executes it.
func (c *conn) handle(arguments [][]byte) {
	c.server.stats.Received.Add(1)
	c.working.Store(true)
	c.received.Add(1)
	c.login.followTokens()
	lacksToken := c.server.HasTokens && c.login.principal.Name == ""
	if c.server.Plain != nil && (c.stream.plain || lacksToken) {
		c.server.Plain()
	}
	if isHTTP(arguments[0]) {
		c.server.warn("closing a connection to the Redis port that sent an HTTP request; a web page "+
			"may have tried to run commands", "client", c.socket.RemoteAddr())
		c.flushPipeline()
		c.closing = true
		return
	}
	cmd, err := commands.LookUp(arguments)
	if err == nil {
		err = c.checkAllowed(cmd)
	} else {
		cmd = commands.Named(arguments[0])
	}
	c.command = c.server.stats.Of(cmd)
	if err == nil && !c.multi.open && c.memory.hasLeft() {
		err = errClientLeft
	}
	switch {
	case err != nil:
		c.reject(arguments, err)
	case cmd.Flags&(redis.Reads|redis.Writes) != 0, runners[cmd] == nil,
		cmd.Plan != nil && c.multi.open:
		c.enqueue(cmd, arguments)
	default:
		c.flushPipeline()
		c.inOnce = cmd.Name == "once"
		c.command.Calls.Add(1)
		if err := runners[cmd](c, arguments); err != nil {
			c.command.Failed.Add(1)
			if !c.inOnce { // for ONCE, makePlan calls recordIfLimit with the wrapped command
				c.recordIfLimit(nil, err)
			}
			c.writeError(err)
		}
		c.out.countError()
		c.inOnce = false
	}
}

// isHTTP reports whether a command is a line of an HTTP request. A web page can make a browser post
// to this port, and the body would be read as inline commands.
func isHTTP(name []byte) bool { return redis.Is(name, "post") || redis.Is(name, "host:") }

func (c *conn) checkAllowed(cmd *redis.Command) error {
	switch {
	// DISCARD is allowed even if the token was revoked. AUTH cannot run inside MULTI, so the client
	// must be able to end the transaction before it logs in again.
	case c.multi.open && cmd.Name == "discard":
	case len(c.subscribed.events) > 0 && cmd.Name == "ping": // a client checks its sentinel's health
	case c.login.principal.Role == 0 && cmd.Flags&redis.Public == 0:
		return errNoAuth
	case c.onlySentinel && !isOfSentinel(cmd):
		return notOfSentinel(cmd)
	case c.subscribed.isListening():
		return checkWhileListening(cmd)
	case c.multi.open && cmd.Flags&redis.NotInMulti != 0:
		return redis.ReplyError("ERR Command not allowed inside a transaction")
	}
	return nil
}

// reject answers a command that has failed before it could be queued. If a transaction is open, its
// EXEC will fail. If the rejected command was itself meant as EXEC, reject ends the transaction.
func (c *conn) reject(arguments [][]byte, err error) {
	c.command.Rejected.Add(1)
	c.server.countAuthFailure(err)
	e, isRefusal := err.(*gateway.Error)
	if isRefusal = isRefusal && stopsPipeline(e); isExec(arguments) {
		c.endTransaction()
		if !isRefusal {
			err = execAborted(err)
		}
	} else if c.multi.open {
		c.abortTransaction(err)
	}
	if isRefusal {
		c.flushPipeline()
		c.writeError(err)
	} else {
		c.pipeline.addError(err, nil)
	}
}

// rejectDropped answers a command that the reader has dropped without reading it whole. If the
// command is WATCH, the rest of the pipeline is refused too, so that its transaction does not run
// unguarded.
func (c *conn) rejectDropped(d *resp.DroppedError) {
	c.command = c.server.stats.Of(commands.Named(d.Head[0]))
	c.recordIfLimit(d.Head, d.Cause)
	c.reject(d.Head, d.Cause)
	if redis.Is(d.Head[0], "watch") && !c.multi.open && c.login.principal.Role != 0 {
		c.flushPipeline()
		c.refuseRest(errUnguarded)
	}
}

// enqueue plans a command, and adds it to the transaction or the pipeline.
func (c *conn) enqueue(cmd *redis.Command, arguments [][]byte) {
	into := &c.pipeline
	if c.multi.open {
		into = &c.multi.batch
	}
	p, err := c.makePlan(into, cmd, arguments)
	if _, isFinal := err.(redis.ReplyError); isFinal && redis.LimitOfError(err) == "" {
		p.discard()
		into.addError(err, c.command)
		err = nil
	} else if (p.Blocks || p.FollowUp != nil) && !c.multi.open {
		c.command.Calls.Add(1)
		c.runBlocking(p, err)
		return
	} else if err != nil {
		p.discard()
	} else {
		p.commit()
	}
	if err == nil && c.multi.open {
		err = c.keepQueued()
		c.recordIfLimit(arguments, err)
	}
	if err != nil {
		c.reject(nil, err)
	} else if c.multi.open {
		c.pipeline.addStatus("QUEUED")
	} else {
		c.command.Calls.Add(1)
	}
}
