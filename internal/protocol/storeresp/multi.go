package storeresp

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// transaction is the state of MULTI and WATCH on a connection.
type transaction struct {
	batch
	open    bool
	failure error          // if not nil, the reply to EXEC; no commands are kept
	content int            // the bytes in the arguments of the commands
	room    int            // the size limit that checkContent has cached
	labels  *clientInfo    // the clientInfo as queued commands have changed it, or nil
	granted []redis.Access // the permissions that the queued scripts were given

	watched      []redis.Watch
	watchedBytes int
}

const errQueueFailed = redis.ReplyError(
	"EXECABORT Transaction discarded because of previous errors.")

// keepQueued claims memory for the command that has just been queued. It returns an error if the
// transaction is too large, or the memory is not available.
func (c *conn) keepQueued() error {
	t := &c.multi
	if t.content += c.plan.content; t.failure != nil {
		t.batch, t.content = batch{}, 0
	}
	if t.bytes()+t.watchedBytes > maxCommandBytes || len(t.steps) > redis.MaxExecSteps {
		return errCommandTooLarge
	}
	if err := c.server.checkContent(t.content, &t.room); err != nil {
		return err
	}
	return c.keep(0)
}

// abortTransaction makes EXEC fail, and frees the transaction's memory.
func (c *conn) abortTransaction(cause error) {
	failure := error(errQueueFailed)
	if redis.LimitOfError(cause) != "" {
		failure = execAborted(cause)
	}
	c.multi = transaction{open: true, failure: cmp.Or(c.multi.failure, failure)}
	c.memory.kept.Release()
}

// endTransaction forgets the queued commands and the watched names.
func (c *conn) endTransaction() {
	reused := c.multi.batch
	if reused.reset(); reused.capacity() > freeKeptBytes {
		reused = batch{}
	}
	c.multi = transaction{batch: reused}
	c.memory.kept.Release()
}

// isExec reports whether a command, valid or not, was meant to end a transaction.
func isExec(a [][]byte) bool {
	switch {
	case len(a) == 0:
		return false
	case !redis.Is(a[0], "once"):
		return redis.Is(a[0], "exec")
	case len(a) > 2 && commands.Named(a[2]) != nil:
		return redis.Is(a[2], "exec")
	}
	// A malformed ONCE, whose key is missing or is several words, counts as EXEC if that is its last
	// word.
	return redis.Is(a[len(a)-1], "exec")
}

func multi(c *conn, _ [][]byte) error {
	if c.multi.open {
		return redis.ReplyError("ERR MULTI calls can not be nested")
	}
	// If the rest of this pipeline is being refused, mark the transaction as failed now. Its EXEC may
	// arrive only after the refusals have ended, and must still fail.
	if c.multi.open = true; c.refusal != nil {
		c.multi.failure = c.refusal
	}
	c.out.Status("OK")
	return nil
}

func discard(c *conn, _ [][]byte) error {
	if !c.multi.open {
		return redis.ReplyError("ERR DISCARD without MULTI")
	}
	c.endTransaction()
	c.out.Status("OK")
	return nil
}

func exec(c *conn, _ [][]byte) error { return c.exec("") }

// exec executes the transaction, with an idempotency key unless that is "".
func (c *conn) exec(key string) error {
	t := &c.multi
	if !t.open {
		return redis.ReplyError("ERR EXEC without MULTI")
	}
	defer c.endTransaction()
	if t.failure != nil {
		return t.failure
	}
	if bytes := t.bytes() + t.watchedBytes; bytes > resp.FreeBytes {
		// claimCommand multiplies the size by commandCopies (4), so this claims two more copies of the
		// transaction.
		if err := c.memory.claimCommand(resp.Size{Held: bytes / 2}); err != nil {
			return err
		}
	}
	if c.memory.hasLeft() {
		return errClientLeft
	}
	if e := t.checkGranted(&c.login.principal); e != nil {
		return e
	}
	r := commandGroup{span: t.all(), watched: t.watched, atomic: true, key: key}
	result, e := c.execute(&r)
	if e != nil {
		return e
	}
	if !result.undone {
		for _, cmd := range t.commands {
			cmd.stats.Calls.Add(1)
		}
	}
	if l := t.labels; l != nil && !result.undone {
		c.show(func(i *clientInfo) {
			i.name, i.library, i.libraryVersion = l.name, l.library, l.libraryVersion
			i.database = l.database
		})
	}
	return nil
}

// watch runs WATCH. It reads the cluster's latest op (the sequence number of the last executed
// request), and stores it with each watched name. EXEC sends both to the log, and fails if the name
// has changed since that op. A WATCH that fails watches nothing.
func watch(c *conn, a [][]byte) error {
	t := &c.multi
	if t.open {
		return redis.ReplyError("ERR WATCH inside MULTI is not allowed")
	}
	bytes := 0
	for _, name := range a[1:] {
		bytes += len(name) + itemBytes
	}
	err := errCommandTooLarge
	if t.watchedBytes+bytes <= maxWatchedBytes {
		err = c.keep(bytes)
	}
	defer c.keep(0)
	if err == nil {
		c.newPlan(&c.pipeline, "watch").Step(redis.Clock{Watched: a[1:]}, func(f *redis.Formatter) {
			if f.Failed(f.Next()) {
				c.refuseRest(errUnguarded)
				return
			}
			for _, name := range a[1:] {
				t.watched = append(t.watched, redis.Watch{
					Name: string(name), Op: c.call.Result.Op, Database: uint64(c.database()),
				})
			}
			t.watchedBytes += bytes
			f.Status("OK")
		})
		// If WATCH fails for lack of a permission, the rest of the pipeline still runs, as in Redis.
		if err = c.plan.Err; err != nil {
			c.plan.discard()
			return err
		}
		err = c.runAlone(&c.plan, "")
	}
	if err != nil {
		c.command.Failed.Add(1)
		c.recordIfLimit(a, err)
		c.writeError(err)
		c.refuseRest(errUnguarded)
	}
	return nil
}

// errUnguarded refuses the rest of a pipeline after a failed WATCH. A client may send MULTI and
// EXEC without waiting for the reply to WATCH, and that transaction must not run unguarded.
var errUnguarded = notSent("an earlier WATCH in its pipeline has failed.")

func unwatch(c *conn, _ [][]byte) error {
	c.endTransaction()
	c.out.Status("OK")
	return nil
}

// once runs ONCE key command...: a write with an idempotency key.
func once(c *conn, a [][]byte) error {
	key := string(a[1])
	cmd, err := commands.LookUp(a[2:])
	switch {
	case !gateway.ValidIdempotencyKey(key):
		err = redis.ReplyError("ERR the key of ONCE must have 1 to 128 visible ASCII characters")
	case err == nil && cmd.Name == "exec":
		return c.exec(key)
	case err == nil && c.multi.open:
		err = redis.ReplyError(
			"ERR ONCE is not allowed inside a transaction; end that with ONCE key EXEC")
	}
	if err != nil {
		c.reject(a, err)
		return nil
	}
	if cmd.Flags&redis.Writes == 0 {
		return redis.ReplyError("ERR ONCE needs a command that writes, and '" + cmd.Name + "' does not")
	}
	c.command = c.server.stats.Of(cmd)
	c.command.Calls.Add(1)
	p, err := c.makePlan(&c.pipeline, cmd, a[2:])
	if err != nil {
		p.discard()
		c.pipeline.reset()
		return err
	}
	return c.runAlone(p, key)
}
