package storeload

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// drawJob draws a job ID for a request on a stack. It returns 0 for no job, the ID of a dead or
// delayed job, or the arbitrary ID 1.
func (s *Store) drawJob(name string) uint64 {
	if s.log.Version < api.QueuesSince || s.Below(2) == 0 {
		return 0
	}
	all := []uint64{1}
	if k := s.Model.Stack(s.log.Index, name); k != nil {
		for _, d := range k.Delayed {
			all = append(all, cmp.Or(d.Job.ID, d.ID))
		}
	}
	if k := s.Model.Stack(s.log.Index, name+keyspace.DeadSuffix); k != nil {
		for _, item := range k.Items {
			all = append(all, item.Job.ID)
		}
	}
	return pick(s, all...)
}

func (s *Store) reachIf(is bool, m workload.Mark) {
	if is {
		s.Reach(m)
	}
}

func (s *Store) markJob(command, reply []byte) {
	r, err := execution.DecodeReply(reply)
	if err != nil || r.Code != execution.OK {
		return
	}
	a, _ := native.Operations.Write(command).Decode(command)
	switch c := a.(type) {
	case *native.Push:
		s.markPush(c, r)
	case *native.Nack:
		s.reachIf(c.Dead, workload.GivenUp)
	case *native.Requeue:
		s.reachIf(c.Job > 0 && r.Moved > 0, workload.JobRequeued)
	case *native.Cancel:
		s.reachIf(c.Job > 0 && r.Delayed > 0, workload.JobCancelled)
		s.reachIf(c.Unique != "" && r.Delayed > 0, workload.NameCancelled)
		s.reachIf(r.Freed && r.Delayed == 0, workload.NameFreed)
		if k := s.Model.Stack(s.log.Index-1, c.Stack); k != nil && c.Job == 0 && r.Delayed > 0 {
			for _, d := range k.Delayed {
				s.reachIf(c.ID > 0 && d.Job.ID == c.ID && d.ID != c.ID, workload.RetryCancelled)
			}
		}
	case *native.Reserve:
		k := s.Model.Stack(s.log.Index, c.Stack)
		s.reachIf(r.Lease == 0 && k.Size() > 0 && k.Paused, workload.PausedReserve)
		s.reachIf(r.Job > 0 && r.Job < r.Lease, workload.JobKept)
	}
}

func (s *Store) markRows(reply []byte) {
	r, _ := execution.DecodeReply(reply) // the model has encoded it
	s.reachIf(r.State != 0, stateMarks[r.State])
	s.reachIf(r.Code == execution.NoSuchJob, workload.FoundNone)
	for _, row := range r.Rows() {
		s.reachIf(row.Worker != "", workload.WorkerListed)
		s.reachIf(row.Done > 0 && row.Failed > 0, workload.CountsListed)
		s.reachIf(row.Kept > 0, workload.KeptListed)
		s.reachIf(row.FailedAt > 0 && row.Error != "", workload.DeadListed)
		s.reachIf(row.Size > 0 && row.Since > 0 && row.AgeMs(r.Page.LogTime) > 1000, workload.AgeListed)
	}
}
