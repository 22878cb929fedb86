package torture

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
)

// stopPatience is how long a node may take to stop when it is asked to.
const stopPatience = 15 * time.Second

// node is one `drystone serve`. Its process may end and be started again.
type node struct {
	id         int
	peer, http string // addresses
	resp       string
	dir, log   string
	binary     string
	args       []string
	starter    process.Starter
	disk       *smallDisk // nil if its directory is on the disk of all
	onEnd      func(n *node, how string)

	mu      sync.Mutex
	process *process.Process // nil before the first start
	doomed  bool             // a fault or the end of the run ends the process
	claimed bool             // a fault uses it
	over    bool             // it is not started again
}

// start starts the process, and does not wait until it serves.
func (n *node) start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.over || n.process != nil && n.process.Running() {
		return nil
	}
	log, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(n.binary, n.args...)
	cmd.Args[0] = "drystone"
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "DRYSTONE_") // its settings are ours alone
	})
	n.doomed = false
	n.process, err = n.starter.Start(cmd, n.ended)
	if err != nil {
		return fmt.Errorf("cannot start node %d: %w", n.id, err)
	}
	return nil
}

// ended reports that the process ended by itself.
func (n *node) ended(err error) {
	n.mu.Lock()
	meant := n.doomed
	n.mu.Unlock()
	if !meant {
		n.onEnd(n, process.Ending(err)+n.lastWords())
	}
}

// lastWords returns the last lines of the log.
func (n *node) lastWords() string {
	text, err := os.ReadFile(n.log)
	if err != nil {
		return ""
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return "; its final log lines: " + strings.Join(lines[max(0, len(lines)-2):], " / ")
}

// doom notes that the process is about to be ended, and returns it; nil if none was started.
func (n *node) doom() *process.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.doomed = true
	return n.process
}

// kill ends the process with SIGKILL, and waits until it has ended.
func (n *node) kill() {
	if p := n.doom(); p != nil {
		_ = p.Kill() // fails only for a process of another user
	}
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
	killed, err := p.Stop(stopPatience)
	return err == nil && !killed
}

func (n *node) pause()  { n.signal(syscall.SIGSTOP) }
func (n *node) resume() { n.signal(syscall.SIGCONT) }

func (n *node) signal(sig syscall.Signal) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process != nil {
		_ = n.process.Signal(sig) // fails only for a process of another user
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
	return n.disk.save(filepath.Join(home, fmt.Sprintf("node-%d", n.id)))
}
