package storeload

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// jobGroups are the job groups that clients use. They are few, so that each has a backlog. Some
// names are prefixes of others.
var jobGroups = []keyspace.JobGroup{
	{Name: "g", Concurrency: 1}, {Name: "g", Concurrency: 1}, {Name: "g\x00", Concurrency: 2},
	{Name: "g1", Concurrency: 0}, {Name: "ğ", Concurrency: 1}, {Name: "h", Concurrency: 3},
}

// jobGroupShares overrides how often some operations are drawn in a run with job groups, so that
// workers take most of the jobs.
var jobGroupShares = map[string]int{
	"pop": 38, "reserve": 45, "reserveMany": 12, "ack": 20, "nack": 28, "cancel": 10, "groups": 60,
}

func (s *Store) usesJobGroups() bool {
	return s.JobGroups && !s.StacksOnly && s.log.Version >= api.JobGroupsSince
}

// drawJobGroupFields may set the job-group fields of an argument, if the run and the cluster
// version have job groups.
func (s *Store) drawJobGroupFields(a operation.Argument) {
	if !s.usesJobGroups() {
		return
	}
	switch c := a.(type) {
	case *native.Push:
		if s.Below(5) == 0 {
			return
		}
		c.Group = pick(s, jobGroups...)
		if s.Below(12) == 0 { // jobs of one job group may differ in their concurrency
			c.Group.Concurrency = uint64(s.Below(3))
		}
		if s.Below(20) > 0 { // a push with a job group is refused at the bottom
			c.End = keyspace.Top
		}
		s.drawBacklog(c)
	case *native.Cancel:
		if s.hasBacklog(c.Stack) {
			*c = native.Cancel{Stack: c.Stack, Group: backlogGroup.Name}
		} else if s.Below(3) == 0 {
			*c = native.Cancel{Stack: c.Stack, Group: pick(s, jobGroups...).Name}
		}
	case *native.ListGroups:
		c.Names.Limit = pick(s, uint64(0), 0, 1, 2)
		if c.Order == native.GroupsByName {
			c.Names.Prefix = pick(s, "", "", "g", "h")
			c.Names.After = pick(s, "", "", pick(s, jobGroups...).Name)
		}
	}
}

// drawMarks may mark the limit of a reserve as a default, or the job of a nack as undecodable.
func (s *Store) drawMarks(a operation.Argument) {
	if !s.usesJobGroups() || s.log.Version < api.OrderedRetriesSince {
		return
	}
	switch c := a.(type) {
	case *native.Reserve:
		c.DefaultLimit = s.Below(2) == 0
	case *native.ReserveMany:
		c.Each.DefaultLimit = s.Below(2) == 0
	case *native.Nack:
		c.Undecodable = !c.Dead && s.Below(3) == 0
	}
}

// backlogGroup is the job group that drawBacklog fills with more jobs than one cancel deletes.
var backlogGroup = jobGroups[0]

// drawBacklog may turn c into a large push, of slightly more jobs than a single cancel of their job
// group can delete. It does so at most once in a run, because these jobs slow the model down until
// they are cancelled.
func (s *Store) drawBacklog(c *native.Push) {
	if s.hasDrawnBacklog || s.Below(16) > 0 {
		return
	}
	s.hasDrawnBacklog = true
	*c = native.Push{Stack: c.Stack, Group: backlogGroup}
	for range rules.Of(s.log.Version).MaxCancelledJobs + 20 {
		c.Values = append(c.Values, []byte("backlog"))
	}
}

// hasBacklog reports whether a stack still has most of the jobs that drawBacklog has pushed.
func (s *Store) hasBacklog(stack string) bool {
	k := s.Model.Stack(s.log.Index, stack)
	return k != nil && len(k.Parked) > rules.Of(s.log.Version).MaxCancelledJobs/2
}

// stacks yields the stacks after the last entry, by name.
func (s *Store) stacks() iter.Seq2[string, *model.Stack] {
	return func(yield func(string, *model.Stack) bool) {
		for name, thing := range s.Model.All(s.log.Index) {
			if k, isStack := thing.(*model.Stack); isStack && !yield(name, k) {
				return
			}
		}
	}
}

func (s *Store) CheckJobGroups() (order, bound, turn error) {
	for name, k := range s.stacks() {
		d := k.LastDelivery
		for ; d != nil && d.Index == s.log.Index; d = d.Before.LastDelivery {
			g := d.Before.JobsOf(d.Job.Job.Group.Name)
			if err := checkOrder(d.Job, g); err != nil {
				order = fmt.Errorf("in %q, %w", name, err)
			}
			if err := s.checkPrefix(d.Job, d.Before.LastCancel); err != nil {
				order = fmt.Errorf("in %q, %w", name, err)
			}
			if err := checkBound(d.Job, g); err != nil {
				bound = fmt.Errorf("in %q, %w", name, err)
			}
			s.markDelivery(d.Job, g)
		}
		// On a dead-letter stack, a job group is only a label.
		if strings.HasSuffix(name, keyspace.DeadSuffix) {
			continue
		}
		for _, group := range k.GroupNames() {
			if err := s.checkTurn(k.JobsOf(group)); err != nil {
				turn = fmt.Errorf("in %q, the group %q %w", name, group, err)
			}
		}
	}
	return order, bound, turn
}

// checkOrder checks the first delivery of a job against g, the jobs of its job group just before
// that delivery. Each earlier job must have started. If the job has a concurrency of 1, each
// earlier job must also be gone.
func checkOrder(job model.Item, g model.GroupJobs) error {
	if job.WasReserved {
		return nil
	}
	others := slices.Concat(g.InStack, g.Parked, g.Reserved)
	for _, retry := range g.Retries {
		others = append(others, retry.Item)
	}
	for _, other := range others {
		if other.Arrival < job.Arrival && (!other.WasReserved || job.Job.Group.Concurrency == 1) {
			return fmt.Errorf("job %d overtakes job %d of the group %q",
				job.Job.ID, other.Job.ID, job.Job.Group.Name)
		}
	}
	return nil
}

