package importclient

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"hash/maphash"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// A merge adds a job even if its unique name is taken. This file finds such jobs. It must do so
// before the first write, because afterwards the imported jobs themselves would hold the names.

const (
	// maxNameLookups bounds the requests that look up a single unique name. The input's first
	// maxNameLookups names are looked up one by one. After them, each stack gets at most
	// maxNameLookups further lookups; if it has more names, they are compared with one export of the
	// stack. So a few jobs do not need an export of a large stack, and a million jobs do not need a
	// million requests.
	maxNameLookups = 256
	// minExportNames is how many names make an export worthwhile. Lookups run concurrently, but
	// exports run one at a time.
	minExportNames = concurrentNameLookups
	// lookupBytes is how many bytes of an export can be read in about the time of one lookup.
	lookupBytes = 8 << 10
	// exportBackoff limits the cost of exports that are abandoned as too large. After one that was to
	// check n names, tryExport is not called for the next exportBackoff*n names.
	exportBackoff = 8

	concurrentNameLookups = 32

	// nameReadTimeout limits a lookup, and the wait for an export to begin. The first failure ends all
	// reads, so it delays the import only once.
	nameReadTimeout = 10 * time.Second
)

// Job identifies a unique job of an import.
type Job struct{ Stack, Unique string }

// NameState is what a stack holds under a unique name.
type NameState int

// The states of a unique name.
const (
	NameIsFree NameState = iota
	NameHasJob           // a job with the name is waiting, delayed or reserved
	NameIsKept           // the job has ended, and the stack keeps its name
	NameIsDead           // the job is a dead letter, and the stack may still keep its name
)

// uniqueJobs yields the name of each unique job in a part. It skips the other Redis databases, in
// which no push checks a name.
func (p *importPart) uniqueJobs(yield func(name []byte) bool) {
	if p.of != typeStack || p.database != 0 {
		return
	}
	for d := codec.NewDecoder(p.elements); d.Len() > 0; {
		member := codec.NewDecoder(d.Bytes())
		d.Bytes() // the value
		if member.Len() == 0 {
			continue
		}
		member.Uvarint() // the deliveries
		member.Uvarint() // the delay
		end := member.Byte()
		if end&uniqueFollows == 0 || end&isKeptName != 0 {
			continue
		}
		if end&failureFollows != 0 {
			member.Bytes()   // the error
			member.Uvarint() // the time of the failure
			member.Uvarint() // the deliveries of the dead letter
		}
		if !yield(member.Bytes()) {
			return
		}
	}
}

// checkNames counts the jobs of a merge whose unique names are taken. It returns an error only if
// it cannot go through the input. If a read from the cluster fails, the remaining names count as
// unchecked.
func (r *importRun) checkNames() error {
	if r.options.Mode != Merge || r.input.uniqueJobs == 0 {
		return nil
	}
	c := nameCheck{run: r, seed: maphash.MakeSeed()}
	var position uint64
	var skipsObject bool
	err := r.input.each(func(p *importPart) error {
		position++
		if !p.continues {
			expired := p.expiresAt > 0 && p.expiresAt <= r.clock.now()
			skipsObject = p.of != typeStack || expired || !r.mayExist(p.object())
			c.beginStack(string(p.name), position <= r.last.Position)
		}
		if skipsObject {
			return nil
		}
		for name := range p.uniqueJobs {
			if position <= r.last.Position || c.failed {
				r.result.NamesUnchecked++
			} else {
				c.add(name)
			}
		}
		r.options.Progress("checking names", position, r.input.parts)
		return nil
	})
	c.checkPending()
	c.flush()
	r.options.Progress("checking names", r.input.parts, r.input.parts)
	if r.result.NamesTaken > 0 && !c.failed && r.isOvertaken() {
		r.result.NamesUnchecked += r.result.NamesTaken
		r.result.NamesTaken = 0
		r.result.FirstNamesTaken = nil
	}
	return err
}

// mayExist reports whether a stack may exist in the cluster. It returns false if the earlier check
// of the batches has shown that it does not.
func (r *importRun) mayExist(stack Object) bool {
	listsAll := r.last.Position == 0 && r.result.Merged == uint64(len(r.result.Changed))
	return !listsAll || slices.Contains(r.result.Changed, stack)
}

// isOvertaken reports whether another run has imported more of this input since the last check. If
// so, a name that seems taken may belong to a job of this very input.
func (r *importRun) isOvertaken() bool {
	var reply importReply
	if r.options.Restart || r.request(checkPath, "advance", &importBatch{}, &reply) != nil {
		return false
	}
	return reply.Finished || reply.Position > r.last.Position
}

// nameCheck compares the names of an input's jobs with the cluster, one stack after another.
type nameCheck struct {
	run     *importRun
	seed    maphash.Seed
	lookups []nameLookup // not sent yet
	jobs    int          // how many names were passed to add so far
	failed  bool

	exportsFrom int // no export is tried while jobs is below this

	stack string
	// pending holds the stack's unchecked names. Their number decides between lookups and an export.
	pending []nameLookup
	// resumed is set if an earlier run has imported a part of the stack. An export lists a stack's
	// kept names before its jobs, so a kept name without a job may have come from that run. Such a
	// name counts as unchecked.
	resumed bool
	// exported is the stack of the last export. jobNames and keptNames are the sorted hashes of its
	// names.
	exported            string
	jobNames, keptNames []uint64
}

type nameLookup struct {
	Job
	resumed bool // see nameCheck

	state NameState
	err   error
}

