package web

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/api"
)

// turns let those wait at this node, one behind the other, who ask for the same. Only the first
// looks at the state when it changes, and goes to the log once there is something for it.
type turns struct {
	mu     sync.Mutex
	queues map[string]*queue // by command
}

type queue struct {
	first chan struct{} // who has put something in is the first
	users int
}

// wait returns once it is the caller's turn, or ctx has ended, or its request is settled, which it
// asks now and then. end may be called many times.
func (t *turns) wait(ctx context.Context, command string, settled func() bool) (end func()) {
	t.mu.Lock()
	q := t.queues[command]
	if q == nil {
		q = &queue{first: make(chan struct{}, 1)}
		t.queues[command] = q
	}
	q.users++
	t.mu.Unlock()
	ok := false
	ctx, leave := context.WithCancel(ctx)
	var asking sync.WaitGroup
	asking.Go(func() { // beside the wait, so that the caller keeps its place
		defer leave()
		for again := time.Tick(500 * time.Millisecond); ; {
			select {
			case <-ctx.Done():
				return
			case <-again:
				if settled() {
					return
				}
			}
		}
	})
	select {
	case q.first <- struct{}{}:
		ok = true
	case <-ctx.Done():
	}
	leave()
	asking.Wait()
	return sync.OnceFunc(func() {
		if ok {
			<-q.first
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		if q.users--; q.users == 0 {
			delete(t.queues, command)
		}
	})
}

// tryTime is how much time a caller who waits must have left to go to the log. The first in
// the queue is often the next to give up, and would take a job without hearing of it.
const tryTime = 200 * time.Millisecond

// writeWhenReady carries a command to the log once there is something for it. It has failed the
// exchange when it returns false.
func (x *Exchange) writeWhenReady(c *call, command []byte) (reply []byte, ok bool) {
	off, ok := x.mayWait()
	if !ok {
		return nil, false
	}
	defer off()
	whole, cancel := x.waiting()
	defer cancel()
	until, _ := whole.Deadline()
	ctx, cancel := context.WithDeadline(whole, until.Add(-min(tryTime, x.timeout/3)))
	defer cancel()
	// A repeat finds its answer in the log, whether there is anything or not.
	index, look := uint64(0), !x.repeatable()
	end := func() {}
	defer func() { end() }()
	for waits := false; ; {
		if look {
			found := x.look(ctx, command, api.ReadOptions{Consistency: api.Stale, MinIndex: index})
			index = found.Index + 1
			switch {
			case found.Code == "" && !must(found), x.isSettled():
			case found.Code != "":
				if end(); found.Code == api.CodeNoLeader { // its time is up; the next one may have more
					<-whole.Done()
				}
				return nil, x.failNotReady(found.Code)
			default:
				if !waits {
					waits, end = true, x.api.turns.wait(ctx, string(command), x.isSettled)
				}
				continue
			}
		}
		if waits && !x.admit(c, command) { // a member may have gone back to an older release
			return nil, false
		}
		look = true
		r := x.request(api.MachineCommand, command)
		r.Try = true
		res, id := x.doCall(c, r)
		if res.Code != api.CodeMustWait {
			res, ok = x.done(res, id)
			return res.Reply, ok
		}
		x.submitted = false
		x.holdReply(0)
		index = max(index, res.Index)
	}
}

// isSettled says whether the log has the answer to this write by now: another copy of it was
// served, or somebody has fenced it.
func (x *Exchange) isSettled() bool {
	if !x.repeatable() {
		return false
	}
	id := api.RequestID{Key: x.key, Session: x.session.Session, Seq: x.session.Seq}
	found := x.api.service.Query(x.ctx, api.EncodeRequestID(nil, id),
		api.ReadOptions{Kind: api.RequestQuery, Consistency: api.Stale, MaxReply: api.SmallReply})
	if found.Code == api.CodeLargeReply { // only a request that was applied has a reply
		return true
	}
	fate, err := api.DecodeFate(found.Reply)
	return err == nil && (fate.State == api.FateApplied || fate.State == api.FateFenced)
}

// readWhenReady answers a read once there is something for it. If that is gone before the read
// runs, the machine says so, and it waits on. It has failed the exchange when it returns false.
func (x *Exchange) readWhenReady(c *call, query []byte, o api.ReadOptions) (reply []byte, ok bool) {
	for x.waitToRead(query, &o) {
		res, ok := x.Query(query, o)
		if !ok {
			break
		}
		if _, no := c.FormatResult(res.Reply); no == nil || no.Own || no.Code != string(codeNotReady) {
			return res.Reply, true
		}
	}
	return nil, false
}

// waitToRead waits until the machine has something for a read. It has failed the exchange when it
// returns false.
func (x *Exchange) waitToRead(query []byte, o *api.ReadOptions) bool {
	off, ok := x.mayWait()
	if !ok {
		return false
	}
	defer off()
	ctx, cancel := x.waiting()
	defer cancel()
	for how := *o; ; how.Consistency, how.MaxStaleMs = api.Stale, 0 {
		found := x.look(ctx, query, how)
		if found.Code != "" {
			return x.failNotReady(found.Code)
		}
		if how.MinIndex = found.Index + 1; !must(found) {
			o.MinIndex = found.Index
			return true
		}
	}
}

// waiting ends with the exchange's time, and when the client seems to have left.
func (x *Exchange) waiting() (context.Context, context.CancelFunc) {
	until, _ := x.ctx.Deadline()
	return context.WithDeadline(x.r.Context(), until)
}

// look asks whether there is nothing yet for a command or a query.
func (x *Exchange) look(ctx context.Context, asked []byte, o api.ReadOptions) api.ReadResult {
	if ctx.Err() != nil {
		return api.ReadResult{Code: api.CodeNoLeader}
	}
	o.Kind = api.WaitQuery
	return x.api.service.Query(ctx, asked, o)
}

func must(r api.ReadResult) bool { return len(r.Reply) > 0 && r.Reply[0] == 1 }

// failNotReady ends a wait. It returns false.
func (x *Exchange) failNotReady(code api.Code) bool {
	if x.r.Context().Err() != nil {
		x.failLeft("request")
		return false
	}
	if code == "" || x.ctx.Err() != nil || code == api.CodeNoLeader {
		if s, ok := x.status(); ok && s.LeaderID != 0 {
			x.Fail(codeNotReady, "The operation "+strings.TrimPrefix(x.path, "/v1/")+" waits until there "+
				"is something for it, and there was nothing in time.")
			return false
		}
		code = api.CodeNoLeader
	}
	x.failRefused(code)
	return false
}
