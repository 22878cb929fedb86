package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
)

// Options configure a continuous backup.
type Options struct {
	Folder string        // the node's subfolder is created in it
	Every  time.Duration // the interval between full backups
	Keep   time.Duration // how far into the past every moment stays restorable
}

// Config connects a continuous backup to its node.
type Config struct {
	Options
	Service string // the value for Origin.Service
	DataDir string // the node's data directory, in which the mountFile is stored
	Author  Author // the value for Header.Author
	Queue   *Queue
	// Freeze returns the node's current state. When it returns, all entries that the state includes
	// have been added to Queue.
	Freeze func(context.Context) (*Full, error)
	// ReadIndex returns an index that covers all committed entries, or false if no leader confirms
	// one before the context ends.
	ReadIndex func(context.Context) (uint64, bool)

	Warnings *warning.Board
	Logger   *slog.Logger
}

const (
	flushInterval = 500 * time.Millisecond // how often queued entries are written
	stallTimeout  = 5 * time.Second        // how long a stall lasts before a warning
	closeTimeout  = 500 * time.Millisecond // how long Close waits for the last entries

	// After a failure, the backoff is backoffFactor times as long as the attempt took, within bounds.
	backoffFactor = 10
	minBackoff    = time.Second
	maxBackoff    = 30 * time.Second
)

// Continuous keeps a node's subfolder up to date. One goroutine appends entries and deletes old
// files, a second writes the current full backup, and a third notices if either of them hangs. Two
// more check the result: see confirm.go and scrub.go.
type Continuous struct {
	config  Config
	started time.Time
	cancel  context.CancelFunc
	done    chan struct{}

	lastSuccess atomic.Pointer[time.Time]
	// progress is when the appending goroutine last made progress. It is nil before that goroutine
	// begins.
	progress   atomic.Pointer[time.Time]
	job        atomic.Pointer[fullJob] // nil while no full backup is written
	checkpoint atomic.Pointer[checkpoint]
	written    atomic.Uint64 // chain.last when the chain was last intact and up to date, or 0
	// unusableFull is set if the scrubber has found that the newest full backup and the log files
	// after it do not restore the latest state. It is the path of that full backup.
	unusableFull atomic.Pointer[string]

	// These are set once the queue has started.
	dir    string
	origin Origin

	// The appending goroutine owns these.
	chain         *chain // nil after a failure
	chainFailed   attempt
	fullFailed    attempt
	deleteErr     error
	lastRepair    time.Time // when a full backup last replaced an unusable chain
	repairBackoff time.Duration
	unsavedMount  mountRecord // the record that could not be written to the mountFile, or zero
}

// attempt holds the error of a failed backup operation, and the earliest time for its retry.
type attempt struct {
	err     error
	retryAt time.Time
}

func failedAttempt(err error, began time.Time) attempt {
	backoff := min(max(backoffFactor*time.Since(began), minBackoff), maxBackoff)
	return attempt{err: err, retryAt: time.Now().Add(backoff)}
}

// fullJob is a full backup that is being written.
type fullJob struct {
	full     *Full
	path     string
	progress atomic.Pointer[time.Time]
	bytes    int64 // the size of the backup; bytes and err are valid once done is closed
	err      error
	done     chan struct{}
}

// StartContinuous starts a continuous backup. It begins to write once the node has started its
// queue. Failures are warnings, and are retried until Close is called.
func StartContinuous(config Config) *Continuous {
	ctx, cancel := context.WithCancel(context.Background())
	c := &Continuous{config: config, started: time.Now(), cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(c.done)
		var watchdog sync.WaitGroup
		watchdog.Go(func() { c.watch(ctx) })
		c.run(ctx)
		watchdog.Wait()
	}()
	return c
}

// LastSuccess returns the last time at which the subfolder was known to hold every write that the
// cluster had acknowledged. It is zero if that has not happened since the start.
func (c *Continuous) LastSuccess() time.Time {
	if t := c.lastSuccess.Load(); t != nil {
		return *t
	}
	return time.Time{}
}

// Close writes the queued entries and stops. If the folder hangs, it returns after closeTimeout,
// and the goroutines end when their system calls do.
func (c *Continuous) Close() {
	c.cancel()
	timeout := time.NewTimer(closeTimeout)
	defer timeout.Stop()
	select {
	case <-c.done:
	case <-timeout.C:
	}
}

