package web

import (
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/store"
)

// wait carries a command to the log once there is something for it, or at once if there is. It has
// failed the exchange when it returns false.
func (q *asked) wait(command []byte, of subject) (store.Reply, uint64, bool) {
	off, ok := q.mayWait()
	if !ok {
		return store.Reply{}, 0, false
	}
	defer off()
	res, id := q.doWhenOffered(q.storeRequest(command), of.name)
	if res.Code == api.CodeExpired && q.r.Context().Err() != nil {
		q.failLeft(q.operation.Name)
		return store.Reply{}, 0, false
	}
	if res.Code != api.CodeMustWait {
		res, ok := q.done(res, id)
		return q.executed(res, ok, of)
	}
	// It waited in vain, and left nothing in the log. That there is nothing is told by a
	// read, for this node may have been cut off all the while.
	q.submitted = false
	found, ok := q.Query(store.EncodeQuery(nil, store.GetStack{Stack: of.name}), api.ReadOptions{})
	if !ok {
		return store.Reply{}, 0, false
	}
	reply := decodeReply(found.Reply)
	switch {
	case reply.Code == store.OK && reply.Size > 0: // at the last moment
		return q.execute(command, of)
	case reply.Code != store.OK:
		q.failStore(reply.Code, of, notApplied)
		return reply, 0, false
	}
	// That is of reads. A name it has none: nobody could ever tell what became of it.
	delete(q.w.Header(), "Drystone-Term")
	return reply, found.Index, true
}

// doWhenOffered waits for an offer, and then carries the request to the log. A waiting request
// holds no budget: if it meets a large value, it claims the bytes and tries again, and if another
// request was faster, it releases them and waits on.
func (q *asked) doWhenOffered(r api.Request, offer string) (res api.Result, id string) {
	q.bodyClaim, q.submitted = 0, true // the body had only options, which are in the command now
	until := time.Now().Add(time.Duration(q.waitMs) * time.Millisecond)
	for waitMs := q.waitMs; ; waitMs = uint64(max(0, time.Until(until).Milliseconds())) {
		q.claim.Release()
		res, id = q.api.service.DoOffered(q.r.Context(), r, api.Wait{
			Names: []string{offer}, AtMostMs: waitMs,
			TimeoutMs: uint64(max(1, q.timeout.Milliseconds())),
		})
		if q.beginAgain(); res.Code != api.CodeLargeReply {
			return res, id
		}
		try := r
		try.Try = true
		if res, id = q.doLarger(try); res.Code != api.CodeMustWait {
			return res, id
		}
	}
}

// failLeft answers a client who seems to have left while something of his waited.
func (x *Exchange) failLeft(what string) {
	x.Fail(api.CodeExpired, "The client closed the connection, or its half of it, while the "+what+
		" waited: nothing is taken for one who may have left.")
}
