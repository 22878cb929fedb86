package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

const (
	// scrubBytesPerSecond paces a scrub, so that the log's writes do not queue behind its reads.
	scrubBytesPerSecond = 32 << 20

	// If damage remains after a scrub, the next scrub follows after Config.ScrubInterval divided by
	// scrubRetryDivisor. That backoff doubles with each further failure.
	scrubRetryDivisor = 1024

	// rewriteTimeout limits each of the two waits in rewrite: for the applier to catch up, and for the
	// new snapshot to be saved.
	rewriteTimeout = 10 * time.Minute
	rewritePoll    = 20 * time.Millisecond

	// maxRewriteBackoff bounds the time between two attempts to rewrite deleted files.
	maxRewriteBackoff = 10 * time.Second
)

// scrub verifies the node's files once per Config.ScrubInterval. A running node still has its state
// in memory, so it does not leave the cluster when it finds damage: it rewrites its files from
// memory. That needs no other node, and costs the cluster no voter.
func (n *member) scrub() {
	interval := n.config.ScrubInterval
	backoff := interval / scrubRetryDivisor
	for wait := interval; ; {
		select {
		case <-n.ctx.Done():
			return
		case <-n.rewriteDue:
		// The jitter keeps the nodes from scrubbing at the same time.
		case <-time.After(wait - rand.N(wait/10+1)):
		}
		n.rewriteMissing()
		warning := n.scrubOnce()
		if n.ctx.Err() != nil {
			return
		}
		n.scrubWarning.Store(&warning)
		if warning == "" {
			wait, backoff = interval, interval/scrubRetryDivisor
		} else {
			wait, backoff = backoff, min(2*backoff+time.Millisecond, interval)
		}
	}
}

// rewriteMissing rewrites deleted files until they are back, or until a person must act first.
func (n *member) rewriteMissing() {
	m := n.checkFiles()
	for backoff := rewritePoll; m != nil && m.canRewrite; {
		n.tryRewrite()
		m = n.checkFiles()
		if m == nil {
			n.rewrites.Add(1)
			n.config.Logger.Info("the repair is complete: the missing files are rewritten")
			return
		}
		if !ctxtime.Sleep(n.ctx, backoff) {
			return
		}
		backoff = min(2*backoff, maxRewriteBackoff)
		m = n.checkFiles()
	}
}

// tryRewrite calls rewrite, and only logs an error. It does not stop the node, whose memory may
// hold the last copy of the data. If the log itself has failed, its next use stops the node.
func (n *member) tryRewrite() {
	if err := n.rewrite(); err != nil {
		n.config.Logger.Error("cannot rewrite the files of the data directory; will retry", "cause", err)
	}
}

// scrubOnce reads the files, and rewrites them if they are damaged. It returns a warning, or "" if
// they are intact in the end. Missing files have a warning of their own.
func (n *member) scrubOnce() (warning string) {
	dir := pacedDir{n.dir, n}
	err := n.store.Scrub(dir)
	if err != nil && n.checkFiles() != nil {
		n.rewriteMissing()
		return ""
	}
	var damage *disk.DamageError
	if errors.As(err, &damage) && n.config.SelfRepair {
		n.config.Logger.Error("found damage in the data directory; rewriting the files from memory",
			"file", damage.File, "offset", damage.Offset, "cause", damage.Detail)
		n.tryRewrite()
		if err = n.store.Scrub(dir); err == nil {
			n.rewrites.Add(1)
			n.config.Logger.Info("the repair is complete: the rewritten files are intact")
		}
	}
	switch {
	case err == nil:
		return ""
	case errors.As(err, &damage):
		return fmt.Sprintf("the data directory is damaged: file %s, offset %d: %s. This node runs on "+
			"from memory, but may not start again with these files: check its disk and its free space",
			damage.File, damage.Offset, damage.Detail)
	}
	return fmt.Sprintf("cannot read the data directory: %v. This node runs on from memory, but may "+
		"not start again: check its disk", err)
}

// rewrite replaces the identity file, the log with its mark file (wal.Mark), and the snapshots. It
// may leave some old files in place, if the disk is full or the end of the log is not committed in
// time.
func (n *member) rewrite() error {
	if space := n.diskSpace(); space.Full() {
		return nil // a new segment would use up the disk space that is reserved for the log
	}
	n.savingIdentity.Lock()
	err := storage.SaveIdentity(n.dir, n.identity())
	n.savingIdentity.Unlock()
	if err != nil {
		return err
	}
	if name := n.config.Service; name != "" && storage.ReadService(n.dir) == "" {
		if err := storage.SaveService(n.dir, name); err != nil {
			return err
		}
	}
	if err := n.store.Reconcile(); err != nil {
		return err
	}
	last, err := n.store.Seal()
	if err != nil {
		return err
	}
	n.spare.ring()
	if m := n.missing.Load(); m != nil && !m.hasData {
		return nil
	}
	// Wait until the sealed log is applied, or its remainder if a new leader has truncated it.
	isApplied := func() bool {
		return n.point.Load().Point.Index >= uint64(min(last, n.seen.Load().status.LastIndex))
	}
	if last > 0 && n.await(isApplied) {
		n.applier.snapshots.with((*host.Snapshots).Damaged)
		n.await(func() (saved bool) {
			n.applier.wake()
			n.applier.snapshots.with(func(s *host.Snapshots) { saved = s.Idle() })
			return saved
		})
	}
	return n.store.DropOld()
}

// await polls done for up to rewriteTimeout, and reports whether it became true.
func (n *member) await(done func() bool) bool {
	for deadline := time.Now().Add(rewriteTimeout); !done(); {
		if time.Now().After(deadline) || !ctxtime.Sleep(n.ctx, rewritePoll) {
			return false
		}
	}
	return true
}

// pacedDir limits reads to scrubBytesPerSecond, and fails them once the node stops. It also fails
// them while files are missing, so that a long scrub does not delay the rewrite.
type pacedDir struct {
	disk.Dir
	node *member
}

func (d pacedDir) OpenRead(name string) (disk.File, error) {
	f, err := d.Dir.OpenRead(name)
	if err != nil {
		return nil, err
	}
	return &pacedFile{File: f, node: d.node}, nil
}

type pacedFile struct {
	disk.File
	node *member
	owed time.Duration // the sleep that the reads since the last sleep require
}

func (f *pacedFile) ReadAt(b []byte, off int64) (int, error) {
	if f.owed >= 10*time.Millisecond {
		if f.node.missing.Load() != nil || !ctxtime.Sleep(f.node.ctx, f.owed) {
			return 0, errClosed
		}
		f.owed = 0
	}
	f.owed += time.Duration(len(b)) * time.Second / scrubBytesPerSecond
	return f.File.ReadAt(b, off)
}
