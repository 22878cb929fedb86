package host

import (
	"cmp"
	"encoding/base64"
	"slices"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/replica"
)

// Submit is a client's write. It is answered exactly once, in Effects.Answers.
type Submit struct {
	Ticket  replica.Ticket
	Request api.Request
	Until   uint64    // deadline in ms; ignored with Wait
	Wait    *api.Wait // blocks the write until it is ready; nil: it never blocks
}

// Read is a client's read. It comes out once: in Effects.Queries for the applier to answer, or
// answered in Effects.ReadAnswers.
type Read struct {
	Ticket  replica.Ticket
	Query   []byte
	Options api.ReadOptions
	Until   uint64 // deadline in ms; ignored with Wait

	// Wait blocks a MachineQuery until it is ready; nil: it never blocks. Such a read is always
	// answered in Effects.ReadAnswers: with CodeMustWait if the wait ends first, and with CodeExpired
	// if it is cancelled.
	Wait *api.Wait
}

// never is a time later than every deadline.
const never = ^uint64(0)

// ownRead marks the tickets of the reads and proposals that the host makes itself. The other bits
// are the ticket of the client's request that they serve, or a counter marked with noClient.
const (
	ownRead  replica.Ticket = 1 << 63
	noClient replica.Ticket = 1 << 62 // above the tickets of all clients
)

// OwnRead reports whether the host made a read itself, and returns the ticket of the client's
// request that the read serves, or 0. The result of such a read must go to TakeOwnRead.
func OwnRead(t replica.Ticket) (client replica.Ticket, own bool) {
	if t&noClient != 0 {
		return 0, true
	}
	return t &^ ownRead, t&ownRead != 0
}

// callers holds the requests that the host answers in several steps. The replica holds all others.
type callers struct {
	waiters  []*waiter // sorted by ticket
	queues   waitQueues
	earliest uint64 // ms; no waiter times out before
	watching bool   // see watchState

	reads    map[replica.Ticket]func(api.ReadResult) // continuations of the host's own reads
	lastRead replica.Ticket                          // counts the reads that serve no client
}

func (c *callers) find(t replica.Ticket) (at int, found bool) {
	return slices.BinarySearchFunc(c.waiters, t, func(w *waiter, t replica.Ticket) int {
		return cmp.Compare(w.Ticket, t)
	})
}

func (c *callers) add(w *waiter) {
	at, _ := c.find(w.Ticket)
	c.waiters = slices.Insert(c.waiters, at, w)
}

// remove forgets a request that has its answer. For took, see waitQueues.leave.
func (c *callers) remove(w *waiter, took bool) {
	w.step = answered
	if at, found := c.find(w.Ticket); found {
		c.waiters = slices.Delete(c.waiters, at, at+1)
		delete(c.reads, ownRead|w.Ticket)
	}
	if w.queues != nil {
		c.queues.leave(w, took)
	}
}

func (h *Host) submit(s *Submit) {
	switch {
	case s.Wait != nil:
		h.wait(&waiter{Submit: *s})
	case s.Until <= h.now:
		h.refuse(&waiter{Submit: *s}, api.CodeExpired)
	default:
		h.toReplica(s.Ticket, s.Request, s.Until)
	}
}

func (h *Host) toReplica(t replica.Ticket, r api.Request, until uint64) {
	serial := h.replica.Submit(t, r, until-h.now)
	if h.config.Named != nil {
		h.config.Named(t&^ownRead, serial)
	}
}

func (h *Host) read(q *Read) {
	if q.Options.Kind == api.RequestQuery {
		if id, err := api.DecodeRequestID(q.Query); err == nil && h.isPending(id) {
			q.Options.Kind = api.PendingQuery
		}
	}
	switch {
	case q.Wait != nil:
		h.wait(&waiter{Submit: Submit{Ticket: q.Ticket, Wait: q.Wait}, read: new(*q)})
	case h.readsAtLeader(q.Options):
		h.readAtLeader(*q)
	default:
		h.readHere(q)
	}
}

func (h *Host) readHere(q *Read) {
	h.replica.Read(q.Ticket, q.Query, q.Options, max(q.Until, h.now+1)-h.now)
}

// readsAtLeader reports whether the leader must answer a read: a follower with a full disk cannot
// append entries, so its state may never reach the read index.
func (h *Host) readsAtLeader(o api.ReadOptions) bool {
	if h.space < api.SpaceLow || h.draining || o.Consistency != api.Linearizable {
		return false
	}
	s := h.replica.Status()
	return s.Leader != 0 && s.Leader != s.ID
}