// checkPrefix checks that a cancel of a job group has deleted jobs only from the back. If the
// delivered job was parked during a cancel, that cancel must have spared all jobs in front of it.
// last is the stack's newest cancel, which links to the earlier ones.
func (s *Store) checkPrefix(job model.Item, last *model.GroupCancel) error {
	indexOf := func(items []model.Item, id uint64) int {
		return slices.IndexFunc(items, func(i model.Item) bool { return i.Job.ID == id })
	}
	for c := last; c != nil; c = c.Previous {
		at := indexOf(c.Before, job.Job.ID)
		s.reachIf(at >= 0, workload.StartedAfterCancel)
		for _, earlier := range c.Before[:max(at, 0)] {
			if indexOf(c.After, earlier.Job.ID) < 0 {
				return fmt.Errorf("job %d of the group %q starts, but a cancel deleted its predecessor %d",
					job.Job.ID, job.Job.Group.Name, earlier.Job.ID)
			}
		}
	}
	return nil
}

// checkBound checks that a delivery does not exceed the job's concurrency. g has the jobs of its
// job group just before that delivery.
func checkBound(job model.Item, g model.GroupJobs) error {
	group := job.Job.Group
	if group.Concurrency > 0 && uint64(len(g.Reserved)) >= group.Concurrency {
		return fmt.Errorf("job %d with a concurrency of %d starts beside %d others of the group %q",
			job.Job.ID, group.Concurrency, len(g.Reserved), group.Name)
	}
	return nil
}

// checkTurn checks that a job group has at most one job in the stack. If it has none there, but has
// parked jobs, its leases or a retry must be holding back the first of them.
func (s *Store) checkTurn(g model.GroupJobs) error {
	if len(g.InStack) > 1 {
		return fmt.Errorf("has %d jobs in the stack", len(g.InStack))
	}
	if len(g.InStack) > 0 || len(g.Parked) == 0 {
		return nil
	}
	places := g.Parked[0].Job.Group.Concurrency
	isFull := places > 0 && uint64(len(g.Reserved)) >= places
	awaitsRetry := places == 1 && len(g.Retries) > 0
	s.reachIf(isFull && places == 1, workload.FullAtOne)
	s.reachIf(isFull && places > 1, workload.FullAtSeveral)
	s.reachIf(awaitsRetry, workload.HeldByRetry)
	if !isFull && !awaitsRetry {
		return fmt.Errorf("has stalled: nothing holds back its parked job %d", g.Parked[0].Job.ID)
	}
	return nil
}

func (s *Store) markDelivery(job model.Item, g model.GroupJobs) {
	places := job.Job.Group.Concurrency
	s.reachIf(places == 0, workload.StartedUnbounded)
	s.reachIf(places == 1, workload.StartedInOrder)
	s.reachIf(places > 1, workload.StartedBounded)
	s.reachIf(places > 1 && len(g.Retries) > 0, workload.StartedBesideRetry)
	s.reachIf(job.WasReserved && len(g.Parked) > 0, workload.RetriedFirst)
}

// markJobGroups counts the marks for a command's effects on the job groups of a stack.
func (s *Store) markJobGroups(command []byte, result *api.Result) {
	r, err := execution.DecodeReply(result.Reply)
	isDone := err == nil && result.Outcome == api.Applied && !result.Replayed && r.Code == execution.OK
	if !s.usesJobGroups() || !isDone {
		return
	}
	o := store.WriteOf(command)
	if execution.IsRedis(o) {
		s.reachIf(s.hasJobEntered(), workload.TurnByRedis)
		return
	}
	a, _ := o.Decode(command) // the command has succeeded
	switch c := a.(type) {
	case *native.Push:
		if c.Group.Name != "" && !r.Duplicate {
			s.Reach(workload.PushedInGroup)
			s.reachIf(r.Job > 0, workload.UniqueInGroup)
			s.reachIf(r.Delayed > 0, workload.DelayedInGroup)
			s.reachIf(s.hadPreviousVersion && s.log.Version == api.ClusterVersion,
				workload.JobGroupsUpgraded)
		}
	case *native.Cancel:
		s.reachIf(c.Group != "" && r.Moved > 0, workload.JobGroupCancelled)
	case *native.Ack:
		s.reachIf(s.hasJobEntered(), workload.TurnByAck)
	case *native.Nack:
		s.reachIf(c.Dead && s.hasJobEntered(), workload.TurnByDeadLetter)
	case *native.Pop:
		s.reachIf(s.hasJobEntered(), workload.TurnByPop)
	}
}

func (s *Store) markListedGroups(query, reply []byte) {
	if o := store.ReadOf(query); o != nil && o.Name == "groups" {
		r, _ := execution.DecodeReply(reply) // the model has encoded it
		hasParked := func(row execution.Row) bool { return row.Parked > 0 }
		s.reachIf(slices.ContainsFunc(r.Rows(), hasParked), workload.JobGroupListed)
	}
}

// hasJobEntered reports whether the last entry has moved a parked job into its stack.
func (s *Store) hasJobEntered() bool {
	for name, k := range s.stacks() {
		was := s.Model.Stack(s.log.Index-1, name)
		if was == nil || was == k {
			continue
		}
		for _, parked := range was.Parked {
			if slices.ContainsFunc(k.Items, func(i model.Item) bool { return i.Job.ID == parked.Job.ID }) {
				return true
			}
		}
	}
	return false
}
