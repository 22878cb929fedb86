package languages

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

const poolSize = 4

var poolQueues = []string{"mails", "default", "bulk"}

// No task is lost and no process is left through kills of leaders, workers and the supervisor, and
// a deploy. These tests wait for the leases of the killed workers.
func TestDjangoPoolLosesNoTask(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	newDjangoPool(t, 0).runThroughFaults()
}

// Process 1 of a container receives only the signals that it handles, and inherits all orphans.
func TestDjangoPoolAsProcessOne(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	probe := exec.Command("true")
	probe.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	if probe.Run() != nil {
		slow.Lacks(t, "root, for namespaces")
	}
	newDjangoPool(t, syscall.CLONE_NEWPID).runThroughFaults()
}

// djangoPool is drystone_work --processes, with its cluster and its database.
type djangoPool struct {
	*djangoProject
	cluster    *proc.Cluster
	client     *client.Client
	db         *postgres
	cloneFlags uintptr // the supervisor's new namespaces
	supervisor *worker
	enqueued   int // the number of tasks so far, which is also the last task's argument
}

func newDjangoPool(t *testing.T, cloneFlags uintptr) *djangoPool {
	needDjango(t)
	p := &djangoPool{cloneFlags: cloneFlags, db: startPostgres(t)}
	p.db.query("CREATE TABLE runs (number int, pid int)")
	p.cluster = e2e.StartUpgraded(t, proc.Options{Nodes: 3})
	p.client = e2e.NewClient(t, time.Minute, p.cluster.URLs()...)
	p.djangoProject = newDjangoProject(t, p.cluster.URLs()...)
	p.env = append(p.env, p.db.env()...)
	p.env = append(p.env, "DJANGO_SETTINGS_MODULE=pool_settings")
	return p
}

func (p *djangoPool) runThroughFaults() {
	isProcessOne := p.cloneFlags != 0
	p.start("old")
	for range 2 {
		p.killLeader()
		p.killWorkers()
	}

	held, release := p.holdWorkers()
	p.enqueueBatch("plain")
	must(p.t, p.supervisor.command.Process.Kill())
	p.supervisor.wantExit(-1)
	release()
	poll.Eventually(p.t, "the killed supervisor's workers exit", func() bool {
		return len(p.listProcesses()) == 0
	}, poll.Report(func() any { return p.listProcesses() }))
	if !isProcessOne { // The kernel kills all processes of a namespace with the first.
		p.wantFinished(held)
	}
	p.start("old")
	p.awaitAllTasks()

	if isProcessOne {
		p.killOrphans(p.leaveOrphans())
		p.leaveOrphans() // The stop must not wait for these.
	}
	held, release = p.holdWorkers()
	p.enqueueBatch("plain")
	p.supervisor.beginStop(syscall.SIGTERM)
	release()
	p.wantCleanExit()
	p.wantFinished(held)
	p.enqueueBatch("added")
	p.start("new")
	p.killLeader()
	p.awaitAllTasks()
	p.supervisor.beginStop(syscall.SIGTERM)
	p.wantCleanExit()
	p.t.Logf("%d tasks, %s runs", p.enqueued, p.db.query("SELECT count(*) FROM runs"))
}

// start starts the supervisor of a release in a process group, which its descendants inherit.
func (p *djangoPool) start(release string) {
	command := p.command(release, "-m", "django", "drystone_work")
	command.Args = append(command.Args, poolQueues...)
	command.Args = append(command.Args, "--lease=5", "--processes="+strconv.Itoa(poolSize))
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Cloneflags: p.cloneFlags}
	p.supervisor = startProcess(p.t, command)
	p.t.Cleanup(func() {
		if p.supervisor.command == command && len(p.listProcesses()) > 0 {
			_ = syscall.Kill(-command.Process.Pid, syscall.SIGKILL) // they may have exited
		}
	})
}

// enqueue enqueues a task of pool_tasks.py in the next of the queues.
func (p *djangoPool) enqueue(task string, args ...any) {
	p.enqueued++
	job, err := json.Marshal(map[string]any{
		"task": "pool_tasks." + task, "id": strconv.Itoa(p.enqueued),
		"args": append([]any{p.enqueued}, args...), "kwargs": struct{}{},
	})
	must(p.t, err)
	stack := poolQueues[p.enqueued%len(poolQueues)]
	_, err = e2e.PushValue(p.client, stack, string(job), client.WriteOptions{})
	must(p.t, err)
}

func (p *djangoPool) enqueueBatch(task string) {
	for range 60 {
		p.enqueue(task)
	}
}

