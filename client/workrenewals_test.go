package client_test

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func isRenewal(path string, body []byte) bool {
	return strings.HasSuffix(path, "/extend") || bytes.Contains(body, []byte(`"extend"`))
}

// runLongJobs runs jobs at once, each for three renewals of its lease. It calls start at the
// beginning of each, and returns the number of jobs that have lost their lease.
func (r *pipeRig) runLongJobs(count int, start func(string, *client.Job)) int {
	var lost, runs atomic.Int64
	q := r.queue("long")
	r.fill(q, pipeNames(count)...)
	o := client.WorkOptions{Concurrency: count, Lease: 40 * time.Second}
	r.drainWithContext(q, o, func(ctx context.Context, v string, j *client.Job) error {
		runs.Add(1)
		start(v, j)
		select {
		case <-time.After(35 * time.Second):
		case <-ctx.Done():
			if errors.Is(context.Cause(ctx), client.ErrLeaseLost) {
				lost.Add(1)
			}
		}
		return nil
	})
	if int(runs.Load()) != count {
		r.Errorf("%d jobs had %d runs", count, runs.Load())
	}
	return int(lost.Load())
}

func TestWorkRenewalsShareRequests(t *testing.T) {
	// In a burst, 32 renewals go alone, and each further request has up to 128.
	for jobs, maxRequests := range map[int]int{10: 3 * 10, 1000: 3 * 50} {
		check := func(r *pipeRig) {
			link := zoneLink{selects: isRenewal}
			link.connect(r)
			lost := r.runLongJobs(jobs, func(string, *client.Job) {})
			if lost > 0 || link.requests > maxRequests {
				r.Errorf("%d jobs sent %d renewals, and lost %d leases", jobs, link.requests, lost)
			}
		}
		t.Run(strconv.Itoa(jobs), func(t *testing.T) { withPipeRig(t, check) })
	}
}

// A lease that has ended fails its batch, and stops only its own job.
func TestWorkRenewalsWithEndedLeases(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		link := zoneLink{selects: isRenewal}
		link.connect(r)
		lost := r.runLongJobs(200, func(v string, j *client.Job) {
			if !strings.HasSuffix(v, "7") {
				return
			}
			_, err := r.admin.NackWith(r.Context(), j.Stack, j.Lease, client.NackOptions{Dead: true})
			if err != nil {
				r.Error(err)
			}
		})
		if lost != 20 {
			r.Errorf("%d jobs have lost their lease, want 20", lost)
		}
	})
}

// A batch without a reply leaves its jobs enough time to renew alone.
func TestWorkRenewalsOutlastSilentBatch(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		link := zoneLink{selects: isRenewal, hangs: func(path string) bool { return path == "/v1/txn" }}
		link.connect(r)
		lost := r.runLongJobs(100, func(string, *client.Job) {})
		if lost > 0 {
			r.Errorf("%d jobs have lost their lease", lost)
		}
	})
}
