package node

import (
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// pending holds the attempts that have no result yet. The event loop and the applier (the role that
// runs the state machine) deliver results to it.
//
// The event loop enforces the timeouts of writes and blocking reads. It cannot time out a read that
// is already queued for the applier, perhaps behind a slow entry. So pending times out non-blocking
// reads itself, with one shared timer.
type pending struct {
	now func() uint64 // the node's clock

	mu       sync.Mutex
	attempts ticketTable
	finished *Attempt    // the attempts that unlock will wake
	timer    *time.Timer // runs expireReads
	expireAt uint64      // when the timer fires, in ms on the node's clock; 0 if it is stopped

	// lateCallbacks holds the Attempt.LateResult of writes with an unknown outcome, by serial number.
	lateCallbacks map[uint64]func(api.Result)
}

// add assigns a ticket to an attempt, and adds its request to e, the next input of the event loop.
func (p *pending) add(a *Attempt, e *host.Events) {
	p.mu.Lock()
	p.attempts.add(a)
	if a.Read != nil && a.Wait == nil {
		submittedAt := a.deadline - a.TimeoutMs
		p.expireBy(a.deadline, submittedAt)
	}
	if a.Read != nil {
		e.Reads = append(e.Reads, host.Read{
			Ticket: a.ticket, Query: a.Read.Query, Options: a.Read.Options, Until: a.deadline, Wait: a.Wait,
		})
	} else {
		e.Writes = append(e.Writes, host.Write{})
		w := &e.Writes[len(e.Writes)-1] // filled in place, because it is large
		w.Ticket = a.ticket
		w.Request = a.Request
		w.Until = a.deadline
		w.Wait = a.Wait
		w.AwaitsResult = a.AwaitsResult
		w.Feeds = a.Feeds
	}
	p.mu.Unlock()
}

// abandon is called when the context of a Submit has ended. It fails an unfinished read, and
// reports whether the event loop must cancel the attempt.
//
// cancelled is true if the context was cancelled, and false if it timed out. After a timeout, the
// event loop must cancel only an attempt that blocks or has AwaitsResult, because it times out
// other attempts itself.
func (p *pending) abandon(a *Attempt, cancelled bool) (mustCancel bool) {
	p.mu.Lock()
	defer p.unlock()
	switch {
	case p.attempts.find(a.ticket) == nil:
		return false
	case a.Read != nil && a.Wait != nil:
		p.refuse(a, api.CodeExpired)
	case a.Read != nil:
		p.refuse(a, api.CodeNoLeader)
	}
	return cancelled || a.Wait != nil || a.AwaitsResult
}

// abandonAwaiting abandons the attempts with AwaitsResult, which may have no timeout of their own.
// It returns their tickets, which the event loop must cancel.
func (p *pending) abandonAwaiting() (tickets []replica.Ticket) {
	p.mu.Lock()
	defer p.unlock()
	for a := range p.attempts.all() {
		if !a.AwaitsResult {
			continue
		}
		tickets = append(tickets, a.ticket)
		if a.Read != nil {
			p.refuse(a, api.CodeDraining)
		}
	}
	return tickets
}

// answer stores the results of writes and reads in their attempts. It ignores a result whose
// attempt has already ended, for example by a timeout.
func (p *pending) answer(writes []replica.Answer, reads []replica.ReadAnswer) {
	if len(writes)+len(reads) == 0 {
		return
	}
	p.mu.Lock()
	defer p.unlock()
	for i := range writes {
		if a := p.attempts.find(writes[i].Ticket); a != nil {
			a.Result = writes[i].Result
			if a.Result.Outcome == api.Unknown && a.LateResult != nil {
				p.keepLateCallback(a)
			}
			p.finish(a)
		}
	}
	for i := range reads {
		if a := p.attempts.find(reads[i].Ticket); a != nil {
			a.Read.Result = reads[i].Result
			p.finish(a)
		}
	}
}

// deliverLate passes the results of writes that have ended with an unknown outcome to their
// LateResult callbacks. Call it after answer.
func (p *pending) deliverLate(results []api.Result) {
	for _, r := range results {
		p.mu.Lock()
		deliver := p.lateCallbacks[r.Serial]
		delete(p.lateCallbacks, r.Serial)
		p.mu.Unlock()
		if deliver != nil {
			deliver(r)
		}
	}
}

// close is called after the applier has stopped, and ends all unfinished attempts. It refuses the
// reads that were still queued for the applier. A write that the event loop has received but not
// answered may be in the log, so it gets an unknown outcome.
func (p *pending) close() {
	p.mu.Lock()
	defer p.unlock()
	for a := range p.attempts.all() {
		if a.Read != nil {
			p.refuse(a, api.CodeDraining)
		} else {
			a.Result = api.Result{Outcome: api.Unknown}
			p.finish(a)
		}
	}
	if p.timer != nil {
		p.timer.Stop()
		p.expireAt = 0
	}
}

// empty reports whether every attempt has its result.
func (p *pending) empty() bool {
	p.mu.Lock()
	defer p.unlock()
	return p.attempts.count == 0
}

// needsResult reports whether the result of a read is still needed: either its caller is still
// waiting, or package host issued the read for its own use.
func (p *pending) needsResult(t replica.Ticket) bool {
	p.mu.Lock()
	defer p.unlock()
	_, own := host.OwnRead(t)
	return own || p.attempts.find(t) != nil
}

// expireReads refuses the reads whose timeout has passed, and sets the timer for the next one.
func (p *pending) expireReads() {
	p.mu.Lock()
	defer p.unlock()
	now := p.now()
	p.expireAt = 0
	for a := range p.attempts.all() {
		if a.Read == nil || a.Wait != nil {
			continue
		}
		if a.deadline <= now {
			p.refuse(a, api.CodeNoLeader)
		} else {
			p.expireBy(a.deadline, now)
		}
	}
}

// The methods below are called with mu held.

// expireBy makes sure that the timer fires no later than deadline.
func (p *pending) expireBy(deadline, now uint64) {
	deadline = max(deadline, now+1)
	if p.expireAt != 0 && p.expireAt <= deadline {
		return
	}
	p.expireAt = deadline
	after := time.Duration(deadline-now) * time.Millisecond
	if p.timer == nil {
		p.timer = time.AfterFunc(after, p.expireReads)
	} else {
		p.timer.Reset(after)
	}
}

// keepLateCallback stores the LateResult of a write with an unknown outcome, for deliverLate.
func (p *pending) keepLateCallback(a *Attempt) {
	if p.lateCallbacks == nil {
		p.lateCallbacks = map[uint64]func(api.Result){}
	}
	p.lateCallbacks[a.Result.Serial] = a.LateResult
}

func (p *pending) refuse(a *Attempt, code api.Code) {
	a.Refuse(code)
	p.finish(a)
}

// finish ends an attempt that has its result. The next call of unlock wakes the attempt's caller.
func (p *pending) finish(a *Attempt) {
	p.attempts.remove(a)
	a.nextFinished = p.finished
	p.finished = a
}

// unlock releases mu, and then wakes the finished attempts. This order avoids contention, because
// the woken callers soon lock mu again.
func (p *pending) unlock() {
	a := p.finished
	p.finished = nil
	p.mu.Unlock()
	for a != nil {
		done := a.done
		a = a.nextFinished // read the link first, because the woken caller reuses its attempt
		done.ring()
	}
}
