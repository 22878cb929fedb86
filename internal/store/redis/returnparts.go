package redis

import (
	"sort"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// A pop may take more data than one request can carry, so the node may have to put the items back
// with several Return requests. This file divides the items among them.

const (
	// maxReturnBytes limits the size of one Return, unless it has only one item. Each element counts
	// as at least elementBytes, so this limit also keeps the number of elements below MaxMembers.
	maxReturnBytes = 512 << 10
	elementBytes   = 32

	// A Return that reaches a limit on its work drops the affected items, so it must stay within the
	// limits. Before api.ReturnDetailsSince, they are low if the log entry has used up its steps
	// (trial.go). In those versions, the units of work (Popped.units) of one Return are therefore
	// capped.
	//
	// The usual cap is maxTrialUnits, which takes under 200,000 steps. If max-script-steps is below
	// ampleSteps, the cap is minTrialUnits, which is allowed however low that setting is.
	maxTrialUnits = 1024
	minTrialUnits = maxFullEntryCost / execution.CostPerMember / sortedTrees
	ampleSteps    = 1 << 20
)

// maxUnits returns the maximum work of one Return, as measured by Popped.units.
func maxUnits(version uint64, settings api.Settings) int {
	r := rules.Of(version)
	switch {
	case !r.PutsBackPops, r.PutsBackDetails:
		return MaxMembers
	case settings.WithScriptLimits().MaxScriptSteps < ampleSteps:
		return minTrialUnits
	}
	return maxTrialUnits
}

// units returns the work of putting the popped items back: one unit for each member of a set or a
// sorted set, but a constant amount for a list.
func (p *Popped) units() int {
	if p.Type == keyspace.Stack {
		return 2
	}
	return p.Items()
}

// Bytes estimates the memory that the pop takes.
func (p *Popped) Bytes() int {
	sum := len(p.Name) + elementBytes*(1+len(p.Elements)) + p.Taken.Bytes()
	for _, element := range p.Elements {
		sum += len(element)
	}
	return sum
}

// Slice returns a copy of the pop that has only the items with indexes in [from, to).
func (p *Popped) Slice(from, to int) Popped {
	part := *p
	part.Elements = p.Elements[from*p.Width() : to*p.Width()]
	part.Taken.Jobs = nil
	jobs := p.Taken.Jobs
	first := sort.Search(len(jobs), func(i int) bool { return jobs[i].Index >= uint64(from) })
	for _, job := range jobs[first:] {
		if job.Index >= uint64(to) {
			break
		}
		job.Index -= uint64(from)
		part.Taken.Jobs = append(part.Taken.Jobs, job)
	}
	return part
}

// Split divides the pop into consecutive pops, each of which fits one request to a cluster with
// this version and these settings.
func (p *Popped) Split(version uint64, settings api.Settings) (parts []Popped) {
	maxItems := maxUnits(version, settings)
	if p.Type == keyspace.Stack {
		maxItems = p.Items()
	}
	from, size := 0, 0
	for i := range p.Items() {
		item := p.Slice(i, i+1)
		bytes := item.Bytes() - len(p.Name) - elementBytes
		if i > from && (size+bytes > maxReturnBytes || i-from == maxItems) {
			parts = append(parts, p.Slice(from, i))
			from, size = i, 0
		}
		size += bytes
	}
	return append(parts, p.Slice(from, p.Items()))
}

// PopsPerReturn returns how many pops from the start of the slice fit into one Return, which is at
// least one. The pops must be results of Split.
func PopsPerReturn(pops []Popped, version uint64, settings api.Settings) int {
	if !rules.Of(version).PutsBackPops {
		return 1
	}
	size, units := 0, 0
	for i := range pops {
		size += pops[i].Bytes()
		units += pops[i].units()
		if i > 0 && (size > maxReturnBytes || units > maxUnits(version, settings)) {
			return i
		}
	}
	return len(pops)
}
