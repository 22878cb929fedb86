package sim

// The properties of the limits of a stack. Each reply of a node must equal that of the model, so
// these checks of the model's history find the mistakes that the model shares with the store.
const (
	concurrencyLimit = "Concurrency Limit"
	rateLimit        = "Rate Limit"
)

var (
	markLimitSleeps = newMark("asleep at limit") // a reserve was, although the stack had items
	markLimitShared = newMark("both at limit")   // pops and reserves were blocked on a limited stack
)

// hasLimits reports whether the clients of a seed limit their stacks. Three seeds in eleven do, so
// that reserves stay unhindered in the others.
func hasLimits(seed uint64) bool { return seed%11%4 == 2 }

// addLimits lets clients set limits.
func (p *plan) addLimits() {
	p.limits = true
	p.addWorkers()
}

// addWorkers ensures that enough clients write, and wait for one stack, to reach its limits and to
// fill its groups. It leaves a plan with a focus as it is.
func (p *plan) addWorkers() {
	if p.focus == "" {
		p.waits = max(p.waits, 300_000)
		p.reads = min(p.reads, 200_000)
		p.setClients(max(p.clients, 8), 60)
	}
}

// planRollingUpgrade restarts the machines that have the last release with the new one, in the
// second quarter of the faults. Random restarts seldom end an upgrade in time for any limit or
// group.
func (w *world) planRollingUpgrade() {
	if !w.plan.limits && !w.plan.jobGroups {
		return
	}
	chance := random{w.Options.Seed << 36}
	quarter := w.Options.Duration.Microseconds() / 4
	for _, h := range w.hosts {
		if h.knows != w.plan.lastRelease() {
			continue
		}
		w.always(chance.between(quarter, 2*quarter), func() {
			if h.hasOldRelease() {
				h.installRelease()
			}
		})
	}
}

// checkLimits checks the deliveries of the last entry against the limits of their stacks.
func (t *truth) checkLimits() {
	if !t.world.plan.limits {
		return
	}
	concurrency, rate := t.store.CheckLimits()
	if concurrency != nil {
		t.world.fail(concurrencyLimit, "at entry %d, %v", t.Index, concurrency)
	}
	if rate != nil {
		t.world.fail(rateLimit, "at entry %d, %v", t.Index, rate)
	}
}
