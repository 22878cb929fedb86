package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// copiesInLog counts a batch in a node's log.
func (n *node) copiesInLog(node raft.NodeID, boot, number uint64) (copies int) {
	for i := range n.disk.entries {
		e := &n.disk.entries[i]
		if e.Kind != raft.EntryCommand {
			continue
		}
		entry, err := api.DecodeEntry(e.Data)
		n.check(err)
		for _, encoded := range entry.Batches {
			a, b, c, err := api.BatchHead(encoded)
			n.check(err)
			if a == uint64(node) && b == boot && c == number {
				copies++
			}
		}
	}
	return copies
}

// TestLeaderChangeAtEveryStep: whatever the moment at which the leader dies, hands over, or is
// cut off for a while, every request takes effect once or not at all, as its caller was told.
func TestLeaderChangeAtEveryStep(t *testing.T) {
	slow.Long(t)
	faults := []struct {
		name  string
		fault func(w *world, l *node)
	}{
		{"crash", func(w *world, l *node) { l.crash() }},
		{"crash and restart", func(w *world, l *node) {
			l.crash()
			l.start()
		}},
		{"transfer", func(w *world, l *node) {
			if err := l.replica.Engine().Transfer(w.follower().id); err != nil {
				w.failf("transfer: %v", err)
			}
			l.pump()
		}},
		{"isolate", func(w *world, l *node) {
			w.isolate(l.id, true)
			w.at(1500, func() { w.isolate(l.id, false) })
		}},
		{"deaf", func(w *world, l *node) {
			for i := range w.nodes {
				w.cut[i+1][l.id] = true
			}
			w.at(1500, func() { w.isolate(l.id, false) })
		}},
	}
	for _, nodes := range []int{3, 5} {
		for _, f := range faults {
			for step := 0; step < 90; step += nodes * nodes / 8 {
				o := defaults(nodes, 20)
				o.diskMin, o.diskMax, o.execMin, o.execMax = 1, 3, 1, 2
				o.snapshotEvery = uint64(step % 3 * 2)
				w, l := quiet(t, o)
				for range 3 {
					for _, n := range w.nodes {
						w.submit(n, 30_000)
						w.read(n, api.ReadOptions{}, 30_000)
					}
					w.run(1)
				}
				for range step {
					w.step()
				}
				if !l.replica.leads() {
					break
				}
				f.fault(w, l)
				w.until(5000, f.name+": the others' answers", func() bool {
					for _, o := range w.ops {
						if o.node != l.id && !o.done() {
							return false
						}
					}
					return true
				})
				w.settle()
				for _, o := range w.ops {
					if !o.lost {
						w.expect(o, api.Applied, "")
					}
				}
			}
		}
	}
}

// TestTwoLeaders: a batch in the log of a leader that dies, and sent again to the next one, who
// has it already: two copies in one log, one execution.
func TestTwoLeaders(t *testing.T) {
	w, old := quiet(t, defaults(3, 21))
	n := w.follower()
	// Entries spread, but nobody learns that they are committed.
	w.drop(func(from, _ raft.NodeID, m any) bool {
		message, ok := m.(raft.Message)
		if ok && from != old.id {
			_, reply := message.Body.(raft.AppendReply)
			return reply
		}
		return false
	})
	o := w.submit(n, 5000)
	number := n.replica.origin.lastBatch
	w.run(10)
	old.crash()
	w.keep = nil
	n.busy = true // it learns late of what is in the log
	w.until(3000, "the second copy", func() bool {
		return n.replica.route.leader != old.id && n.replica.origin.sentCount > 0
	})
	n.busy = false
	n.pump()
	w.until(3000, "the answer", o.done)
	w.expect(o, api.Applied, "")
	w.settle()
	if got := n.copiesInLog(n.id, n.boot, number); got != 2 {
		t.Errorf("%d copies of the batch in the log", got)
	}
}

// TestLostLeaderLog: a batch in the log of a leader who is cut off, and then overwritten: the
// next leader gets it from its node, not from that log.
func TestLostLeaderLog(t *testing.T) {
	w, old := quiet(t, defaults(3, 22))
	n := w.follower()
	w.drop(func(from, to raft.NodeID, m any) bool { return from == old.id && !isForward(m) })
	mine, others := w.submit(old, 5000), w.submit(n, 5000)
	w.until(5000, "both answers", func() bool {
		if x := w.leader(); x != nil && x != old {
			w.keep = nil
		}
		return mine.done() && others.done()
	})
	w.expect(mine, api.Applied, "")
	w.expect(others, api.Applied, "")
	w.settle()
}