func (c *Continuous) run(ctx context.Context) {
	// Examine the folder before waiting for the queue, which starts only once the cluster has formed.
	// If several nodes share a folder that is missing, each then sees that before any of them creates
	// it.
	q, first := c.config.Queue, locate(c.config.Folder)
	select {
	case <-q.started:
	case <-ctx.Done():
		return
	}
	c.origin = Origin{Cluster: q.start.Cluster, Node: q.start.Node, Service: c.config.Service}
	c.dir = filepath.Join(c.config.Folder, fmt.Sprintf("%s-%d", c.origin.Cluster, c.origin.Node))
	c.checkMount(first, true)
	var checks sync.WaitGroup
	defer checks.Wait()
	checks.Go(func() { c.confirm(ctx) })
	checks.Go(func() { c.scrub(ctx) })
	tick := time.NewTicker(flushInterval)
	defer tick.Stop()
	for ctx.Err() == nil {
		c.step(ctx)
		backlog, jobDone := q.backlog, chan struct{}(nil)
		if job := c.job.Load(); job != nil {
			jobDone = job.done
		}
		if dropped, _ := q.bounds(); c.chain == nil || c.chain.state == chainBroken ||
			dropped > c.chain.last {
			backlog = nil // do not wake for queued entries, which cannot be appended now
		}
		select {
		case <-tick.C:
		case <-backlog:
		case <-q.jumped:
		case <-jobDone:
		case <-ctx.Done():
		}
	}
	if job := c.job.Load(); job != nil {
		<-job.done
	}
	c.step(ctx)
	c.closeChain()
}

// step brings the subfolder up to date as far as it can now, and updates the warning.
func (c *Continuous) step(ctx context.Context) {
	began := time.Now()
	c.progress.Store(&began)
	confirmed := c.checkpoint.Load()
	_, applied := c.config.Queue.bounds()
	if ctx.Err() == nil {
		c.checkMount(locate(c.config.Folder), false)
	}
	err := c.collectFull()
	if err == nil && (c.chain != nil || c.job.Load() == nil && began.After(c.chainFailed.retryAt)) {
		err = c.update(ctx, applied)
	}
	if err != nil {
		c.closeChain()
		c.chainFailed = failedAttempt(err, began)
	}
	if c.chain != nil && c.chain.state == chainIntact && c.chain.last >= applied {
		c.chainFailed = attempt{}
		c.written.Store(c.chain.last)
		if confirmed != nil && c.chain.last >= confirmed.index && !c.isChainUnusable() {
			c.lastSuccess.Store(&confirmed.at)
		}
	}
	if ctx.Err() == nil {
		c.report()
	}
}

// isChainUnusable reports whether the scrubber has found that the chain cannot restore the latest
// state, and no newer full backup has replaced the chain since.
func (c *Continuous) isChainUnusable() bool {
	path := c.unusableFull.Load()
	return path != nil && slices.Contains(c.chain.files, *path)
}

func (c *Continuous) closeChain() {
	c.written.Store(0)
	if c.chain != nil {
		c.chain.closeLog()
		c.chain = nil
	}
}

// update deletes obsolete files, appends the entries up to applied, and starts a full backup if one
// is due.
func (c *Continuous) update(ctx context.Context, applied uint64) (err error) {
	if c.chain == nil {
		if c.chain, err = openChain(c.dir, c.origin); err != nil {
			return err
		}
	}
	l, err := list(c.dir)
	if err != nil {
		return err
	}
	if err := c.chain.checkFiles(l); err != nil {
		return err
	}
	if err := c.checkHistory(applied); err != nil || applied < c.chain.last {
		return err
	}
	// Delete first, because the folder may be full. If that fails, the entries are still appended.
	c.deleteErr = removeAll(l.obsolete(time.Now().Add(-c.config.Keep)))
	if err := c.appendUpTo(applied); err != nil {
		return err
	}
	if ctx.Err() == nil && c.isFullDue(applied) {
		return c.startFull(ctx)
	}
	return nil
}

// errOtherHistory means that the subfolder has entries that the cluster never committed. That
// happens only if all data directories were put back to older copies.
var errOtherHistory = errors.New("it holds writes that this cluster does not have, as happens " +
	"when data directories are replaced by older copies; move the subfolder away")

// checkHistory returns errOtherHistory if the node's log does not continue the log in the
// subfolder. A node that has restarted or was replaced is behind its subfolder for a while, which
// is not an error.
func (c *Continuous) checkHistory(applied uint64) error {
	last := c.chain.last
	if applied < last {
		c.config.Queue.release(applied)
		if confirmed := c.checkpoint.Load(); confirmed != nil && confirmed.index < last {
			return errOtherHistory
		}
		return nil
	}
	own, tail := c.config.Queue.peek(last, last), c.chain.tail
	if c.chain.tail = nil; tail != nil && len(own) == 1 && fingerprintOf(&own[0]) != *tail {
		return errOtherHistory
	}
	return nil
}

// appendUpTo appends the queued entries up to index. It stops at a gap.
func (c *Continuous) appendUpTo(index uint64) error {
	for c.chain.state != chainBroken {
		c.config.Queue.release(c.chain.last)
		entries := c.config.Queue.peek(c.chain.last+1, index)
		if len(entries) == 0 {
			break
		}
		if err := c.chain.append(entries); err != nil {
			return err
		}
		c.progress.Store(new(time.Now()))
	}
	return nil
}

