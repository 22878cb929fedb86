package node

import (
	"context"
	"errors"
	"time"

	"github.com/drystone-store/drystone/internal/core/replica"
)

// conditionPoll is how often awaitInLoop checks its condition.
const conditionPoll = 200 * time.Microsecond

var errNotRunning = errors.New("the node is not running")

// SkipTime moves the log time and the log's wall clock forward by d, rounded up to a millisecond.
// It returns once the node has applied the end of all delays, TTLs and leases that fall into the
// skipped time. It is for tests, and needs a cluster of one node. In a larger cluster it has no
// effect, and fails when ctx ends.
//
// The loop calls approve with the log's last index right before the skip, and appends no entry
// between the two. If approve returns false, SkipTime returns false and has no effect.
func (n *Node) SkipTime(ctx context.Context, d time.Duration, approve func(lastIndex uint64) bool) (
	skipped bool, err error,
) {
	m := n.joined()
	if m == nil {
		return false, errNotRunning
	}
	skipMs := ms(d)
	if d%time.Millisecond != 0 {
		skipMs++
	}
	var skip replica.Skip
	err = m.awaitInLoop(ctx, func() bool {
		if !m.replica.MaySkipTime() {
			return false
		}
		skipped = approve(uint64(m.replica.Status().LastIndex))
		if skipped {
			skip = m.replica.SkipTime(skipMs)
		}
		return true
	})
	if err != nil || !skipped {
		return false, err
	}
	return true, m.awaitInLoop(ctx, func() bool { return m.replica.HasFollowed(skip) })
}

// awaitInLoop repeatedly runs condition in the loop, until it returns true. It returns an error if
// ctx or the loop ends first.
func (n *member) awaitInLoop(ctx context.Context, condition func() bool) error {
	results := make(chan bool, 1)
	for ctx.Err() == nil {
		n.call(func() { results <- condition() })
		select {
		case holds := <-results:
			if holds {
				return nil
			}
		case <-n.ended:
			return errNotRunning
		}
		time.Sleep(conditionPoll)
	}
	return ctx.Err()
}
