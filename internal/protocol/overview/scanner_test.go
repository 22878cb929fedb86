package overview

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// fakeNode has count queues whose jobs have waited since log time 0, and none of which is reserved.
// Only the queue "q1" finishes a job after its inspection.
type fakeNode struct{ count int }

func (n fakeNode) QueryLocal(_ context.Context, _ time.Duration, query []byte) api.ReadResult {
	if names, ok := native.DecodeSampleQuery(query); ok {
		samples := make([]native.QueueSample, len(names))
		for i, name := range names {
			samples[i] = native.QueueSample{QueueName: name, Waiting: 5, Done: 1}
			if name.Name == "q1" {
				samples[i].Done++
			}
		}
		return api.ReadResult{View: samples}
	}
	list, _ := native.DecodeInspectionQuery(query)
	from, _ := strconv.Atoi(list.After)
	to := min(n.count, from+int(list.Limit))
	page := native.InspectedPage{LogTime: stalledAfterMs}
	for i := from; i < to; i++ {
		row := execution.Row{Name: fmt.Sprint("q", i), Size: 5, HasCounts: true, Done: 1}
		page.Queues = append(page.Queues, native.InspectedQueue{Row: row})
	}
	if to < n.count {
		page.Next = strconv.Itoa(to)
	}
	return api.ReadResult{View: page}
}

func firstPage(timeout time.Duration) Request {
	return Request{Order: byTrouble, Limit: 3, Deadline: time.Now().Add(timeout)}
}

func TestScanSparesWorkerBetweenTwoJobs(t *testing.T) {
	t.Parallel()
	result, code := NewScanner(fakeNode{count: 3}).Scan(firstPage(time.Minute))
	got := string(code)
	for _, q := range result.Queues {
		got += fmt.Sprintf("%s:%s ", q.Name, q.Trouble)
	}
	if want := "q0:stuck q2:stuck q1: "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestScanEndsAtMaxQueues(t *testing.T) {
	t.Parallel()
	for count, isTruncated := range map[int]bool{MaxQueues: false, MaxQueues + 1: true} {
		r, code := NewScanner(fakeNode{count: count}).Scan(firstPage(time.Minute))
		if code != "" || r.Total != MaxQueues || r.Truncated != isTruncated || len(r.Queues) != 3 {
			t.Errorf("%d queues: got %q and %+v", count, code, r)
		}
	}
}

func TestScanWaitsForAnotherScanUntilItsDeadline(t *testing.T) {
	t.Parallel()
	scanner := NewScanner(fakeNode{})
	scanner.slot <- struct{}{}
	if _, code := scanner.Scan(firstPage(time.Millisecond)); code != api.CodeOverload {
		t.Errorf("got %q, want %q", code, api.CodeOverload)
	}
}

// A client may close its side of the connection, and still read the response.
func TestScanTakesAFreeTurnAfterAHalfClose(t *testing.T) {
	t.Parallel()
	request := firstPage(time.Minute)
	closed := make(chan struct{})
	close(closed)
	request.Abandoned = closed
	for range 50 {
		if _, code := NewScanner(fakeNode{}).Scan(request); code != "" {
			t.Fatalf("got %q from an idle scanner", code)
		}
	}
}

func TestScanStopsWaitingWhenItsCallerLeaves(t *testing.T) {
	t.Parallel()
	scanner := NewScanner(fakeNode{})
	scanner.slot <- struct{}{}
	left := make(chan struct{})
	close(left)
	request := firstPage(time.Minute)
	request.Abandoned = left
	if _, code := scanner.Scan(request); code == "" || time.Now().After(request.Deadline) {
		t.Errorf("got %q, want an error before the deadline", code)
	}
}
