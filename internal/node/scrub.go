package node

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

const (
	// scrubBytesPerSecond paces a scrub, so that the log's writes do not queue behind its reads.
	scrubBytesPerSecond = 32 << 20

	// scrubRetryDivisor: damage that remains is retried after this fraction of the interval, and
	// then after twice as long each time.
	scrubRetryDivisor = 1024

	// rewriteTimeout bounds each wait of a rewrite, for the applier and for the snapshot.
	rewriteTimeout = 10 * time.Minute
	rewritePoll    = 20 * time.Millisecond
)

// scrub reads the node's files once per Config.ScrubInterval. A running node has forgotten nothing,
// so it does not leave the cluster when it finds damage: it writes its files again from memory.
// That needs no other node, and costs the cluster no voter.
func (n *member) scrub() {
	interval := n.config.ScrubInterval
	backoff := interval / scrubRetryDivisor
	// The jitter keeps the nodes of a cluster from reading at the same time.
	for wait := interval; n.sleep(wait - rand.N(wait/10+1)); {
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

// scrubOnce reads the files, and rewrites them if they are damaged. It returns a warning, or "" if
// they are intact in the end.
func (n *member) scrubOnce() (warning string) {
	dir := pacedDir{n.dir, n}
	err := n.store.Scrub(dir)
	var damage *disk.DamageError
	if errors.As(err, &damage) && n.config.SelfRepair {
		n.config.Logger.Error("found damage in the data directory; rewriting the files from memory",
			"file", damage.File, "offset", damage.Offset, "cause", damage.Detail)
		if err := n.rewrite(); err != nil && !disk.IsFull(disk.Full(err)) {
			n.fail(fmt.Errorf("rewrite the damaged files: %w", err))
			return ""
		}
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

// rewrite replaces the identity, the mark, the log and the snapshots. It may leave some of them, if
// the disk is full or the end of the log is not committed in time.
func (n *member) rewrite() error {
	if space := n.diskSpace(); space.Full() {
		return nil // a new segment would use up the log's reserve
	}
	n.savingIdentity.Lock()
	err := storage.SaveIdentity(n.dir, n.identity())
	n.savingIdentity.Unlock()
	if err != nil {
		return err
	}
	last, err := n.store.Seal()
	if err != nil {
		return err
	}
	n.spare.ring()
	if last > 0 && n.await(func() bool { return n.point.Load().Point.Index >= uint64(last) }) {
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
		if time.Now().After(deadline) || !n.sleep(rewritePoll) {
			return false
		}
	}
	return true
}

// sleep waits for d. It returns false if the node stops first.
func (n *member) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-n.ctx.Done():
		return false
	}
}

// pacedDir limits reads to scrubBytesPerSecond, and fails them once the node stops.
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
	owed time.Duration // for the reads since the last sleep
}

func (f *pacedFile) ReadAt(b []byte, off int64) (int, error) {
	if f.owed >= 10*time.Millisecond {
		if !f.node.sleep(f.owed) {
			return 0, errClosed
		}
		f.owed = 0
	}
	f.owed += time.Duration(len(b)) * time.Second / scrubBytesPerSecond
	return f.File.ReadAt(b, off)
}
