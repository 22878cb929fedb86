package replica

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// farRoundTripMs is the round trip between the nodes of far.
const farRoundTripMs = 100

// far returns a world whose nodes are far apart and have measured that, and its leader.
func far(t *testing.T) (*world, *node) {
	o := defaults(3, 1)
	o.config.RetryMs = 1000
	w, l := quiet(t, o)
	w.o.netMin, w.o.netMax = farRoundTripMs/2, farRoundTripMs/2
	w.run(3 * periodRetries * o.config.RetryMs)
	return w, l
}

// steadyLoad starts an operation every 3 ms for two seconds. It returns their median latency, and
// the most entries that the leader had in flight.
func (w *world) steadyLoad(start func() *op) (medianMs uint64, maxFlights int) {
	var ops []*op
	l := w.leader()
	w.spy = func() { maxFlights = max(maxFlights, len(l.replica.lead.flights)) }
	for range 2000 / 3 {
		ops = append(ops, start())
		w.run(3)
	}
	var latencies []uint64
	for _, o := range ops {
		w.until(5000, "a reply", o.done)
		w.expect(o, api.Applied, "")
		latencies = append(latencies, o.ret-o.inv)
	}
	w.spy = nil
	slices.Sort(latencies)
	return latencies[len(latencies)/2], maxFlights
}

func (w *world) steadyWrites(n *node) (medianMs uint64, maxFlights int) {
	return w.steadyLoad(func() *op { return w.submit(n, 5000) })
}

func TestPipelineSpreadsEntriesOverASlowRound(t *testing.T) {
	w, l := far(t)
	if ms, flights := w.steadyWrites(l); ms > farRoundTripMs*11/10 || flights != maxWindow {
		t.Errorf("the median write took %d ms, with up to %d entries in flight", ms, flights)
	}
	w.settle()
}

func TestPipelineSpreadsAFollowersBatches(t *testing.T) {
	w, _ := far(t)
	if ms, _ := w.steadyWrites(w.follower()); ms > 2*farRoundTripMs*11/10 {
		t.Errorf("the median write took %d ms", ms)
	}
	w.settle()
}

// TestPipelineNeedsNoOtherEvent: the replica asks to be woken when the next entry or batch is due.
func TestPipelineNeedsNoOtherEvent(t *testing.T) {
	w, l := far(t)
	for n, unpaced := range map[*node]int{l: 1, w.follower(): unpacedBatches} {
		for range unpaced + 1 {
			w.submit(n, 5000)
		}
		until := n.replica.Sleep().Until
		if n.replica.origin.unsent.len() != 1 || until <= w.now || until > w.now+farRoundTripMs/3 {
			t.Errorf("n%d holds %d requests from %d until %d", n.id, n.replica.origin.unsent.len(),
				w.now, until)
		}
	}
}

// zones returns a world whose commits wait for a round trip of 2 ms and for a sync, and its leader.
func zones(t *testing.T, syncMs uint64) (*world, *node) {
	o := defaults(3, 1)
	o.diskMin = syncMs
	return quiet(t, o)
}

// randomLoad starts operations at random, two in a ms on average, for three seconds. It returns
// their mean latency in ms.
func (w *world) randomLoad(start func() *op) float64 {
	var ops []*op
	for range 6000 {
		w.at(w.between(0, 2999), func() { ops = append(ops, start()) })
	}
	w.run(3500)
	total := uint64(0)
	for _, o := range ops {
		w.expect(o, api.Applied, "")
		total += o.ret - o.inv
	}
	return float64(total) / float64(len(ops))
}

// TestPipelineOverlapsNetworkBoundCommits: a write waits for half a sync on average, and neither
// for the commit before it nor for other callers.
func TestPipelineOverlapsNetworkBoundCommits(t *testing.T) {
	for _, syncMs := range []uint64{2, 4} {
		w, l := zones(t, syncMs)
		w.spy = func() {
			if len(l.writes) > 1 {
				t.Fatalf("%d entries queue at the leader's disk", len(l.writes))
			}
		}
		ms := w.randomLoad(func() *op { return w.submit(l, 5000) })
		if limit := 2 + 1.5*float64(syncMs); ms > limit {
			t.Errorf("with syncs of %d ms, the mean write took %.2f ms, above %.1f", syncMs, ms, limit)
		}
	}
}

// TestPipelineYieldsToTheBatchDelayOnSlowDisks: among independent writes, one that closely follows
// a commit still gets into the next entry.
func TestPipelineYieldsToTheBatchDelayOnSlowDisks(t *testing.T) {
	const commitMs = 10
	w, l := zones(t, 8)
	for ms := range uint64(3000) {
		w.at(ms, func() { w.submit(l, 5000) })
	}
	w.run(1000)
	first := w.submit(l, 5000)
	w.until(100, "a reply", first.done)
	for range 50 {
		w.run(1)
		next := w.submit(l, 5000)
		w.until(100, "a reply", next.done)
		if ms := next.ret - next.inv; ms > commitMs+maxBatchDelayMs {
			t.Fatalf("a write after a commit took %d ms", ms)
		}
	}
}

