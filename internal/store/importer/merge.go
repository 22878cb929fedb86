package importer

import (
	"math"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Merging a key or a member twice changes nothing, but a job that is merged twice runs twice. This
// file has the two checks that prevent it: one for a whole input, and one for each unique job.

// findRepeatedStack returns the name of the first existing stack to which the batch would add
// jobs, or "". If an import of the same input has finished before, that stack has had those jobs
// already. A missing stack was deleted since then, and a merge may bring it back.
func (t *Result) findRepeatedStack(x *execution.Execution, b *Batch) string {
	number, outcome := b.From, t.last
	for p := range b.parts {
		number++
		if number <= t.Position {
			continue
		}
		if !p.continues {
			x.Select(int(p.database))
			o := x.Find(string(p.name))
			outcome = b.Mode.outcome(&p, &o)
		}
		if outcome == Merged && p.hasJobs() {
			return string(p.name)
		}
	}
	return ""
}

// hasJobs reports whether the part has items of a stack, and not only kept names.
func (p *part) hasJobs() bool {
	if p.of != keyspace.Stack {
		return false
	}
	for member := range p.elements {
		if i, _ := readItem(member); !i.isKept {
			return true
		}
	}
	return false
}

// ownJobs identifies the jobs that an import has added itself. A stack can have several jobs with
// one unique name, such as a retry and a later push, and its copy must have them all.
type ownJobs struct {
	stackOp uint64 // the op of the batch with the stack's first part
	batchOp uint64 // the op of the current batch
}

// noOwnJobs is for a stack of which nothing has been imported.
var noOwnJobs = ownJobs{math.MaxUint64, math.MaxUint64}

// has reports whether a job counts as imported. A job's ID is above the op of the request that
// added it. A job from between two batches may have been pushed instead, so it counts only if it
// does not keep its name: such a job may run once for each push anyway.
func (o ownJobs) has(job keyspace.JobStatus) bool {
	return job.ID > o.batchOp || job.ID > o.stackOp && !job.Keeps && job.State != keyspace.JobDone
}

// dropDuplicates removes from a part of a merge the unique jobs that its stack already has or has
// finished, and adds them to the report.
func (p *part) dropDuplicates(x *execution.Execution, own ownJobs, report *Report) {
	if !x.Rules.MergeSkipsDuplicates || p.of != keyspace.Stack || p.database != 0 {
		return
	}
	l, found := x.Stack(string(p.name))
	if !found {
		return
	}
	var remaining []byte
	for member, value := range p.elements {
		i, _ := readItem(member)
		if !i.isKept && i.job.Unique != "" && x.HasDuplicate(l, i.job.Unique, own.has) {
			report.addDuplicate(p, i.job.Unique)
			continue
		}
		remaining = codec.AppendBytes(codec.AppendBytes(remaining, member), value)
	}
	p.encoded = remaining
}
