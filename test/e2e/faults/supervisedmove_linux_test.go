package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// A worker and a lock holder that were given only the first node outlive the move of the cluster to
// three new nodes. So does the drystone that each job runs. The first node leaves last, so until
// then no failure makes the clients look for others.
func TestSupervisedMove(t *testing.T) {
	t.Parallel()
	t.Run("removed, then stopped", func(t *testing.T) {
		t.Parallel()
		m := startMove(t)
		for _, n := range slices.Backward(m.old) {
			m.remove(n)
		}
		m.awaitProgress()
		for _, n := range m.old {
			n.Kill()
		}
		m.finish()
	})
	t.Run("killed after a minute, then removed", func(t *testing.T) {
		slow.Nightly(t)
		t.Parallel()
		m := startMove(t)
		time.Sleep(time.Minute)
		for _, n := range slices.Backward(m.old) {
			n.Kill()
			m.remove(n)
		}
		m.awaitProgress()
		m.finish()
	})
}

// move is a cluster of three old and three new voters, with a worker and a lock holder.
type move struct {
	*workshop
	old         []*proc.Node
	jobs        int
	stopClients func()
}

func startMove(t *testing.T) *move {
	c := proc.Start(t, proc.Options{})
	w := &workshop{lined: &lined{Cluster: c}, t: t, dir: t.TempDir(), binary: proc.Binary(t)}
	m := &move{workshop: w, old: slices.Clone(c.Nodes)}
	first := c.Node(1)
	worker := w.spawn("--endpoints", first.URL(), "work", "jobs", "--max-deliveries", "1", "--",
		"sh", "-c", `read job; "$0" push results $job >/dev/null && echo $job >>done`, w.binary)
	holder := w.spawn("--endpoints", first.URL(), "lock", "l", "--", "sh", "-c",
		"echo yes >held; until [ -e end ]; do sleep 0.1; done")
	m.stopClients = func() {
		w.check(os.WriteFile(filepath.Join(w.dir, "end"), nil, 0o600))
		w.check(holder.Wait())
		w.check(worker.Process.Signal(syscall.SIGTERM))
		w.check(worker.Wait())
	}
	w.client = e2e.NewClient(t, proc.Timeout, first.URL())
	m.awaitJob()
	w.await("the lock is held", func() bool { return len(w.lines("held")) > 0 })
	for range 3 {
		c.Join(first.Peer).WaitReady()
	}
	first.WaitStatus("six voters", func(s api.Status) bool {
		isLearner := func(m api.MemberStatus) bool { return !m.Voter }
		return len(s.Members) == 6 && !s.Joint && !slices.ContainsFunc(s.Members, isLearner)
	})
	w.client = e2e.NewClient(t, proc.Timeout, c.URLs()[3:]...)
	return m
}

func (m *move) remove(n *proc.Node) {
	poll.Succeeds(m.t, fmt.Sprint("the removal of node ", n.ID), func() error {
		_, err := m.client.RemoveMember(m.t.Context(), n.ID)
		return err
	})
}

func (m *move) awaitJob() {
	m.jobs++
	m.push(fmt.Sprint("job", m.jobs, "-"), 1)
	m.await("the worker runs a job", func() bool { return m.done() == m.jobs })
}

// awaitProgress waits until the worker has run another job, and the holder has renewed its lock.
func (m *move) awaitProgress() {
	revision := func() string {
		v, err := m.client.Get(m.t.Context(), "l", client.ReadOptions{})
		m.check(err)
		return v.Revision
	}
	before := revision()
	m.awaitJob()
	m.await("the lock is renewed", func() bool { return revision() != before })
}

func (m *move) finish() {
	m.awaitJob()
	m.stopClients()
	_, err := m.client.Get(m.t.Context(), "l", client.ReadOptions{})
	if !errors.Is(err, client.ErrNoSuchKey) {
		m.t.Errorf("the lock was not released: %v", err)
	}
	m.wantNoneDead()
	members, err := m.client.Members(m.t.Context(), client.ReadOptions{})
	m.check(err)
	var ids []uint64
	for _, member := range members.Members {
		ids = append(ids, member.ID)
	}
	if !slices.Equal(ids, []uint64{4, 5, 6}) {
		m.t.Errorf("the members are %v", ids)
	}
	m.t.Logf("the members are %v; %d of %d jobs ran, and the worker and the lock holder exited with 0",
		ids, m.done(), m.jobs)
}
