package languages

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// Go's Client.Lock, `drystone lock` around Python, and Node's withLock compete for one lock. While
// each of them holds it, the holder is killed and stalled, and so is the leader. No two holders
// overlap, and the tokens rise.
func TestSharedLock(t *testing.T) {
	t.Parallel()
	nodePackage(t)
	c := &lockContest{
		t: t, journal: newGroupJournal(t), barriers: t.TempDir(), holders: map[string]*worker{},
		cluster: e2e.StartUpgraded(t, proc.Options{Flags: []string{"--election", proc.DefaultElection}}),
	}
	faults := []func(kind string){c.killHolder, c.stallHolder, c.killLeader, c.stallLeader}
	for _, inject := range faults {
		for _, kind := range lockHolderKinds {
			c.raiseBarrier(kind)
			inject(kind)
		}
	}
	for _, kind := range lockHolderKinds {
		c.awaitNextHolder(kind)
	}

	confirmed := map[string]int{}
	var token uint64
	for _, run := range c.journal.runs {
		if !run.isHeld {
			continue // It may have recorded its start after it had lost the lock.
		}
		if run.lease <= token {
			t.Errorf("%+v follows a holder with the token %d", *run, token)
		}
		token = run.lease
		confirmed[run.worker]++
	}
	overlaps := findOverlaps(c.journal.runs, func(run *groupRun) bool { return run.isHeld })
	groupVerdict{overlaps: overlaps}.wantNoViolation(t)
	t.Logf("%d holders through %d faults, of which %v have kept the lock to their end; %d overlaps",
		len(c.journal.runs), len(faults)*len(lockHolderKinds), confirmed, len(overlaps))
}

// lockContest is a cluster with one process of each kind that holds the lock or waits for it.
type lockContest struct {
	t        *testing.T
	cluster  *proc.Cluster
	journal  *groupJournal
	barriers string             // a directory with the barrier of each kind
	holders  map[string]*worker // by kind
}

// await waits for a condition, and meanwhile replaces each holder that has exited.
func (c *lockContest) await(condition string, done func() bool) {
	c.t.Helper()
	poll.Eventually(c.t, condition, func() bool {
		for _, kind := range lockHolderKinds {
			c.replaceExited(kind)
		}
		c.journal.update()
		return done()
	}, poll.Every(20*time.Millisecond))
}

func (c *lockContest) replaceExited(kind string) {
	if w := c.holders[kind]; w != nil {
		if !e2e.IsClosed(w.exited) {
			return
		}
		if status := w.command.ProcessState.ExitCode(); status != 0 && status != lostStatus {
			c.t.Fatalf("the holder in %s has exited with status %d:\n%s", kind, status, w.logTail())
		}
	}
	env := plainEnvironment(c.cluster.URLs()...)
	c.holders[kind] = startLockHolder(c.t, env, kind, c.journal.path, filepath.Join(c.barriers, kind))
}

// raiseBarrier waits until a holder of a kind has the lock, and waits at its barrier.
func (c *lockContest) raiseBarrier(kind string) {
	previous := c.holders[kind]
	if previous != nil && strings.Contains(previous.log(), barrierLine) {
		c.await("the last victim exits", func() bool { return c.holders[kind] != previous })
	}
	must(c.t, os.WriteFile(filepath.Join(c.barriers, kind), nil, 0o600))
	c.await(kind+" holds the lock", func() bool {
		return strings.Contains(c.holders[kind].log(), barrierLine)
	})
}

func (c *lockContest) lowerBarrier(kind string) {
	must(c.t, os.Remove(filepath.Join(c.barriers, kind)))
}

// awaitNextHolder waits until a further holder of one of the kinds has kept the lock to its end.
func (c *lockContest) awaitNextHolder(kinds ...string) {
	c.journal.update()
	before := len(c.journal.runs)
	c.await("the lock passes on", func() bool {
		return slices.ContainsFunc(c.journal.runs[before:], func(run *groupRun) bool {
			return run.isHeld && slices.Contains(kinds, run.worker)
		})
	})
}

func (c *lockContest) killHolder(kind string) {
	w := c.holders[kind]
	delete(c.holders, kind)
	_ = w.command.Process.Kill() // On a busy machine, it may have lost the lock and exited.
	<-w.exited
	c.lowerBarrier(kind)
	c.awaitNextHolder(lockHolderKinds...)
}

// stallHolder lets a holder finish its work after the lock has passed on. It must notice the loss.
func (c *lockContest) stallHolder(kind string) {
	w := c.holders[kind]
	_ = w.command.Process.Signal(syscall.SIGSTOP) // as in killHolder
	c.awaitNextHolder(lockHolderKinds...)
	c.lowerBarrier(kind)
	_ = w.command.Process.Signal(syscall.SIGCONT)
	w.wantExit(lostStatus)
}

// killLeader lets a holder release the lock during an election.
func (c *lockContest) killLeader(kind string) {
	leader := c.cluster.WaitLeader()
	leader.Kill()
	c.lowerBarrier(kind)
	c.awaitNextHolder(lockHolderKinds...)
	leader.Start()
	c.cluster.WaitReady()
}

// stallLeader lets a holder release the lock while the leader accepts connections, but hangs.
func (c *lockContest) stallLeader(kind string) {
	leader := c.cluster.WaitLeader()
	leader.Pause()
	c.lowerBarrier(kind)
	c.awaitNextHolder(lockHolderKinds...)
	leader.Resume()
	c.cluster.WaitReady()
}
