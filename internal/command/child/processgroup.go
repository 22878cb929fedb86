package child

import (
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"
)

// killTimeout limits the wait for a process that survives SIGKILL, because it hangs in the kernel
// or belongs to another user.
const killTimeout = time.Second

// group is the process group of a command.
type group struct {
	id      int                     // equals the process ID of the group's leader
	exited  chan syscall.WaitStatus // receives the leader's status when it ends
	stopped chan syscall.Signal     // receives the signal that has suspended the leader
	files   []*os.File              // open until the command has ended
	flush   func()                  // see teeStderr; may be nil

	// find returns the IDs of the process groups of the command's descendants, if the system can list
	// them. If a descendant has joined a group that is not the command's, find returns its negated
	// process ID instead, so that a signal reaches only that process.
	find func() []int
	live []int  // the groups that had members at the last check
	tag  uint64 // on Linux, identifies the processes of a job; 0 for none
	mark string // see Command.Mark

	unregister func() // undoes what track or startTied has recorded; may be nil
}

var (
	// groupsMu is held while a process starts, so that it is not reaped before it is registered.
	groupsMu sync.Mutex
	groups   = map[int]*group{} // by ID, until the group's leader has ended
	// reapMu keeps reap from running while /proc is listed. If an orphan forks and exits during the
	// listing, the listing may miss the new child. The orphan itself then remains in it as a zombie,
	// so the command does not seem to have ended.
	reapMu sync.Mutex
)

// discarded receives the signals that would suspend this process. A suspended supervisor could not
// stop its commands in time. The signals are caught rather than ignored, because commands would
// inherit an ignored signal.
var discarded = make(chan os.Signal, 1)

// startReaper starts the goroutine that reaps all children of this process. These include the
// adopted orphans of commands. On a system whose init does not reap orphans, their zombies would
// otherwise keep a process group alive.
var startReaper = sync.OnceFunc(func() {
	adoptOrphans()
	signal.Notify(discarded, syscall.SIGTSTP)
	changed := make(chan os.Signal, 1)
	signal.Notify(changed, syscall.SIGCHLD)
	go func() {
		for range changed {
			reap()
		}
	}()
})

func reap() {
	groupsMu.Lock()
	defer groupsMu.Unlock()
	reapMu.Lock()
	defer reapMu.Unlock()
	for {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WUNTRACED, nil)
		switch g := groups[pid]; {
		case pid <= 0:
			return
		case g == nil:
		case status.Exited() || status.Signaled():
			delete(groups, pid)
			g.exited <- status
		case status.Stopped() && len(g.stopped) == 0:
			g.stopped <- status.StopSignal()
		}
	}
}

// start starts cmd as the leader of the process group, and registers the group for reap. The caller
// holds groupsMu.
func (g *group) start(cmd *exec.Cmd) error {
	startReaper()
	if err := cmd.Start(); err != nil {
		return err
	}
	g.id, g.live = cmd.Process.Pid, []int{cmd.Process.Pid}
	groups[g.id] = g
	return cmd.Process.Release()
}

func (g *group) close() {
	for _, f := range g.files {
		f.Close()
	}
	if g.flush != nil {
		g.flush()
	}
	if g.unregister != nil {
		g.unregister()
	}
}

// signal sends s only to the process group that the command leads, as a terminal would.
func (g *group) signal(s syscall.Signal) { _ = syscall.Kill(-g.id, s) }

// signalAll sends s once to each process group of the command, followed by SIGCONT in case the
// group is suspended.
func (g *group) signalAll(s syscall.Signal) {
	send := func(id int) {
		_ = syscall.Kill(-id, s)
		_ = syscall.Kill(-id, syscall.SIGCONT)
	}
	for _, id := range g.live {
		send(id)
	}
	for _, id := range g.discover() {
		send(id)
	}
}

// discover adds to g.live the process groups that the command has formed since the last check, and
// returns them.
func (g *group) discover() (added []int) {
	for _, id := range g.find() {
		if !slices.Contains(g.live, id) {
			g.live = append(g.live, id)
			added = append(added, id)
		}
	}
	return added
}

// alive reports whether any process of the command is left. It searches for further process groups
// only when all known ones are empty.
func (g *group) alive() bool {
	g.live = slices.DeleteFunc(g.live, func(id int) bool {
		return syscall.Kill(-id, 0) == syscall.ESRCH
	})
	if len(g.live) == 0 {
		g.live = g.find()
	}
	return len(g.live) > 0
}

// end sends SIGTERM to all processes of the command, and waits for them to exit. The function left
// returns how much longer they may take. When that time is up, end sends SIGKILL.
func (g *group) end(left func() time.Duration) {
	// Find all groups before sending the signal. A process without a tag is matched to its job through
	// its parent, which the signal may end.
	g.discover()
	g.signalAll(syscall.SIGTERM)
	for began := time.Now(); g.alive() && left() > 0; {
		time.Sleep(min(left(), pollInterval(time.Since(began))))
	}
	for began := time.Now(); g.alive() && time.Since(began) < killTimeout; {
		g.signalAll(syscall.SIGKILL)
		time.Sleep(pollInterval(time.Since(began)))
	}
}

// pollInterval returns the delay before the next check of a process group. The delay grows with the
// time already waited. Polling is necessary because no system call waits for a group to become
// empty.
func pollInterval(waited time.Duration) time.Duration {
	return min(time.Millisecond+waited/4, 50*time.Millisecond)
}
