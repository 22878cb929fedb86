package child

import (
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// A command's descendants can form process groups of their own, as timeout(1) and `set -m` do.
// These groups stay in the session that the command shares with this process. This process adopts
// orphans, and so remains an ancestor of all the descendants. An interactive command runs alone, so
// ancestry is enough to identify its processes. Jobs run side by side, so each job also has a tag
// that its processes inherit (tag_linux.go).

// processes caches the latest listing of all processes in /proc. reapMu guards it.
var processes struct {
	// dir is /proc. It stays open, so that a command can be stopped even if no descriptor is free.
	dir     *os.File
	began   time.Time
	byOwner map[uint64][]int // process IDs, by the tag or session that ownerOf returns
}

// track sets g.find for a command that is about to start with attr.
func (g *group) track(attr *syscall.SysProcAttr, interactive bool) error {
	if err := openProc(); err != nil {
		return err
	}
	switch {
	case interactive:
		// This process may have inherited children from a shell, as with `lock … > >(tee log)`. They do
		// not belong to the command, so leave out their groups.
		inherited := append(descendantGroups(), unix.Getpgrp())
		g.find = func() []int {
			return slices.DeleteFunc(descendantGroups(), func(id int) bool {
				return slices.Contains(inherited, id)
			})
		}
	case supportsTags():
		g.tag = newTag()
		g.unregister = g.register()
		g.find = func() []int { return g.jobGroups(g.tag) }
	default:
		// Tags are not supported, so start the job in a session of its own, and identify its processes by
		// the session ID. The job then loses the terminal, and cannot call setpgid(2).
		attr.Setpgid = false
		attr.Setsid = true
		g.find = func() []int { return g.jobGroups(uint64(g.id)) }
	}
	return nil
}

func openProc() (err error) {
	reapMu.Lock()
	defer reapMu.Unlock()
	if processes.dir == nil {
		processes.dir, err = os.Open("/proc")
	}
	if errors.Is(err, os.ErrNotExist) {
		return errNoProc
	}
	return err
}

// ownSession is the session of this process.
var ownSession, _ = unix.Getsid(0)

// ownerOf returns the value that identifies the job of process pid. That is the process's tag if it
// has one and is in the same session as this process. Otherwise it is the process's session ID,
// which is lower than every tag. exists is false if the process is gone.
func ownerOf(pid int) (owner uint64, exists bool) {
	session, err := unix.Getsid(pid)
	if err != nil {
		return 0, false
	}
	if session == ownSession {
		if tag := tagOf(pid); tag != 0 {
			return tag, true
		}
	}
	return uint64(session), true
}

// jobGroups returns the IDs of the process groups that a job's processes are in. For a process in a
// group that is not the job's, it returns the negated process ID (see group.find). owner is the
// job's tag or session ID.
func (g *group) jobGroups(owner uint64) (ids []int) {
	if !hasChildren() {
		return nil
	}
	called := time.Now()
	groupsMu.Lock()
	reapMu.Lock()
	defer reapMu.Unlock()
	isEmpty := g.hasNoProcess()
	groupsMu.Unlock() // other jobs may start during the listing
	if !isEmpty {
		ids = g.listedGroups(owner, called)
	}
	if len(ids) == 0 && len(g.live) == 0 {
		// The job has ended. Record that before releasing reapMu, or two jobs that end together could
		// each attribute an orphan to the other, and neither would stop it.
		delete(jobStarts, g)
	}
	return ids
}

// listedGroups returns the result of jobGroups from a listing of all processes that began after the
// time called. The caller holds reapMu.
func (g *group) listedGroups(owner uint64, called time.Time) (ids []int) {
	// Reuse the cached listing if another job began it late enough, so that jobs that end together
	// read /proc only once. But list again if one of this job's candidates has been reaped since,
	// because it may have left a child that the listing lacks.
	if !processes.began.After(called) || slices.ContainsFunc(g.candidates(owner), isGone) {
		listProcesses()
	}
	for _, pid := range g.candidates(owner) {
		id, err := unix.Getpgid(pid)
		if err != nil || !g.owns(owner, pid) {
			continue
		}
		if id <= 1 || id == unix.Getpgrp() || !g.owns(owner, id) && !isGone(id) {
			id = -pid // Signal only pid, because its group may include the worker or another job.
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// candidates returns the listed processes that may belong to a job. The caller holds reapMu.
func (g *group) candidates(owner uint64) []int {
	if g.tag == 0 {
		return processes.byOwner[owner]
	}
	return slices.Concat(processes.byOwner[owner], processes.byOwner[uint64(ownSession)])
}

// owns reports whether a process exists and belongs to a job. The caller holds reapMu.
func (g *group) owns(owner uint64, pid int) bool {
	current, exists := ownerOf(pid)
	if exists && g.tag != 0 && current == uint64(ownSession) {
		return g.ownsUntagged(pid)
	}
	return exists && current == owner
}

// descendantGroups returns the process groups of those descendants of this process that are still
// in its session.
func descendantGroups() (ids []int) {
	if !hasChildren() {
		return nil
	}
	reapMu.Lock()
	defer reapMu.Unlock()
	for _, pid := range processIDs() {
		id, _ := unix.Getpgid(pid)
		session, _ := unix.Getsid(pid)
		if id > 1 && session == ownSession && !slices.Contains(ids, id) && isDescendant(pid) {
			ids = append(ids, id)
		}
	}
	return ids
}

// hasOnlyZombies reports whether the command's remaining processes have all exited, and only keep
// their groups alive because nothing has reaped them. This process cannot reap a child of a daemon.
func (g *group) hasOnlyZombies() bool {
	g.discover()
	reapMu.Lock()
	defer reapMu.Unlock()
	zombies := 0
	for _, pid := range processIDs() {
		id, err := unix.Getpgid(pid)
		if err != nil || !slices.Contains(g.live, id) && !slices.Contains(g.live, -pid) {
			continue
		}
		// The state is that of the main thread, which other threads can outlive.
		if s, _ := readProc(pid, procfs.Proc.Stat); s.State != "Z" || s.NumThreads != 1 {
			return false
		}
		zombies++
	}
	return zombies > 0 // with none, /proc may hide the processes
}

// hasChildren reports whether this process has a child. Without one, it has no descendant.
func hasChildren() bool {
	const peek = unix.WEXITED | unix.WNOHANG | unix.WNOWAIT
	return unix.Waitid(unix.P_ALL, 0, new(unix.Siginfo), peek, nil) != unix.ECHILD
}

func isGone(pid int) bool { return unix.Kill(pid, 0) == unix.ESRCH }

// listProcesses reads /proc again into the variable processes. The caller holds reapMu.
func listProcesses() {
	processes.began = time.Now()
	processes.byOwner = map[uint64][]int{}
	for _, pid := range processIDs() {
		if owner, exists := ownerOf(pid); exists {
			processes.byOwner[owner] = append(processes.byOwner[owner], pid)
		}
	}
}

// isOwnProc reports whether /proc has the process IDs of this process's PID namespace.
func isOwnProc() bool {
	self, _ := os.Readlink("/proc/self")
	return self == strconv.Itoa(os.Getpid())
}

// readProc reads one of a process's files in /proc. It fails if the process is gone.
func readProc[T any](pid int, read func(procfs.Proc) (T, error)) (content T, err error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return content, err
	}
	return read(p)
}

// processIDs returns the IDs of all processes. Unlike procfs.AllProcs, it needs no free descriptor.
// The caller holds reapMu.
func processIDs() (pids []int) {
	if !isOwnProc() {
		return nil
	}
	_, _ = processes.dir.Seek(0, io.SeekStart)
	names, _ := processes.dir.Readdirnames(0)
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// isDescendant reports whether process pid is a descendant of this process.
func isDescendant(pid int) bool {
	for pid > 1 {
		s, _ := readProc(pid, procfs.Proc.Stat)
		if s.PPID == os.Getpid() {
			return true
		}
		pid = s.PPID
	}
	return false
}
