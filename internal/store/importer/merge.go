package importer

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Merging a key or a member twice changes nothing, but a job that is merged twice runs twice. This
// file has the two checks that prevent it: one for a whole input, and one for each unique job.

// jobHistory records whether the imports of an input have added its jobs. They have not if they
// have skipped its stacks. The zero value means that they may have, as below Rules.MergesOnce.
type jobHistory struct {
	NoneBefore bool // no finished import has added jobs
	someNow    bool // the unfinished import has; meaningful only with NoneBefore
}

// Record encodes or decodes the history. The zero value takes no bytes.
func (h *jobHistory) Record(r *codec.Record) {
	r.Extension(func() bool { return h.NoneBefore }, func() {
		r.Bool(&h.NoneBefore)
		r.Bool(&h.someNow)
	})
}

// encode returns the stored progress of an import that has this history and has not begun.
func (h jobHistory) encode() string {
	if !h.NoneBefore {
		return ""
	}
	return string(codec.Encode(nil, storedProgress{&Result{History: h}}))
}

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

// ownJobs identifies the jobs that earlier batches have added to the most recent stack.
func (t *Result) ownJobs() keyspace.OwnJobs {
	own := keyspace.NoOwnJobs
	if t.stackOp > 0 {
		own.StackOp = t.stackOp
	}
	return own
}

// checkDuplicates returns the refusal of a batch with a duplicate that a merge cannot leave out, or
// a reply with the code OK. It changes nothing.
func (t *Result) checkDuplicates(x *execution.Execution, b *Batch) execution.Reply {
	if !x.Rules.MergeSkipsDuplicates || b.Mode != Merge || !b.SkipsDuplicates && t.Position > 0 {
		return execution.Reply{}
	}
	number, own := b.From, t.ownJobs()
	isSkipped := number <= t.Position && t.last >= Skipped
	for p := range b.parts {
		number++
		if number <= t.Position {
			continue
		}
		if !p.continues {
			own = keyspace.NoOwnJobs
			isSkipped = false
		}
		l, found := p.findQueue(x)
		if !found || isSkipped {
			continue
		}
		for member := range p.elements {
			i, _ := readItem(member)
			twin, isDuplicate := i.findTwin(x, l, own)
			switch {
			case !isDuplicate:
			case !b.SkipsDuplicates:
				return execution.Reply{Code: execution.DuplicateJob, Name: string(p.name)}
			case i.blocksGroup() && !l.PrecedesImports(twin, i.job.Group.Name):
				return execution.Reply{Code: execution.GroupReordered, Name: string(p.name)}
			}
		}
	}
	return execution.Reply{}
}

// findQueue returns the existing stack of a part, if it is in database 0, where names are unique.
func (p *part) findQueue(x *execution.Execution) (*keyspace.List, bool) {
	if p.of != keyspace.Stack || p.database != 0 {
		return nil, false
	}
	x.Select(0)
	return x.Stack(string(p.name))
}

// findTwin is keyspace.Editor.FindTwin for any element of a stack's part.
func (i *item) findTwin(
	x *execution.Execution, l *keyspace.List, own keyspace.OwnJobs,
) (twin keyspace.JobStatus, isDuplicate bool) {
	if i.isKept || i.job.Unique == "" {
		return twin, false
	}
	return x.FindTwin(l, i.job.Unique, own)
}

// blocksGroup reports whether the later jobs of the item's group must wait for it. A delayed push
// has no place in the order until it is due.
func (i *item) blocksGroup() bool {
	return i.job.Group.Concurrency == 1 && (i.delayMs == 0 || i.isRetry || i.deliveries > 0)
}

// dropDuplicates removes from a part of a merge the unique jobs that its stack already has or has
// finished. It adds them to the report, and also the jobs that remain although they have a twin.
func (p *part) dropDuplicates(x *execution.Execution, own keyspace.OwnJobs, report *Report) {
	if !x.Rules.MergeSkipsDuplicates {
		return
	}
	l, found := p.findQueue(x)
	if !found {
		return
	}
	var remaining []byte
	for member, value := range p.elements {
		i, _ := readItem(member)
		twin, isDuplicate := i.findTwin(x, l, own)
		if isDuplicate {
			addJobRow(&report.Duplicates, &report.OtherDuplicates, p, i.job.Unique)
			continue
		}
		if twin.State != 0 {
			addJobRow(&report.Twins, &report.OtherTwins, p, i.job.Unique)
		}
		remaining = codec.AppendBytes(codec.AppendBytes(remaining, member), value)
	}
	p.encoded = remaining
}