// holdWorkers waits until a full pool is within tasks, which last until release is called. It
// returns the number of the task for each worker's process ID.
func (p *djangoPool) holdWorkers() (held map[int]string, release func()) {
	folder := p.t.TempDir()
	for range poolSize {
		p.enqueue("hold", folder)
	}
	held = map[int]string{}
	poll.Eventually(p.t, "each worker runs a task", func() bool {
		links, err := os.ReadDir(folder)
		must(p.t, err)
		for _, link := range links {
			pid, err := strconv.Atoi(link.Name())
			must(p.t, err)
			held[pid], err = os.Readlink(filepath.Join(folder, link.Name()))
			must(p.t, err)
		}
		return len(held) == poolSize
	}, poll.Within(2*time.Minute), poll.Report(func() any { return held }))
	return held, func() { must(p.t, os.Rename(folder, folder+".released")) }
}

// wantFinished fails the test unless each of the workers has run its task to the end.
func (p *djangoPool) wantFinished(held map[int]string) {
	for pid, number := range held {
		const query = "SELECT count(*) FROM runs WHERE pid = %d AND number = %s"
		if p.db.query(fmt.Sprintf(query, pid, number)) == "0" {
			p.t.Errorf("worker %d has not finished task %s", pid, number)
		}
	}
}

// killLeader kills the leader while the workers have a backlog. No worker may end because of it.
func (p *djangoPool) killLeader() {
	before, release := p.holdWorkers()
	p.enqueueBatch("plain")
	leader := p.cluster.WaitLeader()
	release()
	leader.Kill()
	p.enqueueBatch("plain")
	leader.Start()
	p.awaitAllTasks()
	running := p.listProcesses()
	for pid := range before {
		if running[pid] == "" {
			p.t.Errorf("worker %d has ended during the failover", pid)
		}
	}
}

// killWorkers kills half of the workers within their tasks. The others must finish theirs.
func (p *djangoPool) killWorkers() {
	held, release := p.holdWorkers()
	p.enqueueBatch("plain")
	for _, pid := range slices.Sorted(maps.Keys(held))[:poolSize/2] {
		must(p.t, syscall.Kill(pid, syscall.SIGKILL))
		p.awaitCollected(pid)
		delete(held, pid)
	}
	release()
	p.awaitAllTasks()
	p.wantFinished(held)
}

// leaveOrphans returns the IDs of processes that tasks have started and left behind.
func (p *djangoPool) leaveOrphans() (orphans []int) {
	const count = 3
	for range count {
		p.enqueue("leave_orphan")
	}
	p.awaitAllTasks()
	poll.Eventually(p.t, "the orphans run", func() bool {
		running := p.listProcesses()
		maps.DeleteFunc(running, func(_ int, name string) bool { return name != "sleep" })
		orphans = slices.Collect(maps.Keys(running))
		return len(orphans) >= count
	})
	return orphans
}

// killOrphans fails the test unless the supervisor collects the orphans once they have ended.
func (p *djangoPool) killOrphans(orphans []int) {
	for _, pid := range orphans {
		must(p.t, syscall.Kill(pid, syscall.SIGKILL))
		p.awaitCollected(pid)
	}
}

// awaitCollected waits until a process is gone, and not even a zombie.
func (p *djangoPool) awaitCollected(pid int) {
	poll.Eventually(p.t, fmt.Sprintf("the supervisor collects process %d", pid), func() bool {
		return syscall.Kill(pid, 0) == syscall.ESRCH
	})
}

// awaitAllTasks waits until the queues are empty, and fails the test unless each task has run.
func (p *djangoPool) awaitAllTasks() {
	q := newQueue(p.t, p.cluster.WaitLeader())
	got := map[string]counts{}
	poll.Eventually(p.t, "all tasks are done", func() bool {
		done := 0
		for _, name := range poolQueues {
			got[name] = q.countsOf(name)
			done += got[name].Done
		}
		return done == p.enqueued
	}, poll.Within(2*time.Minute), poll.Report(func() any { return got }))
	if ran := p.db.query("SELECT count(DISTINCT number) FROM runs"); ran != fmt.Sprint(p.enqueued) {
		p.t.Fatalf("%s of %d tasks have run", ran, p.enqueued)
	}
}

// wantCleanExit waits for the status 0, and fails the test if a process outlives the supervisor.
func (p *djangoPool) wantCleanExit() {
	p.supervisor.wantExit(0)
	if left := p.listProcesses(); len(left) > 0 {
		p.t.Fatalf("the supervisor has left the processes %v", left)
	}
}

// listProcesses returns the names of the live processes in the project's folder, by their IDs.
func (p *djangoPool) listProcesses() map[int]string {
	project, err := os.Stat(p.dir)
	must(p.t, err)
	paths, err := filepath.Glob("/proc/[0-9]*")
	must(p.t, err)
	names := map[int]string{}
	for _, path := range paths {
		// Errors mean that the process has ended, or belongs to another user.
		if cwd, err := os.Stat(path + "/cwd"); err != nil || !os.SameFile(cwd, project) {
			continue
		}
		if name, err := os.ReadFile(path + "/comm"); err == nil {
			pid, err := strconv.Atoi(filepath.Base(path))
			must(p.t, err)
			names[pid] = strings.TrimSpace(string(name))
		}
	}
	return names
}