// TestPipelineBackoffAddsNoBatchDelay: with one entry in flight, a write takes one and a half
// commits.
func TestPipelineBackoffAddsNoBatchDelay(t *testing.T) {
	const commitMs = 4
	w, l := zones(t, 2)
	l.replica.pace.commit.backoffUntil = never
	if ms := w.randomLoad(func() *op { return w.submit(l, 5000) }); ms > 1.5*commitMs {
		t.Errorf("the mean write took %.2f ms", ms)
	}
}

// TestPipelineHoldsWritesBehindAnOverdueEntry: their outcome would be unknown if they entered the
// log.
func TestPipelineHoldsWritesBehindAnOverdueEntry(t *testing.T) {
	w, l := zones(t, 2)
	w.isolate(l.id, true)
	w.submit(l, 1000)
	w.run(20)
	later := w.submit(l, 1000)
	w.until(2000, "an answer", later.done)
	w.expect(later, api.NotApplied, api.CodeNoLeader)
}

// TestPipelineIgnoresQueueing: messages wait for up to 40 ms, as for a busy CPU, but some do not.
func TestPipelineIgnoresQueueing(t *testing.T) {
	w, l := quiet(t, defaults(3, 1))
	for range 3 {
		w.o.netMin = 20
		for ms := 0; ms < 1500; ms += 3 {
			w.submit(l, 5000)
			w.run(3)
			// The first two commits show that the cluster is busy.
			if flights := len(l.replica.lead.flights); ms > 120 && flights > 1 {
				t.Fatalf("%d entries are in flight after %d ms", flights, ms)
			}
		}
		w.o.netMin = 1
		w.steadyWrites(l)
	}
}

func TestPipelineReturnsToOneEntry(t *testing.T) {
	w, l := far(t)
	w.o.netMin, w.o.netMax = 1, 1
	w.run(w.o.config.RetryMs + farRoundTripMs)
	w.o.diskMin, w.o.diskMax = 50, 50
	if _, flights := w.steadyWrites(l); flights != 1 {
		t.Errorf("%d entries were in flight", flights)
	}
}

func TestPipelineKeepsOneEntryIfSpaceIsShort(t *testing.T) {
	w, l := far(t)
	l.replica.SetSpace(api.SpaceEnough + 1)
	if _, flights := w.steadyWrites(l); flights != 1 {
		t.Errorf("%d entries were in flight", flights)
	}
}

func TestPipelineBoundsTheBytesInFlight(t *testing.T) {
	w, l := far(t)
	const limit = 200
	l.replica.config.MaxEntryBytes = limit
	w.spy = func() {
		bytes := 0
		for _, f := range l.replica.lead.flights {
			bytes += f.bytes
		}
		if bytes > 2*limit {
			t.Fatalf("%d bytes are in flight", bytes)
		}
	}
	for range 100 {
		w.submit(l, 60_000)
		w.run(3)
	}
	w.spy = nil
	w.settle()
}

// TestPipelineRecoversFromALostBatch: the batches in flight behind a lost one are skipped and
// resent. That must end although the load goes on.
func TestPipelineRecoversFromALostBatch(t *testing.T) {
	w, _ := far(t)
	forwards := 0
	w.keep = func(_, _ raft.NodeID, m any) bool {
		if _, ok := m.(api.Forward); !ok {
			return true
		}
		forwards++
		return forwards != 10
	}
	if ms, _ := w.steadyWrites(w.follower()); ms > 2*farRoundTripMs*12/10 {
		t.Errorf("the median write took %d ms", ms)
	}
	w.settle()
}

// TestPipelineAnswersWithTheNewestEntry: a query for a request's status waits for all entries in
// flight, because any of them may hold the request.
func TestPipelineAnswersWithTheNewestEntry(t *testing.T) {
	w, l := far(t)
	answers := 0
	w.keep = func(_, _ raft.NodeID, m any) bool {
		if a, ok := m.(api.ReadAnswer); ok && len(l.replica.lead.flights) > 1 {
			if answers++; a.Flight < uint64(l.replica.lead.last-1) { // one may have followed
				t.Errorf("the answer names entry %d, and %d is in flight", a.Flight, l.replica.lead.last)
			}
		}
		return true
	}
	if w.steadyWrites(l); answers == 0 {
		t.Error("no follower asked")
	}
}

// TestPipelineBacksOffAfterQueueing: it resumes only after RetryMs without slow commits.
func TestPipelineBacksOffAfterQueueing(t *testing.T) {
	w, l := zones(t, 2)
	mostInFlight := func(ms uint64) (most int) {
		for range ms {
			w.submit(l, 5000)
			w.run(1)
			most = max(most, len(l.replica.lead.flights))
		}
		return most
	}
	w.o.netMin, w.o.netMax = 10, 10
	mostInFlight(300)
	w.o.netMin, w.o.netMax = 1, 1
	mostInFlight(w.o.config.RetryMs)
	if !l.replica.pace.isNetworkBound() {
		t.Fatal("the commits are still slow")
	}
	if most := mostInFlight(w.o.config.RetryMs / 4); most != 1 {
		t.Errorf("%d entries were in flight during the backoff", most)
	}
	if most := mostInFlight(w.o.config.RetryMs); most < 2 {
		t.Error("the pipelining has not resumed")
	}
}
