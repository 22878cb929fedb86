package application

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// lateFollower is a node whose leader starts a comparison 1 ms after each full interval, and whose
// commands take 2 ms to reach the log.
type lateFollower struct {
	began    time.Time
	interval time.Duration
	reported map[uint64]bool // the comparisons that got this node's hash before the next one began
}

func (f *lateFollower) current() uint64 {
	return 1 + uint64((time.Since(f.began)-time.Millisecond)/f.interval)
}

func (f *lateFollower) Status(context.Context, uint64) (api.Status, error) {
	return api.Status{NodeID: 2, LeaderID: 1}, nil
}

func (f *lateFollower) Query(context.Context, []byte, api.ReadOptions) api.ReadResult {
	var c comparisonStatus
	c.At = f.current()
	c.Hash = 7
	if f.reported[c.At] {
		c.Told = map[uint64]uint64{2: 7}
	}
	return api.ReadResult{Reply: comparisonStatusType.Append(nil, &c)}
}

func (f *lateFollower) Do(_ context.Context, r api.Request) (api.Result, string) {
	time.Sleep(2 * time.Millisecond)
	var report hashReport
	if hashReportType.Decode(r.Command[1:], &report) == nil && report.At == f.current() {
		f.reported[report.At] = true
	}
	return api.Result{}, ""
}

// Nodes that start together have their timers in phase with the leader's.
func TestFollowerInPhaseWithLeaderReportsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const comparisons = 10
		app := New[shop]("shop")
		f := &lateFollower{began: time.Now(), interval: app.CompareInterval, reported: map[uint64]bool{}}
		ctx, cancel := context.WithTimeout(t.Context(), comparisons*f.interval+time.Second)
		defer cancel()
		app.NewMachine().instance.compareLoop(ctx, f)
		if len(f.reported) != comparisons {
			t.Errorf("%d of %d comparisons got the follower's hash", len(f.reported), comparisons)
		}
	})
}