// TestRegainedLeadership: the same node leads again in a later term. What it had under way and
// what it holds for others belongs to the leadership it lost.
func TestRegainedLeadership(t *testing.T) {
	w, l := quiet(t, defaults(3, 23))
	term := l.replica.lead.term
	w.drop(func(from, to raft.NodeID, m any) bool { _, ok := m.(raft.Message); return ok })
	for _, n := range w.nodes {
		w.submit(n, 10_000)
		w.submit(n, 10_000)
	}
	w.until(3000, "the leader gives up", func() bool {
		l.replica.observe()
		return l.replica.lead == nil
	})
	w.drop(func(from, to raft.NodeID, m any) bool { // only l can be elected
		message, ok := m.(raft.Message)
		if !ok {
			return false
		}
		_, vote := message.Body.(raft.RequestVote)
		return vote && from != l.id
	})
	w.until(10_000, "leadership again", func() bool { return l.replica.lead != nil })
	if l.replica.lead.term == term || l.replica.lead.flightIndex() != 0 || l.replica.leads() {
		t.Error("a new term is a new leadership, and its first entry is not applied yet")
	}
	w.settle()
	for _, o := range w.ops {
		w.expect(o, api.Applied, "")
	}
}

// TestForwards: who a batch is from is checked, a repeat is skipped while the first copy waits or
// is under way, later batches wait behind earlier ones, and too much is refused.
func TestForwards(t *testing.T) {
	o := defaults(3, 24)
	w, l := quiet(t, o)
	n, r := w.follower(), l.replica
	batch := func(number uint64, bytes int) api.Forward {
		request := pushRequest(1)
		request.Identity.Key = string(make([]byte, bytes))
		return api.Forward{Batch: api.EncodeBatch(nil, api.Batch{Node: uint64(n.id),
			Boot: n.boot, Number: number, Requests: []api.Request{request}}), EncodedAt: w.now}
	}
	w.submit(l, 1000) // an entry under way holds the rest back
	r.Receive(n.id, api.Forward{})
	r.Receive(n.id, api.Forward{Batch: []byte{99}})
	r.Receive(6-l.id-n.id, batch(8, 0)) // not its own
	if len(r.lead.queue)+len(r.out.Forward) != 0 {
		t.Fatal("took or answered what is damaged, or not the sender's")
	}
	later := batch(8, 0)
	later.Batch[0] = 99
	r.Receive(n.id, later)
	r.config.Understands = func(b *api.Batch) bool { return b.Number != 8 }
	r.Receive(n.id, batch(8, 0))
	r.config.Understands = nil
	no := api.Refusal{
		Boot: n.boot, Number: 8, Code: api.CodeNeedsUpgrade, Leader: uint64(l.id),
	}
	if len(r.lead.queue) != 0 || len(r.out.Forward) != 2 || r.out.Forward[0].Body != no ||
		r.out.Forward[1].Body != no {
		t.Fatalf("a later version's, which would stop this replica: %+v", r.out.Forward)
	}
	r.out.Forward = nil
	for _, number := range []uint64{9, 8, 9, 8} {
		r.Receive(n.id, batch(number, 0))
	}
	if q := r.lead.queue; len(q) != 2 || q[0].number != 8 || q[1].number != 9 {
		t.Fatalf("queue of %d", len(q))
	}
	r.Receive(n.id, batch(10, o.config.MaxInflightBytes))
	if len(r.lead.queue) != 2 || len(r.out.Forward) != 1 || r.out.Forward[0].To != n.id {
		t.Fatal("too much was taken, or not refused")
	}
	m, ok := r.out.Forward[0].Body.(api.Refusal)
	if !ok || m.Number != 10 || m.Code != api.CodeOverload {
		t.Fatalf("%+v", m)
	}
	// n never made these batches, so it must not see them.
	r.lead.queue, r.lead.queueBytes, r.out.Forward = nil, 0, nil
	// A node that does not lead says so at once.
	n.replica.Receive(l.id, api.Forward{Batch: api.EncodeBatch(nil, api.Batch{
		Node: uint64(l.id), Boot: 7, Number: 3})})
	m, ok = n.replica.out.Forward[0].Body.(api.Refusal)
	if want := (api.Refusal{Boot: 7, Number: 3, Code: api.CodeNoLeader, Leader: uint64(l.id)}); !ok ||
		m != want {
		t.Fatalf("%+v", m)
	}
	n.pump()
	w.settle()
}