func (c *Continuous) isFullDue(applied uint64) bool {
	if c.job.Load() != nil || time.Now().Before(c.fullFailed.retryAt) ||
		applied < c.config.Queue.replayEnd() {
		return false
	}
	return c.chain.state == chainBroken || c.chain.last < applied ||
		c.isChainUnusable() && time.Since(c.lastRepair) >= c.repairBackoff ||
		time.Since(c.chain.lastFull) >= c.config.Every
}

// startFull freezes the state, and writes it in the background.
func (c *Continuous) startFull(ctx context.Context) error {
	q := c.config.Queue
	var full *Full
	if dropped, _ := q.bounds(); dropped == 0 && q.start.IsNew && c.chain.last == 0 &&
		c.chain.state == chainBroken {
		// The first backup of a new node is the initial state at index 0, so that a restore can undo even
		// the first writes.
		full = &Full{Header: Header{Created: time.Now(), FirstMembers: q.start.Members}}
		full.Time = c.started.Truncate(time.Millisecond)
	} else {
		var err error
		if full, err = c.config.Freeze(ctx); err != nil {
			return nil // the node is stopping
		}
	}
	full.Origin = c.origin
	full.Author = c.config.Author
	if err := c.appendUpTo(full.Index); err != nil {
		full.Discard()
		return err
	}
	c.chain.beginFull(full.Index)
	job := &fullJob{
		full: full, path: filepath.Join(c.dir, formatFullName(full.Index, full.Created)),
		done: make(chan struct{}),
	}
	job.progress.Store(new(time.Now()))
	c.job.Store(job)
	go func() {
		defer close(job.done)
		job.err = job.write(ctx)
	}()
	return nil
}

func (j *fullJob) write(ctx context.Context) error {
	file, err := Create(j.path)
	if err != nil {
		j.full.Discard()
		return err
	}
	defer file.Close()
	j.bytes, err = j.full.WriteTo(writerFunc(func(b []byte) (int, error) {
		if j.full.State != nil && ctx.Err() != nil {
			return 0, ctx.Err()
		}
		j.progress.Store(new(time.Now()))
		return file.Write(b)
	}))
	if err != nil {
		return err
	}
	return file.Commit()
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// collectFull processes the result of the background full backup, if that has ended.
func (c *Continuous) collectFull() error {
	job := c.job.Load()
	if job == nil {
		return nil
	}
	select {
	case <-job.done:
	default:
		return nil
	}
	c.job.Store(nil)
	if job.err != nil {
		c.fullFailed = failedAttempt(job.err, job.full.Created)
		if c.chain != nil && c.chain.state == chainPending {
			c.closeChain()
		}
		return nil
	}
	c.fullFailed = attempt{}
	c.config.Logger.Info("wrote a full backup", "file", job.path, "index", job.full.Index,
		"bytes", job.bytes)
	if c.chain == nil {
		return nil
	}
	if c.isChainUnusable() {
		// Back off between repairs. Otherwise a disk that damages every file would be filled with full
		// backups.
		if time.Since(c.lastRepair) > 2*c.config.Every {
			c.repairBackoff = 0
		}
		c.lastRepair = time.Now()
		c.repairBackoff = min(max(4*c.repairBackoff, minBackoff), c.config.Every)
	}
	return c.chain.finishFull(job.path, job.full)
}

func (c *Continuous) report() {
	const advice = "The node keeps serving writes, and retries the backup"
	switch w := c.config.Warnings; {
	case c.chainFailed.err != nil:
		w.Set(warning.BackupFailing, "", fmt.Sprintf("the continuous backup to %s fails: %s. %s", c.dir,
			words.File(c.chainFailed.err), advice))
	case c.fullFailed.err != nil:
		w.Set(warning.BackupFailing, "", fmt.Sprintf("a full backup to %s failed: %s. %s", c.dir,
			words.File(c.fullFailed.err), advice))
	case c.deleteErr != nil:
		w.Set(warning.BackupFailing, "", fmt.Sprintf("cannot delete the obsolete backups in %s: %s. "+
			"The folder grows until that is fixed", c.dir, words.File(c.deleteErr)))
	case w.Clear(warning.BackupFailing, ""):
		c.config.Logger.Info("the continuous backup works again", "folder", c.dir)
	}
}

// watch raises a warning while a goroutine of the backup makes no progress.
func (c *Continuous) watch(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for stalls := 0; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		var idle time.Duration
		if t := c.progress.Load(); t != nil {
			idle = time.Since(*t)
		}
		if job := c.job.Load(); job != nil {
			idle = max(idle, time.Since(*job.progress.Load()))
		}
		// Warn only if two checks in a row see a stall. A single one may only mean that the whole process
		// was suspended.
		if stalls++; idle < stallTimeout-time.Second {
			stalls = 0
			c.config.Warnings.Clear(warning.BackupStalled, "")
		} else if stalls > 1 {
			c.config.Warnings.Set(warning.BackupStalled, "", fmt.Sprintf("the continuous backup to %s "+
				"has made no progress for %s: check that the folder responds",
				c.config.Folder, words.Span(idle)))
		}
	}
}
