package node

import (
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// submission holds the calls of one Node.Submit. Each call has a ticket, the number that matches a
// result to its call. The tickets of a submission are consecutive.
type submission struct {
	calls []api.Call
	first replica.Ticket // the ticket of calls[0]
	began uint64         // when the calls were submitted, in ms on the node's clock
	open  int            // the number of calls that have no result yet
	done  bell           // rings when open reaches 0

	next *submission // in the list pending.finished

	enqueued bool // the calls have been passed to the event loop
}

var submissions = sync.Pool{New: func() any { return &submission{done: make(bell, 1)} }}

// pending holds the calls that have no result yet. The event loop and the applier (the role that
// runs the state machine) deliver results to it.
//
// The event loop enforces the timeouts of writes and blocking calls. It cannot time out a read that
// is already queued for the applier, perhaps behind a slow entry. So pending times out non-blocking
// reads itself, with one shared timer.
type pending struct {
	now func() uint64 // the node's clock

	mu       sync.Mutex
	last     replica.Ticket // the most recently assigned ticket
	open     map[replica.Ticket]*submission
	finished *submission // the submissions that unlock will wake
	timer    *time.Timer // runs expireReads
	expireAt uint64      // when the timer fires, in ms on the node's clock; 0 if it is stopped
}

// add assigns tickets to the calls of s, and registers those that have not already been refused. It
// reports whether it registered any.
func (p *pending) add(s *submission) bool {
	now := p.now()
	p.mu.Lock()
	defer p.unlock()
	s.first, s.began = p.last+1, now
	for i := range s.calls {
		c := &s.calls[i]
		if p.last++; c.Code() != "" {
			continue
		}
		p.open[p.last] = s
		if s.open++; c.Read && c.Wait == nil {
			p.expireBy(now+c.TimeoutMs, now)
		}
	}
	return s.open > 0
}

// each calls visit for the calls of s that have no result yet.
func (p *pending) each(s *submission, visit func(replica.Ticket, *api.Call)) {
	p.mu.Lock()
	defer p.unlock()
	for i := range s.calls {
		if t := s.first + replica.Ticket(i); p.open[t] != nil {
			visit(t, &s.calls[i])
		}
	}
}

// enqueue adds the unfinished calls of s to e, the next input of the node's event loop. It reports
// whether they are urgent. Only writes and linearizable reads that do not block, with a timeout
// above minHeldMs, can wait for more calls.
func (p *pending) enqueue(s *submission, e *host.Events, minHeldMs uint64) (urgent bool) {
	p.mu.Lock()
	defer p.unlock()
	s.enqueued = true
	for i := range s.calls {
		c, t := &s.calls[i], s.first+replica.Ticket(i)
		if c.Code() != "" { // refused, or timed out already
			continue
		}
		urgent = urgent || c.Wait != nil || c.TimeoutMs <= minHeldMs ||
			c.Read && c.Options.Consistency != api.Linearizable
		until := s.began + c.TimeoutMs
		if c.Read {
			e.Reads = append(e.Reads, host.Read{
				Ticket: t, Query: c.Query, Options: c.Options, Until: until, Wait: c.Wait,
			})
			continue
		}
		e.Submits = append(e.Submits, host.Submit{
			Ticket: t, Request: c.Request, Until: until, Wait: c.Wait,
		})
	}
	return urgent
}

// refuse fails every unfinished call of s with code.
func (p *pending) refuse(s *submission, code api.Code) {
	p.each(s, func(t replica.Ticket, _ *api.Call) { p.refuseTicket(t, code) })
}

// leave is called when the context of a Submit has ended. It fails the unfinished reads, and
// returns the tickets of the calls that the event loop must cancel: all unfinished calls if the
// context was cancelled, and only the blocking calls if it timed out. The event loop times out
// non-blocking calls itself.
func (p *pending) leave(s *submission, cancelled bool) (tickets []replica.Ticket) {
	p.each(s, func(t replica.Ticket, c *api.Call) {
		if cancelled || c.Wait != nil {
			tickets = append(tickets, t)
		}
		switch {
		case c.Read && c.Wait != nil:
			p.refuseTicket(t, api.CodeExpired)
		case c.Read:
			p.refuseTicket(t, api.CodeNoLeader)
		}
	})
	return tickets
}

// answer stores the results of writes and reads in their calls. It ignores a result whose call has
// already ended, for example by a timeout.
func (p *pending) answer(writes []replica.Answer, reads []replica.ReadAnswer) {
	if len(writes)+len(reads) == 0 {
		return
	}
	p.mu.Lock()
	defer p.unlock()
	for i := range writes {
		p.finish(writes[i].Ticket, func(c *api.Call) { c.Result = writes[i].Result })
	}
	for i := range reads {
		p.finish(reads[i].Ticket, func(c *api.Call) { c.ReadResult = reads[i].Result })
	}
}

// close is called after the applier has stopped, and ends all unfinished calls. It refuses the
// reads that were still queued for the applier. A write that the event loop has received but not
// answered may be in the log, so it gets an unknown outcome.
func (p *pending) close() {
	p.mu.Lock()
	defer p.unlock()
	for t, s := range p.open {
		if s.enqueued && !s.calls[t-s.first].Read {
			p.finish(t, func(c *api.Call) { c.Result = api.Result{Outcome: api.Unknown} })
		} else {
			p.refuseTicket(t, api.CodeDraining)
		}
	}
	if p.timer != nil {
		p.timer.Stop()
		p.expireAt = 0
	}
}

// empty reports whether every call has its result.
func (p *pending) empty() bool {
	p.mu.Lock()
	defer p.unlock()
	return len(p.open) == 0
}

// wanted reports whether the result of a read is still needed: either its caller is still waiting,
// or package host issued the read for its own use.
func (p *pending) wanted(t replica.Ticket) bool {
	p.mu.Lock()
	defer p.unlock()
	_, own := host.OwnRead(t)
	return own || p.open[t] != nil
}

// expireReads refuses the reads whose timeout has passed, and sets the timer for the next one.
func (p *pending) expireReads() {
	p.mu.Lock()
	defer p.unlock()
	now := p.now()
	p.expireAt = 0
	for t, s := range p.open {
		switch c := &s.calls[t-s.first]; {
		case !c.Read || c.Wait != nil:
		case s.began+c.TimeoutMs <= now:
			p.refuseTicket(t, api.CodeNoLeader)
		default:
			p.expireBy(s.began+c.TimeoutMs, now)
		}
	}
}

// The methods below are called with mu held.

// expireBy makes sure that the timer fires no later than deadline.
func (p *pending) expireBy(deadline, now uint64) {
	if deadline = max(deadline, now+1); p.expireAt != 0 && p.expireAt <= deadline {
		return
	}
	p.expireAt = deadline
	if after := time.Duration(deadline-now) * time.Millisecond; p.timer == nil {
		p.timer = time.AfterFunc(after, p.expireReads)
	} else {
		p.timer.Reset(after)
	}
}

func (p *pending) refuseTicket(t replica.Ticket, code api.Code) {
	p.finish(t, func(c *api.Call) { c.Refuse(code) })
}

// finish ends the call with ticket t: it calls set to store the result. If this was the last
// unfinished call of its submission, unlock wakes Submit. It does nothing if the call has ended.
func (p *pending) finish(t replica.Ticket, set func(*api.Call)) {
	s := p.open[t]
	if s == nil {
		return
	}
	delete(p.open, t)
	set(&s.calls[t-s.first])
	if s.open--; s.open == 0 {
		s.next, p.finished = p.finished, s
	}
}

// unlock releases mu, and then wakes the finished submissions. Their callers soon need mu again.
func (p *pending) unlock() {
	s := p.finished
	p.finished = nil
	p.mu.Unlock()
	for s != nil {
		done := s.done
		s = s.next // before the wake-up, after which s is reused
		done.ring()
	}
}
