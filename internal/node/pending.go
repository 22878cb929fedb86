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
	open     tickets
	finished *submission // the submissions that unlock will wake
	timer    *time.Timer // runs expireReads
	expireAt uint64      // when the timer fires, in ms on the node's clock; 0 if it is stopped

	followed map[uint64]func(api.Result) // api.Call.LateResult, by the serial of its write
}

// add assigns a ticket to s, and adds its call to e, the next input of the node's event loop.
func (p *pending) add(s *submission, e *host.Events) {
	c := s.call
	until := s.began + c.TimeoutMs
	p.mu.Lock()
	if p.open.add(s); c.Read && c.Wait == nil {
		p.expireBy(until, s.began)
	}
	if c.Read {
		e.Reads = append(e.Reads, host.Read{
			Ticket: s.ticket, Query: c.Query, Options: c.Options, Until: until, Wait: c.Wait,
		})
	} else {
		e.Submits = append(e.Submits, host.Submit{
			Ticket: s.ticket, Request: c.Request, Until: until, Wait: c.Wait,
		})
	}
	p.mu.Unlock()
}

// leave is called when the context of a Submit has ended. It fails an unfinished read, and reports
// whether the event loop must cancel the call: any unfinished call if the context was cancelled,
// and only a blocking call if it timed out. The event loop times out non-blocking calls itself.
func (p *pending) leave(s *submission, cancelled bool) (mustCancel bool) {
	p.mu.Lock()
	defer p.unlock()
	c := s.call
	switch {
	case p.open.find(s.ticket) == nil:
		return false
	case c.Read && c.Wait != nil:
		p.refuse(s, api.CodeExpired)
	case c.Read:
		p.refuse(s, api.CodeNoLeader)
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
		if s := p.open.find(writes[i].Ticket); s != nil {
			s.call.Result = writes[i].Result
			if s.call.Result.Outcome == api.Unknown && s.call.LateResult != nil {
				p.follow(s.call)
			}
			p.finish(s)
		}
	}
	for i := range reads {
		if s := p.open.find(reads[i].Ticket); s != nil {
			s.call.ReadResult = reads[i].Result
			p.finish(s)
		}
	}
}

// deliverLate passes results to the calls that have ended without them. Call it after answer.
func (p *pending) deliverLate(results []api.Result) {
	for _, r := range results {
		p.mu.Lock()
		deliver := p.followed[r.Serial]
		delete(p.followed, r.Serial)
		if p.mu.Unlock(); deliver != nil {
			deliver(r)
		}
	}
}

// close is called after the applier has stopped, and ends all unfinished calls. It refuses the
// reads that were still queued for the applier. A write that the event loop has received but not
// answered may be in the log, so it gets an unknown outcome.
func (p *pending) close() {
	p.mu.Lock()
	defer p.unlock()
	for s := range p.open.all() {
		if s.call.Read {
			p.refuse(s, api.CodeDraining)
		} else {
			s.call.Result = api.Result{Outcome: api.Unknown}
			p.finish(s)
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
	return p.open.count == 0
}

// wanted reports whether the result of a read is still needed: either its caller is still waiting,
// or package host issued the read for its own use.
func (p *pending) wanted(t replica.Ticket) bool {
	p.mu.Lock()
	defer p.unlock()
	_, own := host.OwnRead(t)
	return own || p.open.find(t) != nil
}

// expireReads refuses the reads whose timeout has passed, and sets the timer for the next one.
func (p *pending) expireReads() {
	p.mu.Lock()
	defer p.unlock()
	now := p.now()
	p.expireAt = 0
	for s := range p.open.all() {
		switch c := s.call; {
		case !c.Read || c.Wait != nil:
		case s.began+c.TimeoutMs <= now:
			p.refuse(s, api.CodeNoLeader)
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

func (p *pending) follow(c *api.Call) {
	if p.followed == nil {
		p.followed = map[uint64]func(api.Result){}
	}
	p.followed[c.Result.Serial] = c.LateResult
}

func (p *pending) refuse(s *submission, code api.Code) {
	s.call.Refuse(code)
	p.finish(s)
}

// finish ends a call that has its result. unlock wakes its Submit.
func (p *pending) finish(s *submission) {
	p.open.remove(s)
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