// TestForwardOfALaterVersion: a leader does not know a request that a newer node sends. Its caller
// hears at once that it was not applied, and the node's later requests go on.
func TestForwardOfALaterVersion(t *testing.T) {
	w, l := quiet(t, defaults(3, 28))
	n := w.follower()
	l.replica.config.Understands = func(b *api.Batch) bool {
		return !slices.ContainsFunc(b.Requests, func(q api.Request) bool {
			return q.Kind == api.MachineCommand && q.Identity.Key == "later"
		})
	}
	later := w.newOp(n, 10_000)
	q := pushRequest(1)
	q.Identity.Key = "later"
	later.serial = n.replica.Submit(later.ticket, q, 10_000)
	n.pump()
	w.until(500, "the answer", later.done)
	if later.outcome != api.NotApplied || later.code != api.CodeNeedsUpgrade {
		t.Errorf("%+v", later)
	}
	next := w.submit(n, 1000)
	w.until(500, "the next answer", next.done)
	if next.outcome != api.Applied {
		t.Errorf("%+v", next)
	}
	w.settle()
}

// TestRepeatedForward: a copy of what is in the entry under way is skipped; once that is committed
// a copy is let through, because its sender may have seen it come out as a gap.
func TestRepeatedForward(t *testing.T) {
	w, l := quiet(t, defaults(3, 27))
	n := w.follower()
	var sent api.Forward
	w.drop(func(_, _ raft.NodeID, m any) bool {
		if f, ok := m.(api.Forward); ok {
			sent = f
		}
		return false
	})
	o := w.submit(n, 1000)
	number := n.replica.origin.lastBatch
	w.until(100, "the entry", func() bool { return l.replica.lead.flightIndex() != 0 })
	for range 3 {
		l.receive(n.id, sent)
	}
	if len(l.replica.lead.queue) != 0 {
		t.Error("a copy was taken")
	}
	w.until(100, "the answer", o.done)
	l.receive(n.id, sent)
	w.run(100)
	if got := l.copiesInLog(n.id, n.boot, number); got != 2 {
		t.Errorf("%d copies in the log", got)
	}
	w.settle()
}

// TestStopAndWait: while an entry is under way everything gathers for the next one. A leader's own
// callers get their share of that, whatever the others send, and who ran out of time is not in it.
func TestStopAndWait(t *testing.T) {
	o := defaults(3, 28)
	o.config.MaxEntryBytes = 4096
	w, l := quiet(t, o)
	first := w.submit(l, 1000)
	index := l.core.Status().LastIndex
	for i := range 12 {
		for _, n := range w.nodes {
			if n != l {
				w.push(n, 1000)
				l.replica.Receive(n.id, api.Forward{Batch: api.EncodeBatch(nil, api.Batch{
					Node: uint64(n.id), Boot: n.boot + 1, Number: uint64(i + 1),
					Requests: []api.Request{{Command: make([]byte, 500)}},
				})})
			}
		}
	}
	mine, short := w.push(l, 1000), w.push(l, 1)
	l.pump()
	if l.core.Status().LastIndex != index || len(l.replica.lead.queue) != 24 {
		t.Fatal("two entries at a time")
	}
	w.until(100, "the first", first.done)
	w.until(100, "the next", mine.done)
	if l.state.Point().Index != uint64(index)+1 || len(l.replica.lead.queue) == 0 {
		t.Error("a leader's own requests waited for all of the others'")
	}
	w.expect(short, api.NotApplied, api.CodeNoLeader)
	for _, n := range w.nodes {
		if n != l {
			n.replica.Drain() // their next boot has begun without them
		}
	}
	w.run(100)
	for i := range l.disk.entries {
		if len(l.disk.entries[i].Data) > 4096+64 {
			t.Errorf("an entry of %d bytes", len(l.disk.entries[i].Data))
		}
	}
}

// TestTransferring: while leadership is being handed over nothing is proposed and nothing lost;
// what runs out of time meanwhile was never sent.
func TestTransferring(t *testing.T) {
	w, l := quiet(t, defaults(3, 29))
	to := w.follower()
	w.isolate(to.id, true)
	if err := l.replica.Engine().Transfer(to.id); err != nil {
		t.Fatal(err)
	}
	attempts := l.core.attempts
	short, long := w.submit(l, 100), w.submit(l, 5000)
	for range 100 {
		l.pump()
		w.run(1)
	}
	w.expect(short, api.NotApplied, api.CodeNoLeader)
	if got := l.core.attempts - attempts; got > 12 {
		t.Errorf("%d attempts in ten ticks", got)
	}
	w.until(2000, "the answer", long.done)
	w.expect(long, api.Applied, "")
	w.settle()
}

