package storeresp

import (
	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/budget"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/store"
)

// transaction is the state of MULTI and WATCH on a connection.
type transaction struct {
	batch
	open    bool
	aborted bool // a command could not be queued

	watched      []store.Watch
	watchedBytes int
	claim        budget.Claim
}

// reserve claims memory for what the transaction holds, or returns why it cannot have that.
func (t *transaction) reserve() error {
	bytes := t.bytes() + t.watchedBytes
	switch {
	case bytes > maxCommandBytes || t.watchedBytes > maxContentBytes/2 ||
		len(t.steps) > store.MaxExecSteps:
		return errCommandTooLarge
	case bytes > resp.FreeBytes && !t.claim.Try(int64(bytes)):
		return gateway.NewError(api.CodeOverload, "The transaction needs more memory than this node "+
			"has free for requests (--max-inflight-bytes).")
	}
	return nil
}

// end forgets the queued commands and the watched names.
func (t *transaction) end() {
	t.reset()
	t.open, t.aborted, t.watched, t.watchedBytes = false, false, nil, 0
	t.claim.Release()
}

func multi(c *conn, _ [][]byte) error {
	if c.multi.open {
		return replyError("ERR MULTI calls can not be nested")
	}
	c.multi.open = true
	c.out.Status("OK")
	return nil
}

func discard(c *conn, _ [][]byte) error {
	if !c.multi.open {
		return replyError("ERR DISCARD without MULTI")
	}
	c.multi.end()
	c.out.Status("OK")
	return nil
}

func exec(c *conn, _ [][]byte) error { return c.exec("") }

// exec executes the transaction, with an idempotency key unless that is "".
func (c *conn) exec(key string) error {
	t := &c.multi
	if !t.open {
		return replyError("ERR EXEC without MULTI")
	}
	defer t.end()
	if t.aborted {
		return replyError("EXECABORT Transaction discarded because of previous errors.")
	}
	if t.bytes() > resp.FreeBytes {
		if err := c.admit(resp.Size{Held: t.bytes() / 2}); err != nil { // two more copies
			return err
		}
	}
	r := request{span: t.all(), watched: t.watched, atomic: true, key: key}
	if _, e := c.execute(&r); e != nil {
		return e
	}
	return nil
}

// watch reads the op that the cluster has reached. EXEC carries it into the log with each name.
func watch(c *conn, a [][]byte) error {
	t := &c.multi
	if t.open {
		return replyError("ERR WATCH inside MULTI is not allowed")
	}
	// A client may send MULTI and EXEC without waiting for this reply. They must not run unguarded.
	wasAborted, before, bytes := t.aborted, len(t.watched), t.watchedBytes
	t.aborted = true
	for _, name := range a[1:] {
		t.watched = append(t.watched, store.Watch{Name: string(name)})
		t.watchedBytes += len(name) + itemBytes
	}
	if err := t.reserve(); err != nil {
		t.watched, t.watchedBytes = t.watched[:before], bytes
		return err
	}
	c.plan = plan{conn: c, batch: &c.pipeline}
	c.plan.step(store.Clock{Watched: a[1:]}, func(f *formatter) {
		if f.failed(f.next()) {
			return
		}
		for i := before; i < len(t.watched); i++ {
			t.watched[i].Op = c.call.Result.Op
		}
		t.aborted = wasAborted
		f.Status("OK")
	})
	if err := c.plan.err; err != nil {
		c.plan.discard()
		return err
	}
	c.runAlone(&c.plan, "")
	return nil
}

func unwatch(c *conn, _ [][]byte) error {
	c.multi.end()
	c.out.Status("OK")
	return nil
}

// once runs ONCE key command...: a write with an idempotency key.
func once(c *conn, a [][]byte) error {
	key := string(a[1])
	if !gateway.ValidIdempotencyKey(key) {
		return replyError("ERR the key of ONCE must have 1 to 128 visible ASCII characters")
	}
	if is(a[2], "exec") && len(a) == 3 {
		return c.exec(key)
	}
	if c.multi.open {
		c.multi.aborted = true
		return replyError("ERR ONCE is not allowed inside a transaction; end that with ONCE key EXEC")
	}
	cmd, err := lookUp(a[2:])
	if err != nil {
		return err
	}
	if cmd.flags&writes == 0 {
		return replyError("ERR ONCE needs a command that writes, and '" + cmd.name + "' does not")
	}
	p, err := c.makePlan(&c.pipeline, cmd, a[2:])
	if err != nil {
		p.discard()
		return err
	}
	c.runAlone(p, key)
	return nil
}
