package redisclients

import (
	"slices"
	"time"
)

// brokerEvent is something that happens to a broker while the libraries are busy.
type brokerEvent struct {
	name string
	// dropsReplies is set if replies under way are lost, and with them jobs that have no lease.
	dropsReplies bool
	run          func(*jobTrial)
}

func (e brokerEvent) droppingReplies() brokerEvent {
	e.dropsReplies = true
	return e
}

var (
	oneStall    = brokerEvent{"stall of 4 s", false, func(r *jobTrial) { r.stall(4*time.Second, 2) }}
	shortStalls = brokerEvent{"stalls of 4 s", false, bothStalls(4 * time.Second)}
	longStalls  = brokerEvent{"stalls of 15 s", false, bothStalls(15 * time.Second)}

	transfers      = brokerEvent{"transfers", false, (*jobTrial).transferTwice}
	rollingRestart = brokerEvent{"rolling restart", false, (*jobTrial).restartAll}

	leaderKill = brokerEvent{"leader killed", true, func(r *jobTrial) {
		r.replaceLeader(r.broker.kill, 2*time.Second)
	}}
	leaderCut = brokerEvent{"leader cut off", true, func(r *jobTrial) {
		// Longer than twice --resp-wait, so that the end of the cut does not rescue a client that has
		// returned to the old master.
		r.replaceLeader(r.broker.cut, 45*time.Second)
	}}
)

// bothStalls stops both followers, and later the leader and a follower.
func bothStalls(duration time.Duration) func(*jobTrial) {
	return func(r *jobTrial) {
		r.stall(duration, 2)
		r.stall(duration, 0)
	}
}

// stall stops a follower and another server, which is counted from the leader.
func (r *jobTrial) stall(duration time.Duration, other int) {
	leader := r.broker.leaderWithClients()
	heal := r.broker.stall((leader+1)%3, (leader+other)%3)
	time.Sleep(duration)
	heal()
	r.awaitNewJobs()
}

func (r *jobTrial) transferTwice() {
	r.broker.leaderWithClients()
	for range 2 {
		r.broker.transfer()
		r.awaitNewJobs()
	}
}

// restartAll restarts each server without a pause, in the worst order: the leader whenever it can.
func (r *jobTrial) restartAll() {
	for left := []int{0, 1, 2}; len(left) > 0; {
		next := max(0, slices.Index(left, r.broker.leader()))
		r.broker.restart(left[next])
		left = slices.Delete(left, next, next+1)
	}
	r.awaitNewJobs()
}

// replaceLeader applies a fault to the leader for a duration, and until it has a successor.
func (r *jobTrial) replaceLeader(fault func(int) (heal func()), duration time.Duration) {
	leader := r.broker.leaderWithClients()
	heal := fault(leader)
	time.Sleep(duration)
	pollUntil(r.t, "another leader", func() bool { return r.broker.leader() != leader })
	heal()
	r.awaitNewJobs()
}
