package host

import (
	"cmp"
	"encoding/base64"
	"slices"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/replica"
)

// Submit is a request of a caller. It is answered in Effects.Answers, exactly once.
type Submit struct {
	Ticket  replica.Ticket
	Request api.Request
	Until   uint64    // when it must be answered, in ms; not with Wait
	Wait    *api.Wait // what it may wait for, and for how long; nil: it never waits
}

// Read is a read of a caller.
type Read struct {
	Ticket  replica.Ticket
	Query   []byte
	Options api.ReadOptions
	Until   uint64 // when it must be answered, in ms
}

// never is later than everything.
const never = ^uint64(0)

// ownRead marks the tickets of requests and reads that the host makes itself. The rest of such a
// ticket is that of the caller for whom the host makes it, or a number with the mark forNobody.
const (
	ownRead   replica.Ticket = 1 << 63
	forNobody replica.Ticket = 1 << 62 // above the tickets of all callers
)

// OwnRead says whether a read is the host's own (TakeOwnRead), and for which caller; 0: for none.
func OwnRead(t replica.Ticket) (caller replica.Ticket, yes bool) {
	if t&forNobody != 0 {
		return 0, true
	}
	return t &^ ownRead, t&ownRead != 0
}

// callers are the requests that this node answers in several steps. The replica has all others.
type callers struct {
	waiters  []*waiter // ascending by ticket
	queues   waitQueues
	earliest uint64 // endLateSteps has nothing to do before, in ms

	// What follows from the reads that the host makes itself, by their tickets.
	reads    map[replica.Ticket]func(api.ReadResult)
	lastRead replica.Ticket // counts those for nobody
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

func (h *Host) submit(s *Submit) {
	switch {
	case s.Wait != nil:
		h.wait(s)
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
		if id, err := api.DecodeRequestID(q.Query); err == nil && h.has(id) {
			q.Options.Kind = api.PendingQuery
		}
	}
	if h.space >= api.SpaceLow && !h.draining && q.Options.Consistency == api.Linearizable {
		if s := h.replica.Status(); s.Leader != 0 && s.Leader != s.ID {
			h.readAtLeader(*q)
			return
		}
	}
	h.readHere(q)
}

func (h *Host) readHere(q *Read) {
	h.replica.Read(q.Ticket, q.Query, q.Options, max(q.Until, h.now+1)-h.now)
}

// readAtLeader has the leader answer a read. This node's disk is full, so its state may be old.
func (h *Host) readAtLeader(q Read) {
	ask := api.AdminRequest{
		Op: api.AdminRead, Query: base64.StdEncoding.EncodeToString(q.Query), Kind: q.Options.Kind,
		MinIndex: q.Options.MinIndex,
	}
	if h.replica.Version() >= api.MaxReplySince {
		ask.MaxReply = q.Options.MaxReply
	}
	h.Administer(ask, max(q.Until, h.now)-h.now, func(r api.AdminReply) {
		if r.Code == api.CodeLargeReply {
			h.out.ReadAnswers = append(h.out.ReadAnswers, replica.ReadAnswer{
				Ticket: q.Ticket, Result: api.ReadResult{Code: r.Code},
			})
			return
		}
		if r.Code != "" { // the answer is too large for a message, or the leader is of an older version
			h.readHere(&q)
			return
		}
		h.out.ReadAnswers = append(h.out.ReadAnswers, replica.ReadAnswer{
			Ticket: q.Ticket,
			Result: api.ReadResult{Reply: r.Answer, Index: r.Index, Op: r.Op, Term: r.Term},
		})
	})
}

// readFor reads this node's state for the host itself: for a caller, or for nobody (0). then is
// called once, unless the caller has its answer before.
func (h *Host) readFor(caller replica.Ticket, q Read, then func(api.ReadResult)) {
	c := &h.callers
	if caller == 0 {
		c.lastRead++
		caller = forNobody | c.lastRead
	}
	q.Ticket = ownRead | caller
	c.reads[q.Ticket] = then
	h.readHere(&q)
}

// TakeOwnRead takes the answer to a read that the host made itself.
func (h *Host) TakeOwnRead(a replica.ReadAnswer) {
	if then := h.callers.reads[a.Ticket]; then != nil { // or else it is late
		delete(h.callers.reads, a.Ticket)
		then(a.Result)
	}
}

// has says whether a request waits at this node. It takes time linear in what waits.
func (h *Host) has(id api.RequestID) bool {
	return h.replica.Waits(id) ||
		slices.ContainsFunc(h.callers.waiters, func(w *waiter) bool { return w.id() == id })
}

// cancel answers a caller who has left, or seems to have. Who may wait still takes what is there.
func (h *Host) cancel(t replica.Ticket) {
	at, found := h.callers.find(t)
	if !found {
		h.replica.Leave(t)
		return
	}
	w := h.callers.waiters[at]
	if w.cancelled = true; w.step == sleeping {
		h.refuse(w, api.CodeExpired)
	}
}

// refuse answers a request that is not in the log.
func (h *Host) refuse(w *waiter, code api.Code) {
	h.answer(w, api.Result{Outcome: api.NotApplied, Code: code}, false)
}

// answer gives a request its answer. took says whether it took what was offered to it.
func (h *Host) answer(w *waiter, r api.Result, took bool) {
	h.out.Answers = append(h.out.Answers, replica.Answer{Ticket: w.Ticket, Result: r})
	if at, found := h.callers.find(w.Ticket); found {
		h.callers.waiters = slices.Delete(h.callers.waiters, at, at+1)
		delete(h.callers.reads, ownRead|w.Ticket)
	}
	if w.queue != nil {
		h.callers.queues.leave(w, took)
	}
	w.step = ended
}

// refuseWaiters refuses those in a step, because the node stops.
func (h *Host) refuseWaiters(in step) {
	for _, w := range slices.Clone(h.callers.waiters) {
		if w.step == in {
			h.refuse(w, api.CodeDraining)
		}
	}
}

// takeAnswers takes out of the replica's effects the answers that are for the host itself.
func (h *Host) takeAnswers(fx *replica.Effects) {
	fx.Answers = slices.DeleteFunc(fx.Answers, func(a replica.Answer) bool {
		mine := a.Ticket&ownRead != 0 || a.Fenced != nil
		if mine {
			h.takeResult(&a)
		}
		return mine
	})
	fx.ReadAnswers = slices.DeleteFunc(fx.ReadAnswers, func(a replica.ReadAnswer) bool {
		_, mine := OwnRead(a.Ticket)
		if mine {
			h.TakeOwnRead(a)
		}
		return mine
	})
}

// Queued shows who waits for an offer: the offer's name, the request's ID, and whether it sleeps.
func (h *Host) Queued(show func(name string, id api.RequestID, sleeps bool)) {
	for _, w := range h.callers.waiters {
		if w.queue != nil {
			show(w.queue.name, w.id(), w.step == sleeping)
		}
	}
}
