package node

import (
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/host"
	"github.com/drystone-store/drystone/internal/replica"
)

// submission is the calls of one Submit. They have consecutive tickets.
type submission struct {
	calls []api.Call
	first replica.Ticket // of calls[0]
	began uint64         // ms on the node's clock
	open  int            // calls without a result
	done  chan struct{}  // closed when open reaches 0

	enqueued bool // the loop has its calls
}

// pending holds the calls that have no result yet. The loop and the applier store results here.
//
// The loop times out writes and blocked calls. It cannot time out a read that is queued behind a
// slow entry in the applier, so one timer does that for all reads.
type pending struct {
	now func() uint64 // the node's clock

	mu       sync.Mutex
	last     replica.Ticket
	open     map[replica.Ticket]*submission
	timer    *time.Timer // runs expireReads
	expireAt uint64      // when the timer fires; 0: it is stopped
}

// add registers the calls that have not been refused, and reports whether there are any.
func (p *pending) add(s *submission) bool {
	now := p.now()
	p.mu.Lock()
	defer p.mu.Unlock()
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
	defer p.mu.Unlock()
	for i := range s.calls {
		if t := s.first + replica.Ticket(i); p.open[t] != nil {
			visit(t, &s.calls[i])
		}
	}
}

// enqueue adds the calls of s to the loop's events.
func (p *pending) enqueue(s *submission, e *host.Events) {
	p.each(s, func(t replica.Ticket, c *api.Call) {
		s.enqueued = true
		until := s.began + c.TimeoutMs
		if c.Read {
			e.Reads = append(e.Reads, host.Read{
				Ticket: t, Query: c.Query, Options: c.Options, Until: until, Wait: c.Wait,
			})
			return
		}
		e.Submits = append(e.Submits, host.Submit{
			Ticket: t, Request: c.Request, Until: until, Wait: c.Wait,
		})
	})
}

// refuse ends the calls of s that have no result yet.
func (p *pending) refuse(s *submission, code api.Code) {
	p.each(s, func(t replica.Ticket, _ *api.Call) { p.refuseTicket(t, code) })
}

// leave ends the reads of a caller whose context has ended, and returns the tickets that the loop
// must cancel. If the context has only timed out, the loop ends calls that do not block by itself.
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

// answer stores results. It ignores those of calls that have ended already.
func (p *pending) answer(writes []replica.Answer, reads []replica.ReadAnswer) {
	if len(writes)+len(reads) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range writes {
		p.finish(writes[i].Ticket, func(c *api.Call) { c.Result = writes[i].Result })
	}
	for i := range reads {
		p.finish(reads[i].Ticket, func(c *api.Call) { c.ReadResult = reads[i].Result })
	}
}

// close refuses the reads that were queued in an applier that has stopped. If the loop has left a
// write unanswered, it may be in the log, so its outcome is unknown.
func (p *pending) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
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
	defer p.mu.Unlock()
	return len(p.open) == 0
}

// wanted reports whether a caller, or the host itself, still needs the result of a read.
func (p *pending) wanted(t replica.Ticket) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, own := host.OwnRead(t)
	return own || p.open[t] != nil
}

// expireReads refuses the reads whose timeout has passed, and sets the timer for the next one.
func (p *pending) expireReads() {
	p.mu.Lock()
	defer p.mu.Unlock()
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

// expireBy makes the timer fire no later than at a deadline.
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

// finish lets set store the result of a call, if the call is still open.
func (p *pending) finish(t replica.Ticket, set func(*api.Call)) {
	s := p.open[t]
	if s == nil {
		return
	}
	delete(p.open, t)
	set(&s.calls[t-s.first])
	if s.open--; s.open == 0 {
		close(s.done)
	}
}
