package importclient

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// safeMergesSince is the cluster version from which a merge leaves out duplicates of unique jobs,
// and pauses the stacks that the input has as paused.
const safeMergesSince = 17

// checkMerge returns an error if a merge would deliver a job twice or out of order, or a job that
// the input holds back. It follows the check of all batches.
func (r *importRun) checkMerge() error {
	if r.options.Mode != Merge || r.input.stages&importStages[typeStack] == 0 {
		return nil
	}
	if err := r.checkRepetition(); err != nil {
		return err
	}
	if r.last.ClusterVersion >= safeMergesSince {
		return r.checkGroupOrder()
	}
	if len(r.result.Unpaused) > 0 {
		return &Error{Detail: fmt.Sprintf("the input has the stack %s as paused, and a merge cannot "+
			"pause it below cluster version %d: pause it first, or finish the cluster's upgrade",
			r.result.Unpaused[0], safeMergesSince)}
	}
	return r.checkNames()
}

// checkGroupOrder lets the cluster check the unique jobs, which the first check has stripped. The
// cluster refuses a batch that would reorder an ordered group, and that must happen before any
// batch is written. A dry run sends the jobs anyway.
func (r *importRun) checkGroupOrder() error {
	mayHaveTwins := r.input.uniqueJobs > 0 && (r.result.Merged > 0 || r.last.Position > 0)
	if !mayHaveTwins || r.options.DryRun {
		return nil
	}
	stripOthers := func(p *importPart) {
		if p.of != typeStack {
			p.strip()
		}
	}
	return r.eachBatch("checking names", stripOthers, func(b *importBatch) error {
		return r.send(checkPath, r.checkAction(), b)
	})
}

// checkRepetition returns an error if the input was imported before, and has jobs for a stack that
// still exists. From safeMergesSince on, the cluster refuses such a batch too, but only when it
// arrives, which may be after other batches were written.
func (r *importRun) checkRepetition() error {
	if r.options.Restart || r.last.Position > 0 && r.last.Mode == Merge {
		return nil // the run that began this merge has made the check
	}
	sinceEver := *r
	sinceEver.last.Op = 0
	var reply importReply
	err := sinceEver.request(checkPath, "advance", &importBatch{}, &reply)
	if err != nil || !reply.Finished || reply.NoEarlierJobs {
		return err
	}
	r.isRepeated = true
	return r.eachBatch("checking", r.newJobsFilter(), func(b *importBatch) error {
		if err := r.send(checkPath, "advance", b); err != nil {
			return err
		}
		if len(r.last.Changed) == 0 || r.last.Changed[0]-1 >= uint64(len(b.parts)) {
			return nil
		}
		p := b.parts[r.last.Changed[0]-1]
		return &Error{p.line, fmt.Sprintf("this input was imported before, so a merge would add its "+
			"jobs to the stack %s a second time", p), ErrAlreadyImported}
	})
}

// newJobsFilter returns a function that prepares each part for a check in which only the parts with
// jobs can count as merged. It turns the other parts into keys, which a merge never changes. It
// does the same to the rest of an object that an earlier run has begun.
func (r *importRun) newJobsFilter() func(*importPart) {
	var position uint64
	var isBegun bool
	return func(p *importPart) {
		position++
		if !p.continues {
			isBegun = position <= r.last.Position
		}
		of := byte(typeKey)
		if p.hasJobs() && !isBegun {
			of = typeStack
		}
		*p = importPart{line: p.line, database: p.database, name: p.name, of: of, expiresAt: p.expiresAt}
	}
}

// hasJobs reports whether the part has items of a stack, and not only kept names.
func (p *importPart) hasJobs() bool {
	if p.of != typeStack {
		return false
	}
	for d := codec.NewDecoder(p.elements); d.Len() > 0; {
		member := codec.NewDecoder(d.Bytes())
		d.Bytes() // the value
		if member.Len() == 0 {
			return true
		}
		member.Uvarint() // the deliveries
		member.Uvarint() // the delay
		if member.Byte()&isKeptName == 0 {
			return true
		}
	}
	return false
}
