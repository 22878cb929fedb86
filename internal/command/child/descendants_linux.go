package child

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// A command's descendants can form process groups of their own, as timeout(1) and `set -m` do, but
// these stay in its session. A job has a session to itself. An interactive command shares the
// session of this process, which adopts its orphans, and so remains the ancestor of them all.

// processes is the latest list of all processes, guarded by reapMu.
var processes struct {
	dir       *os.File // stays open, so that a command can be ended without a free descriptor
	began     time.Time
	bySession map[int][]int
}

// newFinder returns group.find for a command that is about to start.
func newFinder(ownSession bool) (func(leader int) []int, error) {
	if err := openProc(); err != nil {
		return nil, err
	}
	if ownSession {
		return func(leader int) []int { return groupsIn(leader, func(int) bool { return true }) }, nil
	}
	// This process may have inherited children from a shell, as with `lock … > >(tee log)`.
	session, _ := unix.Getsid(0)
	foreign := append(groupsIn(session, isDescendant), unix.Getpgrp())
	return func(int) []int {
		return slices.DeleteFunc(groupsIn(session, isDescendant), func(id int) bool {
			return slices.Contains(foreign, id)
		})
	}, nil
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

// groupsIn returns the groups of a session's matching processes. Concurrent calls share a list.
func groupsIn(session int, matches func(pid int) bool) (ids []int) {
	const peek = unix.WEXITED | unix.WNOHANG | unix.WNOWAIT
	if unix.Waitid(unix.P_ALL, 0, new(unix.Siginfo), peek, nil) == unix.ECHILD {
		return nil // no child, so no descendant
	}
	called := time.Now()
	reapMu.Lock()
	defer reapMu.Unlock()
	// A member that was reaped after the list was made may have left a child that is not in it.
	if !processes.began.After(called) || slices.ContainsFunc(processes.bySession[session], isGone) {
		listProcesses()
	}
	for _, pid := range processes.bySession[session] {
		id, _ := unix.Getpgid(pid)
		now, _ := unix.Getsid(pid)
		if id > 1 && now == session && !slices.Contains(ids, id) && matches(pid) {
			ids = append(ids, id)
		}
	}
	return ids
}

func isGone(pid int) bool { return unix.Kill(pid, 0) == unix.ESRCH }

func listProcesses() {
	processes.began, processes.bySession = time.Now(), map[int][]int{}
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return // this /proc has the numbers of another PID namespace
	}
	_, _ = processes.dir.Seek(0, io.SeekStart)
	names, _ := processes.dir.Readdirnames(0)
	for _, name := range names {
		if pid, err := strconv.Atoi(name); err == nil {
			session, _ := unix.Getsid(pid)
			processes.bySession[session] = append(processes.bySession[session], pid)
		}
	}
}

// isDescendant reports whether this process is an ancestor of another.
func isDescendant(pid int) bool {
	for pid > 1 {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // PID (NAME) STATE PARENT …
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) < 2 {
			return false
		}
		if pid, _ = strconv.Atoi(string(fields[1])); pid == os.Getpid() {
			return true
		}
	}
	return false
}
