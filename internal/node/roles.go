package node

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Waking a goroutine often wakes a thread, which costs more than processing a small entry. So
// writing the log and applying entries are roles, which any goroutine may take if they are free.
// Two workers take the roles that are due, so a role that blocks never keeps the other from
// running. The goroutine that has read a peer's message also takes a role, if that role's last step
// was quick (docs/adr/0025).

// quickStep is the duration below which a step of the writer or the applier counts as quick. A
// slower step is left to a worker, because the cost of waking the worker is then negligible.
const quickStep = time.Millisecond

// role is work that one goroutine does at a time. roles.mu guards all fields but step.
type role struct {
	step func() // does all work that is queued for the role
	// lendable is set if the role runs no code of a service, so a connection's goroutine may take it.
	lendable bool

	due       bool // work was queued since the last step began
	announced bool // a worker was woken for it
	running   bool
	quick     bool // the last step took less than quickStep
}

func (r *role) waits() bool { return r.due && !r.running }

func (r *role) hasWork() bool { return r.due || r.running }

// roles schedules the writer and the applier.
type roles struct {
	mu              sync.Mutex
	writer, applier role
	// applyFirst gives the applier priority, because clients of this node are waiting for its replies.
	applyFirst bool
	wake       chan struct{} // holds an element for each worker to wake
	lastStep   time.Time     // when the last finished step began

	idle atomic.Bool // the node may skip ticks (idle.go); it becomes true only under mu
}

// workerCount is the number of workers: one for each role.
const workerCount = 2

// request marks a role as due, and reports whether that has ended the node's idle state. It does
// not wake a worker. That is left to member.advance after a loop turn, and to member.startRole
// outside a turn.
func (s *roles) request(r *role) (wasIdle bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.due = true
	return s.idle.Swap(false)
}

// checkIdle sets idle if neither role has work, and the last step began at least idleAfter ago.
// Otherwise it clears idle.
func (s *roles) checkIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	free := !s.writer.hasWork() && !s.applier.hasWork()
	s.idle.Store(free && time.Since(s.lastStep) >= idleAfter)
}

func (s *roles) setApplyFirst(first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applyFirst = first
}

// announce wakes a worker for each role that is due and not running.
func (s *roles) announce() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeFor(&s.writer)
	s.wakeFor(&s.applier)
}

// wakeFor wakes a worker for r, if r is due and not running, and no worker was woken for it yet.
// The caller holds mu.
func (s *roles) wakeFor(r *role) {
	if r.waits() && !r.announced {
		r.announced = true
		bell(s.wake).ring()
	}
}

// take claims and returns a role r that is due and not running, and for which may(r) is true. It
// returns nil if there is none. The caller must pass the role to run, and then call take or
// announce.
//
// If the other role is due too, take wakes a worker for it, unless the caller can soon run that
// role itself. That is the case if may(other) is true, and the returned role's last step was quick.
func (s *roles) take(may func(*role) bool) *role {
	s.mu.Lock()
	defer s.mu.Unlock()
	order := [...]*role{&s.writer, &s.applier}
	if s.applyFirst {
		order[0], order[1] = order[1], order[0]
	}
	for i, r := range order {
		if !r.waits() || !may(r) {
			s.wakeFor(r)
			continue
		}
		r.due, r.announced, r.running = false, false, true
		if other := order[1-i]; !r.quick || !may(other) {
			s.wakeFor(other)
		}
		return r
	}
	return nil
}

// run does one step of a role that take has returned, and frees the role.
func (s *roles) run(r *role) {
	began := time.Now()
	r.step()
	quick := time.Since(began) < quickStep
	s.mu.Lock()
	defer s.mu.Unlock()
	r.running, r.quick = false, quick
	s.lastStep = began
}

func anyRole(*role) bool { return true }

func quickAndLendable(r *role) bool { return r.quick && r.lendable }

// share is the part of the writer's and the applier's work that a caller of member.advance does
// itself: how many steps, and of which roles. It does not limit loop turns, which every caller
// runs.
type share struct {
	maxSteps int
	may      func(*role) bool // reports whether the caller may take a role
}

var (
	turnsOnly  = share{}
	quickSteps = share{workerCount, quickAndLendable}
	allSteps   = share{math.MaxInt, anyRole}
)

// advance runs the turns of the loop that are due, and the caller's share of the steps that they
// cause. It wakes workers for the other steps, so no work is left without a goroutine: see "The
// rule of the roles" in the package documentation. The caller must hold no lock.
func (n *member) advance(s share) {
	for steps := 0; ; steps++ {
		n.runLoop()
		if steps == s.maxSteps {
			n.roles.announce()
			return
		}
		if !n.runRole(s.may) {
			return // roles.take has woken a worker for each role that is still due
		}
	}
}

// runRole runs one step of a role r that is due, and for which may(r) is true. The caller must then
// pass the step's result to the loop, as advance does. runRole returns false if there is no such
// role, or if the node has stopped.
func (n *member) runRole(may func(*role) bool) bool {
	r := n.roles.take(may)
	if r == nil || n.ctx.Err() != nil {
		return false
	}
	n.roles.run(r)
	return true
}

// work is the body of a worker goroutine, and returns when the node stops. A worker is woken when
// the writer or the applier has work, so it runs a step of that role first. It then calls advance,
// to pass the result to the loop and to run any further steps.
func (n *member) work() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-n.roles.wake:
		}
		if n.runRole(anyRole) {
			n.advance(allSteps)
		}
	}
}

// borrow is called by a connection's goroutine after it has delivered a peer's messages. It does
// the resulting work on that goroutine: the loop turns, and up to two quick steps of the writer or
// the applier. If a step hangs, the loop's tick makes the transport continue reading on another
// goroutine, so heartbeats still arrive.
func (n *Node) borrow() {
	if m := n.joined(); m != nil {
		m.advance(quickSteps)
	}
}
