package importclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
)

const importPath, checkPath = "/v1/import", "/v1/import/check"

// importRefuse is the node's name for the default mode.
const importRefuse Mode = "refuse"

// These bound a batch. A node applies such a batch in a few milliseconds, so it hardly delays other
// clients.
const maxImportElements, maxImportBytes = 4096, 512 << 10

// errImportFinished ends a run once the cluster reports that the import has finished.
var errImportFinished = errors.New("the import has finished")

// importRun is one call of Import.
type importRun struct {
	cluster Cluster
	ctx     context.Context
	options Options
	input   *importInput
	last    importReply
	result  Result
	clock   importClock

	lastDiffering Object // the object last counted in Differing, to count it only once
	isRepeated    bool   // the run merges an input that was imported before; see checkRepetition
}

type importReply struct {
	Counts
	importForecast
	Position, Op, Conflict uint64
	Changed                []uint64
	Finished               bool
	NoEarlierJobs          bool `json:"no_earlier_jobs"`
	Report                 *nodeReport
	Mode                   Mode
	MaxValueBytes          uint64 `json:"max_value_bytes"`
	TokenPrefix            []byte `json:"token_prefix"`
}

// importBatch is a run of consecutive parts that go into one request. Its field from is the number
// of the input's parts that precede it.
type importBatch struct {
	from, elements uint64
	size           int    // the bytes of names and elements, before times are converted
	now            uint64 // the time from which its TTLs and delays count, in Unix ms
	body           []byte
	parts          []batchedPart
	backlogBits    uint64
	hasEntries     bool // some part has entries of a stream
}

type batchedPart struct {
	Object
	line    uint64
	expired bool // it is the first part of an object that has expired
}

func (b *importBatch) end() uint64 { return b.from + uint64(len(b.parts)) }

// expiredAfter counts the expired objects that begin after a position.
func (b *importBatch) expiredAfter(position uint64) (count uint64) {
	for i, p := range b.parts {
		if p.expired && b.from+uint64(i) >= position {
			count++
		}
	}
	return count
}

// do checks the input against the cluster, writes it, and removes the record of its progress.
func (r *importRun) do() error {
	if r.input.parts == 0 {
		return nil
	}
	err := r.resume()
	if err == nil {
		err = r.eachBatch("checking", (*importPart).strip, r.check)
	}
	if err == nil {
		err = r.checkMerge()
	}
	// The dry run of a refused second merge still lists the values that differ.
	refusal, _ := err.(*Error)
	if r.options.DryRun && (err == nil || refusal != nil && refusal.Err == ErrAlreadyImported) {
		err = cmp.Or(r.forecast(), err)
	} else if err == nil {
		err = r.writeAll()
	}
	r.result.Created -= min(r.result.Created, r.result.Expired) // see importClock.skip
	if err == errImportFinished {
		r.result, err = Result{AlreadyDone: true}, nil
	}
	if r.result.Partial = r.result.Partial && err != nil; err == nil && !r.options.DryRun {
		r.result.Receipt = r.receipt()
	}
	return err
}

// resume reads the progress of earlier runs, and decides where this run starts. It returns
// errImportFinished if the import is already done.
func (r *importRun) resume() error {
	if err := r.findProgress(); err != nil {
		return err
	}
	o, earlier := &r.options, r.last.Mode
	if o.Mode == Replace && (earlier == Merge || earlier == SkipExisting) {
		o.Restart = true // the earlier run may have kept objects that this one must replace
	}
	if _, err := os.Stat(r.receipt()); err == nil && r.last.Position == 0 && !o.Restart {
		return errImportFinished
	}
	if r.result.Partial = r.last.Position > 0; o.Restart {
		r.last.Position = 0
	}
	r.result.Resumed = r.last.Position > 0
	return nil
}