func (c *nameCheck) beginStack(name string, resumed bool) {
	c.checkPending()
	c.resumed = resumed
	c.stack = name
}

// add queues the unique name of the current stack's next job to be checked.
func (c *nameCheck) add(name []byte) {
	c.jobs++
	l := nameLookup{Job: Job{c.stack, string(name)}, resumed: c.resumed}
	c.pending = append(c.pending, l)
	if c.jobs <= maxNameLookups || len(c.pending) > maxNameLookups {
		c.checkPending()
	}
}

// checkPending compares the pending names with an export of their stack. If they are few, or the
// stack is much larger, it queues their lookups instead.
func (c *nameCheck) checkPending() {
	switch {
	case len(c.pending) > maxNameLookups:
		c.flush()
		c.loadExport(c.stack)
	case len(c.pending) >= minExportNames && c.jobs >= c.exportsFrom:
		c.flush()
		c.tryExport()
	}
	for _, l := range c.pending {
		if c.failed || c.exported == l.Stack {
			c.compareWithExport(l)
			continue
		}
		c.lookups = append(c.lookups, l)
		if len(c.lookups) == concurrentNameLookups {
			c.flush()
		}
	}
	c.pending = c.pending[:0]
}

// tryExport reads the names of the stack, unless that costs more than the pending lookups.
func (c *nameCheck) tryExport() {
	if c.failed || c.exported == c.stack {
		return
	}
	err := c.readExisting(c.stack, int64(len(c.pending))*lookupBytes)
	switch {
	case err != nil: // lookups may still work
		c.exportsFrom = math.MaxInt
	case c.exported == "":
		c.exportsFrom = c.jobs + exportBackoff*len(c.pending)
	}
}

// loadExport reads the names of a stack, unless they are loaded or a read has failed.
func (c *nameCheck) loadExport(stack string) {
	if !c.failed && c.exported != stack {
		c.failed = c.readExisting(stack, math.MaxInt64) != nil
	}
}

// compareWithExport looks for l's unique name in an export of its stack, and records the result.
func (c *nameCheck) compareWithExport(l nameLookup) {
	c.loadExport(l.Stack)
	if c.failed {
		c.run.result.NamesUnchecked++
		return
	}
	hash := maphash.String(c.seed, l.Unique)
	if _, hasJob := slices.BinarySearch(c.jobNames, hash); hasJob {
		l.state = NameHasJob
	} else if _, isKept := slices.BinarySearch(c.keptNames, hash); isKept {
		l.state = NameIsKept
	}
	c.record(l)
}

// flush sends the queued lookups, and records their results in the input's order.
func (c *nameCheck) flush() {
	ctx, cancel := context.WithTimeout(c.run.ctx, nameReadTimeout)
	defer cancel()
	var running sync.WaitGroup
	for i := range c.lookups {
		l := &c.lookups[i]
		running.Go(func() { l.state, l.err = c.run.cluster.LookUpName(ctx, l.Job) })
	}
	running.Wait()
	for _, l := range c.lookups {
		if l.state == NameIsDead { // only an export shows whether the name is still kept
			c.compareWithExport(l)
		} else {
			c.record(l)
		}
	}
	c.lookups = c.lookups[:0]
}

func (c *nameCheck) record(l nameLookup) {
	sum := &c.run.result
	switch {
	case l.err != nil:
		c.failed = true
		sum.NamesUnchecked++
	case l.state == NameHasJob, l.state == NameIsKept && !l.resumed:
		sum.NamesTaken++
		if len(sum.FirstNamesTaken) < maxImportNames {
			sum.FirstNamesTaken = append(sum.FirstNamesTaken, l.Job)
		}
	case l.state == NameIsKept:
		sum.NamesUnchecked++
	}
}

// readExisting fills jobNames and keptNames from an export of a stack, and sets exported. It
// abandons an export that reaches maxBytes, without an error.
func (c *nameCheck) readExisting(stack string, maxBytes int64) error {
	c.exported = ""
	c.jobNames = nil
	c.keptNames = nil
	var exporting sync.WaitGroup
	defer exporting.Wait()
	ctx, cancel := context.WithCancel(c.run.ctx)
	defer cancel()
	timeout := time.AfterFunc(nameReadTimeout, cancel)
	from, to := io.Pipe()
	defer from.Close()
	exporting.Go(func() { to.CloseWithError(c.run.cluster.ExportStack(ctx, to, stack)) })
	type named struct{ Name string }
	limited := &io.LimitedReader{R: from, N: maxBytes}
	for lines := jsontext.NewDecoder(limited, syntaxOnly); ; {
		var line struct {
			Unique, Kept []named
			Delayed      []struct{ Unique named }
		}
		err := json.UnmarshalDecode(lines, &line, json.MatchCaseInsensitiveNames(true))
		timeout.Stop()
		if limited.N == 0 {
			return nil
		}
		if err == io.EOF {
			c.exported = stack
			slices.Sort(c.jobNames)
			slices.Sort(c.keptNames)
			return nil
		} else if err != nil {
			return err
		}
		for _, job := range line.Delayed {
			line.Unique = append(line.Unique, job.Unique)
		}
		for _, job := range line.Unique {
			if job.Name != "" {
				c.jobNames = append(c.jobNames, maphash.String(c.seed, job.Name))
			}
		}
		for _, kept := range line.Kept {
			c.keptNames = append(c.keptNames, maphash.String(c.seed, kept.Name))
		}
	}
}
