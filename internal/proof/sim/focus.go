package sim

// Some states occur only if five or six settings of a plan fit together, which is rare when each is
// drawn independently. So about every second seed has a focus. A focus keeps only the faults that
// concern one part of the system, makes them frequent, and chooses limits and clients under which
// they have an effect.
var focuses = []struct {
	name  string
	apply func(*plan, *random)
}{
	{"waiting", (*plan).focusOnWaiting},
	{"members", (*plan).focusOnMembers},
	{"divergent logs", (*plan).focusOnDivergence},
	{"full disks", (*plan).focusOnFullDisks},
	{"retries", (*plan).focusOnRetries},
	{"reads", (*plan).focusOnReads},
	{"repairs", (*plan).focusOnRepairs},
	{"joiners", (*plan).focusOnJoiners},
}

// focusCycle is a prime, so that each focus is combined with every other choice that depends on a
// remainder of the seed: upgrades, Redis clients, self-repair and the quota.
const focusCycle = 17

// applyFocus adjusts the plan to the seed's focus, if the seed has one.
func (p *plan) applyFocus(r *random, o Options) {
	turn := o.Seed % focusCycle
	if turn == 0 || turn%2 == 1 {
		return
	}
	if o.Nodes == 0 {
		p.nodes = pick(r, 3, 3, 3, 5)
	}
	p.churn, p.moment, p.loss, p.serverMean = 0, 0, min(p.loss, 10_000), min(p.serverMean, second)
	p.mixed, p.slowLinks, p.weighed, p.trials = false, false, false, false
	p.saveMean, p.reads = min(p.saveMean, 20*ms), min(p.reads, 200_000)
	p.maxInflight = 64 << 20 // a small limit would admit just one blocked request, and no large value
	p.smallDisks = false
	f := focuses[turn/2-1]
	p.focus = f.name
	f.apply(p, r)
}

// faultRates is the type of plan.every.
type faultRates = [faultCount]int64

func (p *plan) setClients(count int, perSecond int64) {
	p.clients, p.groups, p.thinkMean = count, min(p.groups, count), int64(count)*second/perSecond
}

// focusOnWaiting lets nodes restore snapshots while requests are blocked or in flight there.
func (p *plan) focusOnWaiting(r *random) {
	p.every = faultRates{faultIsolate: 3 * second, faultClog: 4 * second, faultStall: 6 * second}
	p.raft.MaxInflight, p.groupsOnly = pick(r, 1, 2), true
	p.snapEntries, p.raft.TrailingBytes, p.timeoutMs = 3, 0, []uint64{10_000}
	p.waits, p.asks, p.inSession = 900_000, pick(r, 30_000, 200_000), 0
	p.setClients(pick(r, 16, 24), 60)
}

// focusOnMembers lets leaders fail and restart from snapshots in the middle of membership changes.
func (p *plan) focusOnMembers(r *random) {
	p.every = faultRates{faultKill: 3 * second, faultIsolate: 3 * second}
	p.churn, p.moment, p.snapEntries = 1500*ms, 3_000, pick(r, uint64(1), 1, 20)
	p.removesLeader = 500_000
	p.setClients(3, 20)
}

// focusOnDivergence gives deposed leaders several entries that the others replace.
func (p *plan) focusOnDivergence(r *random) {
	p.every = faultRates{faultLull: 500 * ms}
	p.snapEntries, p.raft.TrailingBytes = 1, pick(r, 0, 1<<20)
	p.delayMin, p.maxEntry, p.retryMs = 16*ms, 500, max(p.retryMs, 100)
	p.setClients(16, 100)
}

// focusOnFullDisks fills the disks of followers, which then read through a leader that may lag.
func (p *plan) focusOnFullDisks(r *random) {
	p.every = faultRates{faultFull: 5 * second, faultSlowApply: 4 * second, faultKill: 6 * second}
	p.segmentBytes, p.spares, p.snapBytes = 16<<10, 0, 1<<30
	p.snapEntries = pick(r, uint64(20), 100_000)
	p.settings.MaxValueBytes, p.valueMax, p.reads = 4096, 4000, 400_000
	p.timeoutMs, p.waits = []uint64{1000}, 0
	p.setClients(16, 60)
	if p.delaysEntries {
		p.exposeWaste()
	}
}

// exposeWaste sets up a run in which a leader is likely to violate Bounded Waste, if it can.
// Followers often make no progress, because of a hung applier or a full disk, and the leader
// changes often. Entries are too large to be sent with a probe. The network is fast and reliable,
// so it justifies no repeated message.
func (p *plan) exposeWaste() {
	p.every = faultRates{faultFull: 6 * second, faultHang: 20 * second, faultTransfer: second}
	p.snapEntries = 100_000
	p.reads = 50_000
	p.loss = 0
	p.duplicate = 0
	p.replay = 0
	p.reorder = false
	p.delayMin = 200
	p.delayMean = 200
	p.raft.MaxAppendBytes = 1
	p.raft.MaxInflight = 64
	p.raft.TrailingBytes = 1 << 20
}

// focusOnRetries causes many unknown outcomes, so that a request, its retries and its fence race to
// the log.
func (p *plan) focusOnRetries(r *random) {
	p.every = faultRates{faultClog: 500 * ms, faultReset: 4 * second, faultTransfer: 4 * second}
	p.keyed, p.inSession, p.asks, p.reuse = 100_000, 0, 300_000, 200_000
	p.settings.RequestRetentionMs = retentionMin
	p.settings.MaxRequestsBytes = pick(r, uint64(8<<10), 32<<10, 256<<20)
	p.timeoutMs, p.waits = []uint64{300, 2000}, 50_000
	p.setClients(16, 60)
}

// focusOnReads delays the confirmations of reads while others write.
func (p *plan) focusOnReads(r *random) {
	p.every = faultRates{faultClog: second, faultPause: 3 * second, faultIsolate: 3 * second}
	p.reads, p.stale, p.waits, p.timeoutMs = 600_000, 600_000, 0, []uint64{300, 1000}
	p.delayMin, p.delayMean, p.retryMs = pick(r, 6*ms, 16*ms), 10*ms, pick(r, uint64(100), 300)
	p.setClients(16, 80)
}

// focusOnRepairs damages data directories, and disconnects the directories that replace them.
func (p *plan) focusOnRepairs(*random) {
	p.every = faultRates{faultRot: 3 * second, faultVanish: 6 * second, faultKill: 2 * second}
	p.selfRepair, p.serverMean, p.snapEntries = true, second, 20
	p.raft.TrailingBytes = 0
	p.setClients(3, 20)
}

// focusOnJoiners has new members copy a long log entry by entry, in some seeds onto disks that
// are too small.
func (p *plan) focusOnJoiners(r *random) {
	p.every = faultRates{faultTransfer: 12 * second}
	p.churn, p.echo, p.snapEntries, p.snapBytes = 2*second, true, 100_000, 1<<30
	p.raft.MaxAppendBytes, p.raft.MaxInflight, p.raft.TrailingBytes = 1, 1, 1<<20
	p.delayMin, p.delayMean, p.writeMean, p.waits = ms, 300, ms, 0
	p.setClients(8, 30)
	p.smallDisks = r.below(2) == 0
	if p.smallDisks {
		p.segmentBytes = 16 << 10
	}
}