// readAtLeader forwards a read to the leader, and falls back to this node if that fails.
func (h *Host) readAtLeader(q Read) {
	request := api.AdminRequest{
		Op: api.AdminRead, Query: base64.StdEncoding.EncodeToString(q.Query), Kind: q.Options.Kind,
		MinIndex: q.Options.MinIndex,
	}
	if h.replica.Version() >= api.MaxReplySince {
		request.MaxReply = q.Options.MaxReply
	}
	h.Administer(request, max(q.Until, h.now)-h.now, func(r api.AdminReply) {
		a := replica.ReadAnswer{Ticket: q.Ticket}
		switch r.Code {
		case "":
			a.Result = api.ReadResult{Reply: r.Answer, Index: r.Index, Op: r.Op, Term: r.Term}
		case api.CodeLargeReply:
			a.Result.Code = r.Code
		default: // the reply is too large for a message, or the leader runs an older release
			h.readHere(&q)
			return
		}
		if _, own := OwnRead(a.Ticket); own {
			h.TakeOwnRead(a)
		} else {
			h.out.ReadAnswers = append(h.out.ReadAnswers, a)
		}
	})
}

// readOwn reads this node's state for the host itself, and calls then once with the result.
func (h *Host) readOwn(q Read, then func(api.ReadResult)) {
	c := &h.callers
	c.lastRead++
	q.Ticket = ownRead | noClient | c.lastRead
	c.reads[q.Ticket] = then
	h.readHere(&q)
}

// TakeOwnRead continues with the result of a read that the host made itself (OwnRead). It ignores
// the result if the request that needed it has been answered meanwhile.
func (h *Host) TakeOwnRead(a replica.ReadAnswer) {
	if then := h.callers.reads[a.Ticket]; then != nil {
		delete(h.callers.reads, a.Ticket)
		then(a.Result)
	}
}

// isPending reports whether a request is in progress at this node. It takes linear time.
func (h *Host) isPending(id api.RequestID) bool {
	return h.replica.Waits(id) ||
		slices.ContainsFunc(h.callers.waiters, func(w *waiter) bool { return w.id() == id })
}

// cancel answers a request whose client has disconnected, or seems to have. A write that may block
// finishes an attempt that is under way, and unless it is strict, it takes what is already there.
func (h *Host) cancel(t replica.Ticket) {
	at, found := h.callers.find(t)
	if !found {
		h.replica.Leave(t)
		return
	}
	w := h.callers.waiters[at]
	w.cancelled = true
	switch {
	case w.step == proposed:
		if w.Wait != nil && w.Wait.AbortOnCancel {
			h.replica.Leave(ownRead | t)
		}
	case w.step == sleeping || w.read != nil || w.strict():
		if w.step == querying {
			h.replica.Leave(ownRead | t) // frees the read's share of the bytes in flight
		}
		h.refuse(w, api.CodeExpired)
	}
}

// refuse answers a request of which no attempt is on its way to the log.
func (h *Host) refuse(w *waiter, code api.Code) {
	if w.read != nil {
		h.answerRead(w, api.ReadResult{Code: code})
	} else {
		h.answer(w, api.Result{Outcome: api.NotApplied, Code: code}, false)
	}
}

// answer sends a write its result. For took, see waitQueues.leave.
func (h *Host) answer(w *waiter, r api.Result, took bool) {
	h.out.Answers = append(h.out.Answers, replica.Answer{Ticket: w.Ticket, Result: r})
	h.callers.remove(w, took)
}

// answerRead sends a blocking read its result.
func (h *Host) answerRead(w *waiter, r api.ReadResult) {
	h.out.ReadAnswers = append(h.out.ReadAnswers, replica.ReadAnswer{Ticket: w.Ticket, Result: r})
	h.callers.remove(w, false)
}

// refuseWaiters refuses the waiters that are in one of the steps, because the node shuts down.
func (h *Host) refuseWaiters(steps ...step) {
	for _, w := range slices.Clone(h.callers.waiters) {
		if slices.Contains(steps, w.step) {
			h.refuse(w, api.CodeDraining)
		}
	}
}

// takeAnswers removes from the replica's effects the answers that are for the host itself, and
// handles them.
func (h *Host) takeAnswers(fx *replica.Effects) {
	fx.Answers = slices.DeleteFunc(fx.Answers, func(a replica.Answer) bool {
		own := a.Ticket&ownRead != 0 || a.Fenced != nil
		if own {
			h.onResult(&a)
		}
		return own
	})
	fx.ReadAnswers = slices.DeleteFunc(fx.ReadAnswers, func(a replica.ReadAnswer) bool {
		_, own := OwnRead(a.Ticket)
		if own {
			h.TakeOwnRead(a)
		}
		return own
	})
}

// Queued calls visit for each request in a wait queue, in the order of the tickets.
func (h *Host) Queued(visit func(t replica.Ticket, id api.RequestID, sleeps bool)) {
	for _, w := range h.callers.waiters {
		if w.queues != nil {
			visit(w.Ticket, w.id(), w.step == sleeping)
		}
	}
}
