package torture

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/proof/launch"
)

// stopPatience is how long a node may take to stop when it is asked to.
const stopPatience = 15 * time.Second

// returnTimeout is how long a stopping node waits for a majority, to put undelivered items back.
const returnTimeout = 4 * time.Second

// node is one `drystone serve`. Its process may end and be started again.
type node struct {
	*launch.Node // mu guards its Process
	binary       string
	args         []string
	disk         *smallDisk // nil if its directory is on the disk of all
	onEnd        func(n *node, how string)

	mu      sync.Mutex
	doomed  bool // a fault or the end of the run ends the process
	claimed bool // a fault uses it
	over    bool // it is not started again

	started int               // processes so far
	killed  map[int]time.Time // by process: when it was killed, or timed out in its stop
}

// start starts the process, and does not wait until it serves.
func (n *node) start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.over || n.Running() {
		return nil
	}
	cmd := exec.Command(n.binary, n.args...)
	cmd.Args[0] = "drystone"
	n.doomed = false
	n.started++
	return n.Start(cmd, n.ended)
}

// ended reports that the process ended by itself.
func (n *node) ended(err error) {
	n.mu.Lock()
	meant := n.doomed
	n.mu.Unlock()
	if !meant {
		n.onEnd(n, process.Ending(err)+"; its final log lines: "+strings.Join(n.LastLines(2), " / "))
	}
}

// doom notes that the process is about to be ended, and returns it; nil if none was started.
func (n *node) doom() *process.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.doomed = true
	return n.Process
}

// kill ends the process with SIGKILL, and waits until it has ended.
func (n *node) kill() {
	if p := n.doom(); p != nil {
		_ = p.Kill() // fails only for a process of another user
		n.noteKill()
	}
}

func (n *node) noteKill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.killed == nil {
		n.killed = map[int]time.Time{}
	}
	n.killed[n.started] = time.Now()
}

// process returns the number of the node's latest process.
func (n *node) process() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.started
}

// killedAt returns when a process was killed or timed out in its stop, or the zero time.
func (n *node) killedAt(process int) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.killed[process]
}

// finish kills the process. It can't be started again.
func (n *node) finish() {
	n.mu.Lock()
	n.over = true
	n.mu.Unlock()
	n.kill()
}

// stop sends SIGTERM and waits for the end. ok is false if it had to kill the process.
func (n *node) stop() (ok bool) {
	p := n.doom()
	if p == nil {
		return true
	}
	began := time.Now()
	killed, err := p.Stop(stopPatience)
	if time.Since(began) >= returnTimeout {
		n.noteKill()
	}
	return err == nil && !killed
}

func (n *node) pause()  { n.signal(syscall.SIGSTOP) }
func (n *node) resume() { n.signal(syscall.SIGCONT) }

func (n *node) signal(sig syscall.Signal) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.Process != nil {
		_ = n.Process.Signal(sig) // fails only for a process of another user
	}
}

// claim reserves the node for a fault. It returns false if another fault uses it.
func (n *node) claim() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.claimed {
		return false
	}
	n.claimed = true
	return true
}

func (n *node) release() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.claimed = false
}

// keep copies the node's files from its small disk, if it has one, to a place that lasts longer
// than this process.
func (n *node) keep(home string) error {
	if n.disk == nil {
		return nil
	}
	return n.disk.save(filepath.Join(home, fmt.Sprintf("node-%d", n.ID)))
}
