package node

import (
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// submission is the state of one Node.Submit.
type submission struct {
	call   *api.Call
	ticket replica.Ticket // matches a result to the call
	began  uint64         // when the call was submitted, in ms on the node's clock
	done   bell           // rings when the call has its result

	next *submission // in the list pending.finished

	enqueued bool // the call has been passed to the event loop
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

// add assigns a ticket to s, and registers it.
func (p *pending) add(s *submission) {
	now := p.now()
	p.mu.Lock()
	defer p.unlock()
	p.last++
	s.ticket, s.began = p.last, now
	p.open[s.ticket] = s
	if c := s.call; c.Read && c.Wait == nil {
		p.expireBy(now+c.TimeoutMs, now)
	}
}

// enqueue adds the call of s to e, the next input of the node's event loop, unless it has ended. It
// reports whether the call is urgent. Only writes and linearizable reads that do not block, with a
// timeout above minHeldMs, can wait for more calls.
func (p *pending) enqueue(s *submission, e *host.Events, minHeldMs uint64) (urgent bool) {
	p.mu.Lock()
	defer p.unlock()
	s.enqueued = true
	c := s.call
	if c.Code() != "" { // refused, or timed out already
		return false
	}
	if until := s.began + c.TimeoutMs; c.Read {
		e.Reads = append(e.Reads, host.Read{
			Ticket: s.ticket, Query: c.Query, Options: c.Options, Until: until, Wait: c.Wait,
		})
	} else {
		e.Submits = append(e.Submits, host.Submit{
			Ticket: s.ticket, Request: c.Request, Until: until, Wait: c.Wait,
		})
	}
	return c.Wait != nil || c.TimeoutMs <= minHeldMs ||
		c.Read && c.Options.Consistency != api.Linearizable
}

// refuse fails the call of s with code, unless it has ended.
func (p *pending) refuse(s *submission, code api.Code) {
	p.mu.Lock()
	defer p.unlock()
	p.refuseTicket(s.ticket, code)
}

// leave is called when the context of a Submit has ended. It fails an unfinished read, and reports
// whether the event loop must cancel the call: any unfinished call if the context was cancelled,
// and only a blocking call if it timed out. The event loop times out non-blocking calls itself.
func (p *pending) leave(s *submission, cancelled bool) (mustCancel bool) {
	p.mu.Lock()
	defer p.unlock()
	c := s.call
	switch {
	case p.open[s.ticket] == nil:
		return false
	case c.Read && c.Wait != nil:
		p.refuseTicket(s.ticket, api.CodeExpired)
	case c.Read:
		p.refuseTicket(s.ticket, api.CodeNoLeader)
	}
	return cancelled || c.Wait != nil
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
		if s.enqueued && !s.call.Read {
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
		switch c := s.call; {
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

// finish ends the call with ticket t: it calls set to store the result, and unlock wakes Submit.
// It does nothing if the call has ended.
func (p *pending) finish(t replica.Ticket, set func(*api.Call)) {
	s := p.open[t]
	if s == nil {
		return
	}
	delete(p.open, t)
	set(s.call)
	s.next, p.finished = p.finished, s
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
