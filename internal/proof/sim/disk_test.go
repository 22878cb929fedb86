package sim

import (
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// quiet is a plan without chance's faults, for runs in which a test says what goes wrong.
func quiet(nodes int) plan {
	r := random{1}
	p := draw(&r, nodes)
	p.every, p.moment, p.churn, p.trials, p.mixed = [faultCount]int64{}, 0, 0, false, false
	p.skew = [hostsMax]int64{}
	p.delayMin, p.delayMean = 200, 200
	p.loss, p.duplicate, p.replay, p.reorder = 0, 0, 0, false
	p.loopDelay, p.writeMean, p.applyMean, p.saveMean = 0, 300, 50, 2*ms
	p.serverMean = 100 * ms
	p.raft.MaxAppendBytes, p.raft.MaxInflight, p.raft.MaxApplyBytes = 4<<10, 8, 1<<20
	p.raft.TrailingBytes, p.raft.DiskTicks = 500, 200
	p.segmentBytes, p.maxEntry, p.maxInflight, p.retryMs = 32<<10, 1<<20, 64<<20, 300
	p.spares = 250_000
	p.snapEntries, p.snapBytes, p.weighed = 15, 1<<30, false
	p.settings.MaxValueBytes, p.settings.RequestRetentionMs = 4096, 600_000
	p.clients, p.thinkMean, p.stacks, p.valueMax = 4, 60*ms, 2, 200
	p.keyed, p.reads, p.stale, p.timeoutMs = 500_000, 200_000, 0, []uint64{2000}
	p.inSession, p.asks, p.reuse, p.groups = 200_000, 30_000, 0, 2
	p.settings.MaxSessions, p.settings.SessionTTLMs = 10_000, 3_600_000
	return p
}

// scripted is a short run of that plan.
func scripted(seed uint64, nodes int) *world {
	o := Options{Seed: seed, Duration: time.Second, MinOps: 30}.onStore()
	return newPlannedWorld(o, quiet(nodes), random{seed})
}

func mustHold(t *testing.T, w *world, what string) {
	t.Helper()
	if r := w.report(); !r.OK() {
		t.Errorf("%s: %s: %s\n%v", what, r.Property, r.Detail, &r)
	}
}

// TestCrashAtEveryDiskOp loses power at each disk operation of a run in turn, from the very first
// of a first start on: at one node, and at all three.
func TestCrashAtEveryDiskOp(t *testing.T) {
	calm := scripted(1, 3)
	mustHold(t, calm, "without a crash")
	count := calm.hosts[0].changes
	if count < 100 {
		t.Fatalf("the run has only %d disk operations", count)
	}
	step := uint64(1)
	if testing.Short() || slow.RaceEnabled {
		step = 3
	}
	var died atomic.Uint64
	inParallel(int(count/step), func(i int) {
		at := 1 + uint64(i)*step
		one := scripted(1, 3)
		one.hosts[0].crashAt = at
		mustHold(t, one, fmt.Sprintf("n1 loses power at its disk operation %d", at))
		died.Add(one.reached[markDiskOp])
		if i%3 != 0 {
			return
		}
		all := scripted(at, 3)
		for _, h := range all.hosts {
			h.crashAt = at
		}
		mustHold(t, all, fmt.Sprintf("every node loses power at its disk operation %d", at))
	})
	// The last ones belong to the probes, which nothing may disturb.
	if died.Load() < 8*count/step/10 {
		t.Errorf("%d crashes in %d runs", died.Load(), count/step)
	}
}

var tearsApart = flag.Int64("tears.apart", 19, "TestEveryTear tears the log every so many bytes")

// TestEveryTear spoils the end of one node's log, from every byte of its last 4 KiB on: with make
// tears, and otherwise from every seventh, which meets all parts of a record too. The node must
// boot, with the others up, nothing acknowledged may be missing, and after ten more writes it must
// boot again.
func TestEveryTear(t *testing.T) {
	var base *world
	var name string
	var end int64
	for seed := uint64(5); end < 8<<10; seed++ { // the tear must not reach the segment's first group
		base = scripted(seed, 3)
		base.Options.MinOps = 60
		base.plan.snapEntries, base.plan.segmentBytes = 1<<40, 64<<10
		mustHold(t, base, "before that")
		name, end = lastRecord(t, base.hosts[0].mem)
	}
	stride := *tearsApart
	if testing.Short() || slow.RaceEnabled {
		stride = 37
	}
	inParallel(int(4<<10/stride)+1, func(i int) {
		cut := int64(i) * stride
		w := successor(base)
		h := w.hosts[0]
		for at := end - cut; at < end; at++ {
			if err := h.mem.Flip(name, at, 0x55); err != nil {
				t.Error(err)
				return
			}
		}
		h.record.damaged = true
		mustHold(t, w, fmt.Sprintf("%s torn at byte %d, %d before its end", name, end-cut, cut))
		for i := range base.clients.ops {
			was, now := &base.clients.ops[i], &w.clients.ops[i]
			if was.done == nil || was.read {
				continue
			}
			if now.done == nil || now.done.Index != was.done.Index {
				t.Errorf("torn by %d: the %v, which took effect at entry %d, is gone", cut, was,
					was.done.Index)
			}
		}
		if h.identity.Boot < 3 {
			t.Errorf("torn by %d: the node did not boot twice", cut)
		}
	})
}

// inParallel calls f for 0 to n-1, on all processors.
func inParallel(n int, f func(i int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				f(int(i))
			}
		})
	}
	group.Wait()
}

// lastRecord is the log file written last, and where its last record ends.
func lastRecord(t *testing.T, m *simdisk.Mem) (name string, end int64) {
	t.Helper()
	_, err := wal.Scan(m.Dir(), func(r wal.Record) {
		name, end = r.File, r.Offset+r.Length
	})
	if err != nil {
		t.Fatal(err)
	}
	return name, end
}

// successor is a world that begins with the disks that another ended with, and with all that is
// known of them. Its safety phase is short; in it n1 boots twice, with ten writes between.
func successor(base *world) *world {
	o := base.Options
	o.Duration, o.MinOps = time.Second, 12
	w := newPlannedWorld(o, base.plan, random{o.Seed + 1})
	w.walls.startMs = base.trueMs() - epochMs
	was, now := &base.check, &w.check
	now.chain, now.configs = maps.Clone(was.chain), maps.Clone(was.configs)
	now.committed = slices.Clone(was.committed)
	now.leaders = maps.Clone(was.leaders)
	now.cluster, now.first, now.known = was.cluster, was.first, maps.Clone(was.known)
	now.decided = slices.Clone(was.decided)
	c := &w.clients
	c.ops = append(c.ops, base.clients.ops...)
	for i := range c.ops {
		c.ops[i].done = nil
	}
	c.attempts = append(c.attempts, base.clients.attempts...)
	c.tickets = maps.Clone(base.clients.tickets)
	c.values, c.floor = base.clients.values, base.clients.floor
	for i, h := range w.hosts {
		h.mem = base.hosts[i].mem.Clone()
		h.mem.SetHook(h.onDiskOp)
		r := *base.hosts[i].record
		h.record = &r
		now.directories[r.incarnation] = h.record
		h.record.durable = h.record.durable.copy()
		h.boot = base.hosts[i].boot + 1
		h.hasMoved = base.hosts[i].hasMoved // it is back at its first address, which is not on record
	}
	var script func()
	script = func() {
		if w.clients.acked < 10 {
			w.always(10*ms, script)
			return
		}
		w.hosts[0].crash(lifeKilled)
	}
	w.always(0, script)
	return w
}
