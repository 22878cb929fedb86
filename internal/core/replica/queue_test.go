package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// TestQueueForgets: an empty queue does not keep the room that a flood needed.
func TestQueueForgets(t *testing.T) {
	q := queueOfLength(2 * maxIdleCapacity)
	q.remove(0, q.len()-1)
	if q.len() != 1 || cap(q.requests) < maxIdleCapacity {
		t.Errorf("%d are left, with room for %d", q.len(), cap(q.requests))
	}
	q.remove(0, 1)
	if capacity := max(cap(q.requests), cap(q.waiters)); capacity > maxIdleCapacity {
		t.Errorf("room for %d is kept", capacity)
	}
}

func queueOfLength(n int) unsentQueue {
	return unsentQueue{requests: make([]api.Request, n), waiters: make([]waiter, n)}
}

// TestLogClock: a follower follows the stamps, a leader's own stamps do not slow it down.
func TestLogClock(t *testing.T) {
	c := logClock{stamp: 100, at: 10}
	if got := c.read(15); got != 105 {
		t.Errorf("read %d", got)
	}
	if c.learn(103, 15); c.read(20) != 108 {
		t.Error("a newer stamp is not followed, though the clock had run ahead of it")
	}
	if c.learn(103, 30); c.read(30) != 118 {
		t.Error("an entry without a newer stamp stopped the clock")
	}
	stamp := c.read(40)
	c.issued(40)
	if c.learn(stamp, 50); c.read(50) != stamp+10 {
		t.Error("a leader's stamp came back and slowed its clock")
	}
	if c.learn(stamp-1, 60); c.read(60) != stamp+20 {
		t.Error("log time went back")
	}
}

// A write costs no allocation until it is encoded into a batch.
func TestSubmitDoesNotAllocate(t *testing.T) {
	r := &Replica{config: Config{MaxInflightBytes: 1 << 30}}
	request := pushRequest(1)
	allocations := testing.AllocsPerRun(100, func() {
		r.Submit(1, request, 1000)
		r.origin.unsent.remove(0, 1)
	})
	if allocations > 0 {
		t.Errorf("Submit allocates %v times", allocations)
	}
}

// BenchmarkSubmit is a burst of requests through a single replica, without disk or machine.
func BenchmarkSubmit(b *testing.B) {
	w := newWorld(b, defaults(1, 1))
	n := w.elect()
	w.run(1000)
	r := n.replica
	r.config.MaxInflightBytes, r.config.MaxEntryBytes = 1<<30, 1<<20
	request := pushRequest(1)
	b.ReportAllocs()
	for b.Loop() {
		r.Submit(1, request, 1000)
		if r.origin.unsent.len() == 1000 {
			count, size := r.origin.unsent.nextBatchSize(1 << 30)
			r.origin.unsent.remove(0, count)
			r.inflightBytes -= size
		}
	}
}

// TestFitIsBounded: a batch holds no more requests than whoever decodes it takes, and no more bytes
// than it may unless it is one request.
func TestFitIsBounded(t *testing.T) {
	q := queueOfLength(api.MaxBatchRequests + 1)
	if count, _ := q.nextBatchSize(1 << 40); count != api.MaxBatchRequests {
		t.Errorf("%d requests in a batch", count)
	}
	for want, limit := range []int{1, requestOverheadBytes, 2*requestOverheadBytes + 1} {
		count, size := q.nextBatchSize(limit)
		if count != max(want, 1) || size != count*requestOverheadBytes {
			t.Errorf("%d requests of %d bytes fit %d", count, size, limit)
		}
	}
}

// TestFencedByNumberWaits: a request whose number somebody fenced by chance waits on, because its
// node sends it once more. In between it is nowhere but in an answer to that node.
func TestFencedByNumberWaits(t *testing.T) {
	r := &Replica{}
	named := func(key string) api.Request { return api.Request{Identity: api.Identity{Key: key}} }
	r.out.Answers = []Answer{{}, {Fenced: &Fenced{Request: named("a")}}}
	if !r.Waits(api.RequestID{Key: "a"}) || r.Waits(api.RequestID{Key: "b"}) {
		t.Error("what waits to be sent once more is not told from what does not")
	}
}

func TestClockDropsAnUncommittedStamp(t *testing.T) {
	r := &Replica{now: 9000, appliedTime: 100, clock: logClock{stamp: 100}}
	r.clock.issued(r.now)
	r.setAppliedTime(300) // the next leader has restarted, and lost the time since the last entry
	if got := r.clock.read(9050); got != 350 {
		t.Errorf("the log time is %d, want 350", got)
	}
}
