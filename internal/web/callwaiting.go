package web

import (
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
)

// attemptTime is how much time a blocked write must have left to start an attempt. The first in the
// queue is often the next to time out, and would take an item without receiving the answer.
const attemptTime = 200 * time.Millisecond

// serviceWait returns how a service's operation waits: until the exchange's deadline, with no
// attempt in the last margin.
func (x *Exchange) serviceWait(margin time.Duration) api.Wait {
	deadline, _ := x.ctx.Deadline()
	left := time.Until(deadline)
	return api.Wait{
		AtMostMs:  uint64(max(0, (left - margin).Milliseconds())),
		TimeoutMs: uint64(max(1, left.Milliseconds())),
		Strict:    true, AbortOnCancel: x.r.Context().Value(callerKey{}) != nil,
	}
}

// writeWhenReady executes a command once the machine is ready for it. If it returns false, it has
// already sent the error response.
func (x *Exchange) writeWhenReady(c *call, command []byte) (reply []byte, ok bool) {
	off, ok := x.mayWait()
	if !ok {
		return nil, false
	}
	defer off()
	r := x.request(api.MachineCommand, command)
	r.Try = true
	var refused *operation.Refusal
	admit := func(ask func([]byte) []byte) api.Code {
		if c.Admit != nil { // a member may have rolled back its release meanwhile
			if refused = c.Admit(command, ask); refused != nil {
				return api.CodeNeedsUpgrade
			}
		}
		if n := c.replies.bytes.Load(); n > api.SmallReply && !x.claim.Try(x.bodyClaim+2*n) {
			return api.CodeLargeReply
		}
		return ""
	}
	res, id := api.Result{Code: api.CodeLargeReply}, ""
	for res.Code == api.CodeLargeReply {
		if c.replies.bytes.Load() > api.SmallReply { // only doCall can wait for the byte budget
			if res, id = x.doCall(c, r); res.Code != api.CodeMustWait {
				break
			}
			x.holdReply(0)
		}
		w := x.serviceWait(min(attemptTime, x.timeout/3))
		w.Admit, x.submitted = admit, true
		res, id = x.api.service.DoOffered(x.r.Context(), r, w)
		c.replies.observe(res)
	}
	switch {
	case res.Code == api.CodeNeedsUpgrade && refused != nil:
		x.submitted = false
		x.fail(refusalProblem(refused, false))
		return nil, false
	case res.Outcome == api.NotApplied && id == "":
		x.submitted = false
		return nil, x.failWait(res.Code)
	}
	res, ok = x.done(res, id)
	return res.Reply, ok
}

// readWhenReady answers a read once the machine is ready for it. If it returns false, it has
// already sent the error response.
func (x *Exchange) readWhenReady(c *call, query []byte, o api.ReadOptions) (reply []byte, ok bool) {
	off, ok := x.mayWait()
	if !ok {
		return nil, false
	}
	defer off()
	for o.MaxReply = api.SmallReply; ; {
		res := x.api.service.QueryWhenReady(x.r.Context(), query, o, x.serviceWait(0))
		switch res.Code {
		case "":
			x.holdReply(len(res.Reply))
			x.setReadHeaders(res, o)
		case api.CodeLargeReply: // read it with its bytes claimed, which a blocked read must not hold
			if res, ok = x.Query(query, o); !ok {
				return nil, false
			}
		default:
			return nil, x.failWait(res.Code)
		}
		// Such a second read, or one at the leader, may find that the state has changed again.
		if _, no := c.FormatResult(res.Reply); no == nil || no.Own || no.Code != string(codeNotReady) {
			return res.Reply, true
		}
	}
}

// failWait sends the error for a wait that has ended with code. It returns false.
func (x *Exchange) failWait(code api.Code) bool {
	if x.r.Context().Err() != nil {
		x.failLeft("request")
		return false
	}
	if code == api.CodeMustWait {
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
