package keyspace

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// From cluster version 5 on, a command that begins at the quota is executed, judged by its effect,
// and rolled back if it is refused. The data has two parts:
//
//   - The payload is names and values. Only a command that takes an item may add to it, and only
//     within the reserve, an allowance above the quota that lets workers drain a full queue. From
//     version 6 on, some other writes have a separate reserve (smallreserve.go).
//   - The overhead is revisions, deadlines, leases, consumer groups and bodyBytes. It may grow
//     until the data reaches a second limit, the ceiling. Past that, only a few leases or pending
//     entries can exist.
//
// Because the two are judged apart, a command cannot trade overhead that it frees for payload.
//
// Reserve and ceiling are counted from Keyspace.lowWater and not from the quota. The data may be
// far above the quota, after a large write or a change of the setting, and must still be able to
// drain.
//
// These constants decide what an entry does: changing one needs a cluster version.
const (
	reserveShare, minReserveBytes = 8, 16 << 10
	ceilingShare, minCeilingBytes = 4, 16 << 20
	maxLeasesAtCeiling            = 4096
	groupBytesPastCeiling         = 1 << 20

	// A script gets a larger reserve: half of the quota, up to 1 MiB. BullMQ's workers need it:
	// finishing a short job adds more bytes to their event log than it frees, until that log has
	// reached its maximum length.
	scriptReserveShare, maxScriptReserveBytes = 2, 1 << 20

	lowWaterSeed = 0x6c6f77 // "low"
)

// Effect describes what a command has done. Admits uses it, with the sizes before and after the
// command, to enforce the quota.
type Effect struct {
	Took bool // the command has taken an item or a member, or acknowledged an item
	// Pipeline is set for a batch of separate commands. It gets no reserve, because one command could
	// use the reserve that only another is entitled to.
	Pipeline bool
	Scripted bool // a script in the command has written

	added         additions
	deadStacks    uint64 // the bytes of the dead-letter stacks that it has created
	mayCreateDead bool   // it has begun a lease whose end would create a dead-letter stack
	grewGroup     bool
	// manyPending is set if the command has grown a consumer group beyond maxLeasesAtCeiling pending
	// entries.
	manyPending bool
}

// AtQuota reports whether a command that begins now must pass Admits. Call it before each command.
func (e *Editor) AtQuota(settings *api.Settings) bool {
	atQuota := e.Rules.QuotaByEffect && settings.AtQuota(e.Bytes())
	if !atQuota {
		e.byNumber[0].lowWater, e.byNumber[0].small = 0, smallReserve{}
	}
	e.Effect.added.recorded = atQuota && e.Rules.SmallReserve
	return atQuota
}

// Usage is a measurement of the data's size. Admits compares the Usage before and after a command.
type Usage struct {
	bytes uint64
	// These are the payload bytes of three classes of objects. keys covers keys; members covers
	// hashes, sets and sorted sets; others covers the remaining types. An item counts the same whether
	// it waits, is reserved or has returned.
	keys, members, others uint64
	overheadRows, leases  int
}

func (u *Usage) payload() uint64 { return u.keys + u.members + u.others }

// Usage returns the current usage.
func (d *Databases) Usage() Usage {
	u := Usage{
		bytes: d.Bytes(), overheadRows: d.overheadRows(), leases: d.byNumber[0].stacks.leases.Len(),
	}
	for n := range d.active.each {
		for _, c := range d.byNumber[n].all() {
			switch payload := c.shared().bytes - c.shared().overhead; c.traits().of {
			case Key:
				u.keys += payload
			case Hash, Set, SortedSet:
				u.members += payload
			default:
				u.others += payload
			}
		}
	}
	return u
}

// Admits reports whether the command's changes are allowed under a quota, in bytes. before is the
// Usage before the command. If it returns false, the caller must roll the command back. It selects
// database 0.
func (e *Editor) Admits(before Usage, quota uint64) bool {
	e.Select(0)
	effect, after := &e.Effect, e.Usage()
	if e.lowWater == 0 || before.bytes < e.lowWater {
		e.lowWater, e.tracked = before.bytes, true
	}
	e.small.shrinkTo(before.bytes - e.lowWater)
	ceiling := e.lowWater + max(quota/ceilingShare, minCeilingBytes)
	switch bytes := excess(after.bytes, e.small.used()); {
	// A new dead-letter stack does not count as growth, because a lease must be able to end at any
	// time.
	case after.payload() > before.payload()+effect.deadStacks:
		if !effect.Took {
			return !effect.Pipeline && e.chargeSmallReserve(&before, &after, quota)
		}
		reserve := max(quota/reserveShare, minReserveBytes)
		if effect.Scripted {
			reserve = max(reserve, min(quota/scriptReserveShare, maxScriptReserveBytes))
		}
		return !effect.Pipeline && bytes <= e.lowWater+reserve
	case bytes <= ceiling:
		return true
	case effect.mayCreateDead, effect.manyPending,
		effect.grewGroup && bytes > ceiling+groupBytesPastCeiling:
		return false
	}
	leases, newRows := after.leases, after.overheadRows-before.overheadRows
	return newRows <= 0 ||
		newRows <= leases-before.leases && leases <= maxLeasesAtCeiling
}

// overheadRows counts the rows that repeat a name: one for each deadline, which a lease has too,
// and one for each item that has returned into a deque.
func (d *Databases) overheadRows() (sum int) {
	for n := range d.active.each {
		sum += d.byNumber[n].dueLen() + d.byNumber[n].stacks.returned.Len()
	}
	return sum
}

func hashOfLowWater(bytes uint64) uint64 {
	if bytes == 0 {
		return 0
	}
	return statemachine.Mix(lowWaterSeed, bytes)
}