// findProgress reads the progress of earlier runs into r.last. If release 0.4 began the import,
// findProgress switches the input to that release's order, which is by name and without stages.
func (r *importRun) findProgress() error {
	since := r.last.Op
	err := r.send(checkPath, "advance", &importBatch{})
	if err != nil || r.last.Position > 0 || !r.input.staged() {
		return err
	}
	staged := r.last
	r.input.byName, r.last.Op = true, since
	if err = r.send(checkPath, "advance", &importBatch{}); r.last.Position == 0 {
		r.input.byName, r.last = false, staged
	}
	return err
}

// receipt returns the path of the file in Options.ReceiptDir, or "".
func (r *importRun) receipt() string {
	if r.options.ReceiptDir == "" {
		return ""
	}
	return filepath.Join(r.options.ReceiptDir, r.input.id+"-"+url.QueryEscape(r.cluster.ID()))
}

func (r *importRun) writeAll() error {
	receipt := r.receipt()
	if r.result.ConflictLine, r.result.Expired = 0, 0; r.options.Restart {
		os.Remove(receipt)
		if err := r.send(importPath, "restart", &importBatch{}); err != nil {
			return err
		}
		r.input.byName = r.input.byName && r.last.Position > 0
	}
	// The input's stacks were deleted after its last import. Make the cluster forget that import, or
	// it would refuse a stack that a producer creates from now on, in the middle of this run.
	if r.isRepeated && r.last.Position == 0 {
		if err := r.send(importPath, "restart", &importBatch{}); err != nil {
			return err
		}
	}
	if err := r.eachBatch("importing", r.addBacklogs, r.write); err != nil {
		return err
	}
	// Write the receipt before the finishing batch removes the import's progress from the cluster.
	// That batch has no data, so the progress still exists whenever the reply to a batch with data is
	// lost.
	if receipt != "" && os.MkdirAll(r.options.ReceiptDir, 0o700) == nil {
		_ = os.WriteFile(receipt, nil, 0o600) // a read-only home directory must not fail the import
	}
	err := r.send(importPath, "finish", &importBatch{from: r.input.parts})
	if err == errImportFinished {
		return nil
	}
	return err
}

// eachBatch calls do for all batches, including those that the cluster has applied.
func (r *importRun) eachBatch(
	phase string, prepare func(*importPart), do func(*importBatch) error,
) error {
	b, expired := &importBatch{now: r.clock.now()}, false
	flush := func() error {
		err := do(b)
		r.options.Progress(phase, b.end(), r.input.parts)
		// Allocate a new body, because a failed attempt may still be reading the old one.
		*b = importBatch{
			from: b.end(), body: make([]byte, 0, min(cap(b.body), 2*maxImportBytes)), parts: b.parts[:0],
			now: r.clock.now(),
		}
		return err
	}
	err := r.input.each(func(p *importPart) (err error) {
		prepare(p)
		count := max(p.count, 1)
		if b.elements > 0 && (b.elements+count > maxImportElements || b.size+p.size() > maxImportBytes ||
			b.backlogBits+p.backlogBits > maxBacklogBits) {
			err = flush()
		}
		if !p.continues {
			expired = p.expiresAt > 0 && p.expiresAt <= b.now
		}
		b.size, b.elements = b.size+p.size(), b.elements+count
		b.backlogBits += p.backlogBits
		b.hasEntries = b.hasEntries || p.hasEntries()
		b.parts = append(b.parts, batchedPart{p.object(), p.line, expired && !p.continues})
		if expired {
			err = cmp.Or(err, r.clock.skip(p))
		}
		r.clock.convert(p, b.now)
		b.body = p.append(b.body)
		return err
	})
	if err != nil {
		return err
	}
	return flush()
}

// checkAction returns the action for the check of a batch.
func (r *importRun) checkAction() string {
	if r.options.Restart {
		return "restart"
	}
	return "advance"
}

