package storeload

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// uniqueNames are the names of unique jobs. They are few, so that pushes find a job of the same
// name in every state. Some are prefixes of others.
var uniqueNames = []string{"u", "u\x00", "u1", "ü", "v", "w"}

// drawUniqueFields may set the fields of a that concern unique jobs, as far as the cluster version
// supports them.
func (s *Store) drawUniqueFields(a operation.Argument) {
	if s.log.Version < api.UniqueSince || s.StacksOnly {
		return
	}
	switch c := a.(type) {
	case *native.Push:
		if s.Below(5) < 2 {
			s.drawNames(c)
			c.KeepMs = pick(s, uint64(0), 0, 1, 300, 3000, 10_000, 20_000)
		}
	case *native.Cancel:
		if s.Below(3) == 0 {
			*c = native.Cancel{Stack: c.Stack, Unique: s.drawUniqueName(c.Stack)}
			c.Free = s.log.Version >= api.FreeSince && s.Below(2) == 0
		}
	case *native.GetJob:
		c.Unique = s.drawUniqueName(c.Stack)
	case *native.ListDead:
		c.Newest = s.Below(2) == 0
	case *native.Reserve:
		c.Worker = s.drawWorker()
	case *native.ReserveMany:
		c.Each.Worker = s.drawWorker()
	}
}

// drawNames makes a push unique. It either cuts the push to one value with a unique name, or gives
// each value a unique name.
func (s *Store) drawNames(c *native.Push) {
	draw := func() string { return pick(s, pick(s, uniqueNames...), s.drawUniqueName(c.Stack)) }
	if s.log.Version < api.UniquesSince || s.Below(2) == 0 {
		c.Values = c.Values[:1]
		c.Unique = draw()
		return
	}
	for range c.Values {
		c.Uniques = append(c.Uniques, draw())
	}
}

// drawUniqueName draws the name of a unique job of a stack. It prefers reserved, delayed and done
// jobs, because those states are rare.
func (s *Store) drawUniqueName(stack string) string {
	all := []string{pick(s, uniqueNames...)}
	k := s.Model.Stack(s.log.Index, stack)
	if k == nil {
		return all[0]
	}
	for _, l := range k.Leases {
		all = append(all, l.Job.Unique)
	}
	for _, d := range k.Delayed {
		all = append(all, d.Job.Unique)
	}
	for _, name := range uniqueNames {
		if k.Kept[name].Done {
			all = append(all, name)
		}
	}
	return pick(s, slices.DeleteFunc(all, func(name string) bool { return name == "" })...)
}

func (s *Store) drawWorker() string {
	return pick(s, "", "host:1", "host:2", strings.Repeat("w", keyspace.MaxWorkerBytes+1))
}

var stateMarks = map[keyspace.JobState]workload.Mark{
	keyspace.JobReserved: workload.FoundReserved,
	keyspace.JobWaiting:  workload.FoundWaiting,
	keyspace.JobDelayed:  workload.FoundDelayed,
	keyspace.JobDone:     workload.FoundDone,
	keyspace.JobDead:     workload.FoundDead,
	keyspace.JobRemoved:  workload.FoundRemoved,
}

// markPush counts the marks for the outcome of a push with unique names.
func (s *Store) markPush(c *native.Push, r execution.Reply) {
	if len(c.Uniques) > 1 {
		isRepeated := len(slices.Compact(slices.Sorted(slices.Values(c.Uniques)))) < len(c.Uniques)
		s.reachIf(r.Job > 0 && len(r.Rows()) > 0, workload.UniquesMixed)
		s.reachIf(r.Job > 0 && isRepeated, workload.UniquesRepeated)
		s.reachIf(r.Delayed > 1, workload.UniquesDelayed)
	}
	k := s.Model.Stack(s.log.Index, c.Stack)
	if c.Unique == "" || k == nil {
		return
	}
	runs := slices.ContainsFunc(k.Leases, func(l model.Lease) bool { return l.Job.Unique == c.Unique })
	s.reachIf(r.Duplicate, workload.Duplicate)
	s.reachIf(r.Duplicate && k.Kept[c.Unique].Done, workload.DuplicateOfDone)
	s.reachIf(!r.Duplicate && runs, workload.PushedDuringRun)
	s.reachIf(!r.Duplicate && c.KeepMs > 0, workload.NameKept)
}

// markExpiredNames counts a mark for each kept name that has expired since the last call of
// Observe.
func (s *Store) markExpiredNames() {
	for _, name := range s.Names {
		if k := s.Model.Stack(s.index, name); k != nil {
			// Any order will do: all names reach the same mark.
			for _, kept := range k.Kept {
				s.reachIf(kept.Until <= s.log.Context().LogTime, workload.NameExpired)
			}
		}
	}
	s.index = s.log.Index
}
