package importclient

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// Below safeMergesSince, a merge adds a job even if its unique name is taken. This file finds such
// a job, so that the merge can be refused. It must do so before the first write, because afterwards
// the imported jobs themselves would hold the names. It misses a job that is pushed meanwhile.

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
	// reads.
	nameReadTimeout = 10 * time.Second
)

// Job identifies a unique job of an import.
type Job struct{ Stack, Unique string }

// NameState is what a stack holds under a unique name.
type NameState int

// The states of a unique name.
const (
	NameIsFree  NameState = iota
	NameIsTaken           // its job is pending, or was acknowledged and keeps it
	NameIsLost            // its job is dead or was removed, so a merge brings it back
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

// checkNames returns an error if a job of a merge has a unique name that is taken, or if the names
// cannot be read. It adds the jobs whose names are lost to the result.
func (r *importRun) checkNames() error {
	if r.input.uniqueJobs == 0 {
		return nil
	}
	c := nameCheck{run: r, seed: maphash.MakeSeed()}
	var position uint64
	var skipsObject bool
	err := r.input.each(func(p *importPart) error {
		position++
		if !p.continues {
			expired := p.expiresAt > 0 && p.expiresAt <= r.clock.now()
			c.beginStack(string(p.name))
			skipsObject = p.of != typeStack || expired || !r.mayExist(p.object()) ||
				strings.HasSuffix(c.stack, ".dead")
		}
		if skipsObject || position <= r.last.Position {
			return nil
		}
		for name := range p.uniqueJobs {
			c.add(name)
		}
		r.options.Progress("checking names", position, r.input.parts)
		return c.err
	})
	if err != nil {
		return err
	}
	c.checkPending()
	c.flush()
	r.options.Progress("checking names", r.input.parts, r.input.parts)
	if c.err != nil || c.taken == 0 || r.isOvertaken() {
		return c.err
	}
	return &Error{Detail: fmt.Sprintf("the input has jobs whose unique names are taken (%d, the "+
		"first is %q in the stack %q), and a merge would run them twice below cluster version %d: "+
		"remove them from the input, or finish the cluster's upgrade", c.taken, c.firstTaken.Unique,
		c.firstTaken.Stack, safeMergesSince)}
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
	err     error        // of the first read that failed

	taken      int
	firstTaken Job

	exportsFrom int // no export is tried while jobs is below this

	stack string
	// pending holds the stack's unchecked names. Their number decides between lookups and an export.
	pending []nameLookup
	// exported is the stack of the last export, and takenNames has the sorted hashes of its names.
	exported   string
	takenNames []uint64
	keptNames  []uint64 // likewise, of the kept names that are not done
}

type nameLookup struct {
	Job
	state NameState
	err   error
}

func (c *nameCheck) beginStack(name string) {
	c.checkPending()
	c.stack = name
}

// add queues the unique name of the current stack's next job to be checked.
func (c *nameCheck) add(name []byte) {
	c.jobs++
	l := nameLookup{Job: Job{c.stack, string(name)}}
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
		if c.err != nil || c.exported == l.Stack {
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
	if c.err != nil || c.exported == c.stack {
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
	if c.err == nil && c.exported != stack {
		c.err = c.readExisting(stack, math.MaxInt64)
	}
}

// compareWithExport looks for l's unique name in an export of its stack, and records the result.
func (c *nameCheck) compareWithExport(l nameLookup) {
	hash := maphash.String(c.seed, l.Unique)
	if _, isTaken := slices.BinarySearch(c.takenNames, hash); isTaken {
		l.state = NameIsTaken
	} else if _, isKept := slices.BinarySearch(c.keptNames, hash); isKept {
		l.state = NameIsLost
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
		c.record(l)
	}
	c.lookups = c.lookups[:0]
}

func (c *nameCheck) record(l nameLookup) {
	c.err = cmp.Or(c.err, l.err)
	// A resumed run may find the kept names that it has imported itself, ahead of their jobs.
	if l.state == NameIsLost && !c.run.result.Resumed {
		row := nodeReportRow{Name: []byte(l.Stack), Unique: []byte(l.Unique)}
		c.run.result.addJobs(&nodeReport{Twins: []nodeReportRow{row}})
	}
	if l.state == NameIsTaken {
		c.taken++
		c.firstTaken = cmp.Or(c.firstTaken, l.Job)
	}
}

// readExisting fills takenNames from an export of a stack, and sets exported. It abandons
// an export that reaches maxBytes, without an error.
func (c *nameCheck) readExisting(stack string, maxBytes int64) error {
	c.exported = ""
	c.takenNames = nil
	c.keptNames = nil
	var exporting sync.WaitGroup
	defer exporting.Wait()
	ctx, cancel := context.WithCancel(c.run.ctx)
	defer cancel()
	timeout := time.AfterFunc(nameReadTimeout, cancel)
	from, to := io.Pipe()
	defer from.Close()
	exporting.Go(func() { to.CloseWithError(c.run.cluster.ExportStack(ctx, to, stack)) })
	type named struct {
		Name string
		Done bool
	}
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
			slices.Sort(c.takenNames)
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
				c.takenNames = append(c.takenNames, maphash.String(c.seed, job.Name))
			}
		}
		for _, kept := range line.Kept {
			if kept.Done {
				c.takenNames = append(c.takenNames, maphash.String(c.seed, kept.Name))
			} else {
				c.keptNames = append(c.keptNames, maphash.String(c.seed, kept.Name))
			}
		}
	}
}