func (r *importRun) check(b *importBatch) error {
	if b.end() <= r.last.Position {
		return nil
	}
	if err := r.send(checkPath, r.checkAction(), b); err != nil {
		return err
	}
	sum, more := &r.result, &r.last
	sum.Counts = Counts{
		sum.Created + more.Created, sum.Replaced + more.Replaced, sum.Merged + more.Merged,
		sum.Skipped + more.Skipped, sum.Conflicts + more.Conflicts,
	}
	sum.Expired += b.expiredAfter(more.Position)
	if more.Report != nil {
		sum.addStacks(more.Report)
	}
	for _, number := range more.Changed {
		if len(sum.Changed) < maxImportNames && number-1 < uint64(len(b.parts)) {
			sum.Changed = append(sum.Changed, b.parts[number-1].Object)
		}
	}
	return r.noteConflict(b)
}

// write sends a batch until it is applied. Each request has the op of the previous reply as its
// parameter "since". The cluster ignores an import's first batch if it has dropped a record of
// import progress that changed after that op. The reply then has a newer op for the next try.
func (r *importRun) write(b *importBatch) error {
	r.result.Expired, r.last.Differing = r.result.Expired+b.expiredAfter(0), nil
	// writeCompares is true if the reply to the write reports the values that differ. Otherwise a
	// merge compares them in a request of its own. It does so even for a batch that another run has
	// applied, because that run may have reported nothing.
	writeCompares := r.last.Position < b.end()
	if r.options.Mode == Merge && !writeCompares {
		if _, err := r.compare("advance", b); err != nil {
			return err
		}
	}
	for r.last.Position < b.end() {
		if r.last.Position < b.from {
			return &Error{Detail: "another client has restarted this import, or flushed the store"}
		}
		err := r.send(importPath, "advance", b)
		r.result.Partial = r.result.Partial || r.last.Position > 0 || r.cluster.MayBeApplied(err)
		if err == nil {
			err = r.noteConflict(b)
		}
		if err != nil {
			return err
		}
	}
	if writeCompares {
		r.noteDiffering(b, r.last.Differing)
	}
	return nil
}

// noteConflict records the conflict in the reply to a batch. Without a mode it is an error.
func (r *importRun) noteConflict(b *importBatch) error {
	if r.last.Conflict == 0 || r.last.Conflict > uint64(len(b.parts)) {
		return nil
	}
	p := b.parts[r.last.Conflict-1]
	// In this mode, the node would stop at the conflicting part on every try.
	if cmp.Or(r.options.Mode, importRefuse) == importRefuse {
		return &Error{p.line, fmt.Sprintf("the name %s already exists", p), ErrExists}
	}
	r.result.ConflictLine = cmp.Or(r.result.ConflictLine, p.line)
	return nil
}

// request sends a batch, with retries and failover.
func (r *importRun) request(path, action string, b *importBatch, reply *importReply) error {
	query := url.Values{
		"id": {r.input.progressID()}, "prefix": {string(r.input.prefix)}, "action": {action},
		"mode": {string(cmp.Or(r.options.Mode, importRefuse))},
	}
	for name, n := range map[string]uint64{"from": b.from, "since": r.last.Op} {
		if n > 0 {
			query.Set(name, strconv.FormatUint(n, 10))
		}
	}
	if r.options.Mode == Merge && r.last.ClusterVersion >= safeMergesSince {
		query.Set("skip_duplicates", "true")
	}
	return r.cluster.Send(r.ctx, Request{path, query, b.body, path == importPath}, reply)
}

// send is like request, and stores the reply in r.last.
func (r *importRun) send(path, action string, b *importBatch) error {
	r.last.Report = nil
	if err := r.request(path, action, b, &r.last); err != nil {
		return err
	}
	if path == importPath && r.last.Position > 0 {
		r.result.Counts = r.last.Counts
		if r.last.Report != nil { // the report covers all batches so far
			r.result.Report = Report{}
			r.result.addGroups(r.last.Report)
			r.result.addStacks(r.last.Report)
		}
		if r.last.Report != nil && r.last.ClusterVersion >= safeMergesSince { // else see checkNames
			r.result.NamesTaken = 0
			r.result.FirstNamesTaken = nil
			r.result.LeftOut = 0
			r.result.FirstLeftOut = nil
			r.result.addJobs(r.last.Report)
		}
	}
	if r.last.Finished && r.input.id != "" {
		return errImportFinished
	}
	return nil
}