// TestHeldAndRefused: a leader whose first entry is not applied keeps what arrives; when it loses
// leadership before, it says so to everybody.
func TestHeldAndRefused(t *testing.T) {
	w, old := quiet(t, defaults(3, 25))
	old.crash()
	var l *node
	w.drop(func(_, _ raft.NodeID, m any) bool { // nobody can commit
		message, ok := m.(raft.Message)
		if !ok {
			return false
		}
		_, reply := message.Body.(raft.AppendReply)
		return reply
	})
	w.until(3000, "an election", func() bool {
		for _, n := range w.nodes {
			if n.up && n.replica.lead != nil {
				l = n
			}
		}
		return l != nil
	})
	n := w.follower()
	if n == l {
		n = w.nodes[6-l.id-old.id-1]
	}
	w.until(1000, "the leader is known", func() bool { return n.replica.Status().Leader == l.id })
	o, read := w.submit(n, 10_000), w.read(n, api.ReadOptions{}, 10_000)
	n.replica.origin.hasOffset = true // as from an earlier term of that leader
	n.pump()
	w.run(5)
	if len(l.replica.lead.queue) != 1 || len(l.replica.lead.asks) != 2 || l.core.proposals != 0 {
		t.Fatal("a leader proposed, or refused, before it knew the log time")
	}
	refusals := 0
	w.drop(func(from, _ raft.NodeID, m any) bool {
		switch m := m.(type) {
		case raft.Message:
			return true
		case api.Refusal:
			refusals++
		case api.ReadAnswer:
			if !m.OK {
				refusals++
			}
		}
		return false
	})
	w.until(3000, "the leader gives up", func() bool { return l.replica.lead == nil })
	if refusals < 2 { // more if the batch was sent again, to a leader that hears nothing
		t.Errorf("%d refusals", refusals)
	}
	w.settle()
	w.expect(o, api.Applied, "")
	w.expect(read, api.Applied, "")
}

// TestSettingsFirst: requests that wait for the first leader come after the cluster's settings.
// The oracle looks at the log of every test; here there is something that could come before.
func TestSettingsFirst(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(t, defaults(3, 100+seed))
		for _, n := range w.nodes {
			w.submit(n, 10_000)
			w.submit(n, 10_000)
		}
		if seed%2 == 1 { // the first leader dies at some time early on
			w.until(3000, "a leader", func() bool { return w.leader() != nil })
			for range seed {
				w.step()
			}
			if l := w.leader(); l != nil {
				l.crash()
			}
		}
		w.settle()
	}
}

// TestLogTime runs with real time, however fast entries follow each other, and stands still when
// no node runs.
func TestLogTime(t *testing.T) {
	o := defaults(3, 26)
	o.netMin, o.netMax, o.diskMin, o.diskMax = 2, 4, 1, 3
	w, l := quiet(t, o)
	begin, logBegin := w.now, l.replica.clock.read(w.now)
	for w.now < begin+5000 {
		w.submit(l, 1000)
		w.run(1)
	}
	w.run(100)
	passed := w.now - begin
	if got := l.state.Point().LogTime - logBegin; got+200 < passed || got > passed {
		t.Errorf("log time ran %d ms in %d", got, passed)
	}
	for _, n := range w.nodes {
		if d := l.replica.clock.read(w.now) - n.replica.clock.read(w.now); n != l && d > 20 {
			t.Errorf("n%d is %d ms behind", n.id, d)
		}
	}
	before := l.replica.clock.read(w.now)
	for _, n := range w.nodes {
		n.crash()
	}
	w.run(60_000)
	for _, n := range w.nodes {
		n.start()
	}
	l = w.elect()
	w.submit(l, 1000)
	w.run(1000)
	if now := l.replica.clock.read(w.now); now < before || now > before+5000 {
		t.Errorf("log time went from %d to %d while no node ran", before, now)
	}
	w.settle()
}

// TestANewLeaderKeepsItsOrder: what a node had sent elsewhere goes into its own log before what it
// cuts now, also when one entry can't hold all of it. A batch that came out before its turn would
// have to go through the log again.
func TestANewLeaderKeepsItsOrder(t *testing.T) {
	o := defaults(3, 30)
	o.config.MaxEntryBytes = 4096
	w, l := quiet(t, o)
	n := w.follower()
	w.drop(func(_, _ raft.NodeID, m any) bool { return isForward(m) })
	first := n.replica.origin.lastBatch + 1
	var mine []*op
	for range 20 { // each fills a batch, and most of an entry
		o := w.newOp(n, 20_000)
		o.serial = n.replica.Submit(o.ticket, api.Request{
			Command: native.EncodeCommand(nil, native.Push{
				Stack: "s", Values: [][]byte{fmt.Appendf(nil, "%03000d", o.ticket)},
			}),
		}, 20_000)
		mine = append(mine, o)
	}
	n.pump()
	if err := l.replica.Engine().Transfer(n.id); err != nil {
		t.Fatal(err)
	}
	l.pump()
	w.until(5000, "the last answer", mine[len(mine)-1].done)
	for number := first; number <= n.replica.origin.lastBatch; number++ {
		if got := n.copiesInLog(n.id, n.boot, number); got != 1 {
			t.Errorf("%d copies of batch %d in the log, of %d to %d", got, number, first,
				n.replica.origin.lastBatch)
		}
	}
	w.settle()
}
