package child

import (
	"os"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// This file finds the job of a process that has lost its tag (see tag_linux.go). That happens when
// the process resets its resource limits, as pam_limits does under su and runuser.
//
// The first way is to look for an ancestor that belongs to a job. An orphan has no such ancestor,
// so the second way is to look for a job's Command.Mark in the orphan's environment.
//
// If the mark is gone too, the orphan may belong to any job that was running when the orphan
// started. It is attributed to the last of these jobs to end, so that stopping it cannot affect a
// job that is still running.

// jobStarts holds the start time, in ticks since boot, of each running job that has a tag. reapMu
// guards it.
var jobStarts = map[*group]uint64{}

// inheritedGroups returns the process groups that belong to no job: the group of this process, and
// the groups of any descendants that it had before its first job.
var inheritedGroups = sync.OnceValue(func() []int {
	return append(descendantGroups(), unix.Getpgrp())
})

// tick is the unit of the start times in /proc, which count from the boot.
const tick = 10 * time.Millisecond

// register records that a job is about to start, and returns the function that records its end.
func (g *group) register() (unregister func()) {
	inheritedGroups()
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now)
	reapMu.Lock()
	defer reapMu.Unlock()
	jobStarts[g] = uint64(now.Nano() / int64(tick))
	return func() {
		reapMu.Lock()
		defer reapMu.Unlock()
		delete(jobStarts, g)
	}
}

// ownsUntagged reports whether a process without a tag belongs to the job. The caller holds reapMu.
func (g *group) ownsUntagged(pid int) bool {
	for pid > 1 && pid != os.Getpid() {
		if tag := tagOf(pid); tag != 0 {
			return tag == g.tag
		}
		s, err := readProc(pid, procfs.Proc.Stat)
		switch {
		case err != nil:
			return false
		case slices.Contains(g.live, s.PGRP):
			return true
		case s.PPID == os.Getpid():
			return g.ownsOrphan(pid, s)
		}
		pid = s.PPID
	}
	return false
}

// ownsOrphan reports whether process pid belongs to the job. The process has no tag, and its parent
// is this process.
func (g *group) ownsOrphan(pid int, s procfs.ProcStat) bool {
	if slices.Contains(inheritedGroups(), s.PGRP) {
		return false
	}
	environment, _ := readProc(pid, procfs.Proc.Environ)
	if g.mark != "" && slices.Contains(environment, g.mark) {
		return true
	}
	for other, start := range jobStarts {
		if other != g && start <= s.Starttime {
			return false
		}
	}
	start, isRunning := jobStarts[g]
	return isRunning && start <= s.Starttime
}
