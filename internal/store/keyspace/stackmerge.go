package keyspace

import (
	"bytes"
	"math"
)

// OwnJobs identifies the jobs and kept names that an import has added to a stack itself. A stack
// can have several jobs with one unique name, such as a retry and a later push, and its copy must
// have them all. An ID is above the op of the request that assigned it.
type OwnJobs struct {
	StackOp uint64 // the op of the batch with the stack's first part
	BatchOp uint64 // the op of the current batch
}

// NoOwnJobs is for a stack of which nothing has been imported.
var NoOwnJobs = OwnJobs{math.MaxUint64, math.MaxUint64}

// hasJob reports whether a job counts as imported. kept is its kept name, or the zero value. A job
// from between two batches may have been pushed instead. Only a push keeps a name under the job's
// own ID, and a job whose name is not kept may run once for each push anyway.
func (o OwnJobs) hasJob(job JobStatus, kept KeptName) bool {
	return job.ID > o.BatchOp || job.ID > o.StackOp && job.ID != kept.job
}

func (o OwnJobs) hasName(kept KeptName) bool { return kept.imported && kept.job > o.StackOp }

// FindTwin returns a job that is not among own, and has the unique name of a job that a merge is
// about to add to l. Its State is 0 if there is none, as always in a dead-letter stack.
//
// isDuplicate reports whether the merge must leave its job out: the twin holds the name, or was
// acknowledged and keeps it. Unlike in NameHolder, a name that is kept for a dead or removed job
// does not count, because the merge may be the undo of that job's loss.
func (e *Editor) FindTwin(l *List, name string, own OwnJobs) (twin JobStatus, isDuplicate bool) {
	if l.isDead() {
		return JobStatus{}, false
	}
	kept, isKept := e.keptName(l, name)
	if isKept && !own.hasName(kept) {
		twin = kept.status()
	}
	if twin.State == JobDone {
		return twin, true
	}
	if job, found := e.reservedJob(l.name, name); found && !own.hasJob(job, kept) {
		if job.Keeps {
			return job, true
		}
		twin = job
	}
	if job, found := l.queuedJob(name); found && !own.hasJob(job, kept) {
		return job, true
	}
	if dead, exists := e.Stack(l.name + DeadSuffix); exists && twin.State == 0 {
		if job, found := dead.waitingJob(name); found && !own.hasJob(job, kept) {
			twin = JobStatus{job.Job, JobDead, job.Attempts}
		}
	}
	return twin, false
}

// PrecedesImports reports whether a duplicate from FindTwin ends before any job that an import adds
// to an ordered group can start. It does not if it is pending in another group, is a delayed push,
// or was parked by its push, because ImportParked puts a job ahead of those.
func (l *List) PrecedesImports(twin JobStatus, group string) bool {
	switch {
	case twin.State == JobDone:
		return true
	case twin.Group.Name != group:
		return false
	case twin.State == JobDelayed:
		delayed, _ := l.delayedJob(twin.Unique)
		return delayed.returns
	}
	if parked, found := l.parkedJob(twin.Unique); found && parked.ID == twin.ID {
		key, _ := l.parked.names.find(twin.Unique)
		return bytes.HasPrefix(key, appendOrdered(namePrefix(group), 0)) // see parkOrder
	}
	return true
}
