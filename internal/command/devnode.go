package command

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/httpclient"
	"github.com/drystone-store/drystone/internal/logqueue"
	"github.com/drystone-store/drystone/internal/process"
	"github.com/drystone-store/drystone/internal/words"
)

// The states of a node of a dev cluster.
const (
	devRunning = "running"
	devPaused  = "paused"
	devStopped = "stopped" // by dev stop
	devKilled  = "killed"  // by dev kill
	devEnded   = "ended"   // by itself
)

// devNode is one node: a process that can end and start again.
type devNode struct {
	app     *App
	site    devSite
	dir     string // of the cluster
	args    []string
	starter process.Starter
	words   io.Writer // warnings, and what happens to it

	action sync.Mutex // one action at a time

	mu      sync.Mutex
	state   string
	detail  string           // how it ended
	process *process.Process // the newest; nil before the first start
	doomed  string           // the state that it is in once it has ended
	said    []string         // lines that are no log: why it ends
	cause   string           // the last of them that is an error
}

// devView is the state of a node as dev status shows it.
type devView struct {
	devSite
	State  string `json:"state"`
	PID    int    `json:"pid,omitempty"`
	Detail string `json:"detail,omitempty"`
}

func (n *devNode) view() devView {
	n.mu.Lock()
	defer n.mu.Unlock()
	v := devView{devSite: n.site, State: n.state, Detail: n.detail}
	if n.running() {
		v.PID = n.process.ID()
	}
	return v
}

// running says whether there is a process, paused or not. n.mu is held.
func (n *devNode) running() bool { return n.state == devRunning || n.state == devPaused }

func (n *devNode) alive() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running()
}

// start starts the process, and does not wait until it serves.
func (n *devNode) start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.running() {
		return Failed("node %d runs already (%s)", n.site.ID, n.state)
	}
	log, err := rotateLog(n.site.Log)
	if err != nil {
		return err
	}
	read, write, err := os.Pipe()
	if err != nil {
		log.Close()
		return Failed("no pipe for node %d: %s", n.site.ID, words.Cause(err))
	}
	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	cmd := exec.Command(self, n.args...)
	cmd.Args[0] = os.Args[0]
	cmd.Stdout, cmd.Stderr = write, write
	logged := make(chan struct{})
	started, err := n.starter.Start(cmd, func(err error) {
		<-logged // the node's last words come before the news that it has ended
		n.ended(err)
	})
	write.Close()
	if err != nil {
		read.Close()
		log.Close()
		return Failed("node %d can't be started: %s", n.site.ID, words.Cause(err))
	}
	n.process, n.state, n.detail, n.doomed, n.said, n.cause = started, devRunning, "", "", nil, ""
	go func() {
		defer close(logged)
		n.copyLog(log, read)
	}()
	return nil
}

func (n *devNode) ended(err error) {
	how := process.Ending(err)
	n.mu.Lock()
	unasked := n.doomed == ""
	n.detail, n.state = how, cmp.Or(n.doomed, devEnded)
	if unasked && n.cause != "" {
		n.detail += ": " + n.cause
	}
	n.mu.Unlock()
	if unasked {
		fmt.Fprintf(n.words, "node %d has ended by itself (%s); the others go on. "+
			"`drystone dev start %d%s` starts it again; its log is %s\n",
			n.site.ID, how, n.site.ID, n.app.dirFlag(n.dir), n.site.Log)
	}
}

// end ends the process, and waits until it has ended. The node is then in the given state:
// devKilled for SIGKILL, devStopped for SIGTERM.
func (n *devNode) end(state string) error {
	n.mu.Lock()
	if !n.running() {
		defer n.mu.Unlock()
		return n.notRunning()
	}
	n.doomed = state
	p := n.process
	n.mu.Unlock()
	if state == devKilled {
		return n.signalled(p.Kill())
	}
	const patience = stopPatience + 2*time.Second
	killed, err := p.Stop(patience)
	if killed {
		fmt.Fprintf(n.words, "node %d did not end within %v; it was killed\n", n.site.ID, patience)
	}
	return n.signalled(err)
}

// signalled returns the error of a signal as a message.
func (n *devNode) signalled(err error) error {
	if err == nil {
		return nil
	}
	return Failed("node %d (process %d) can't be signalled: %s", n.site.ID, n.process.ID(),
		words.Cause(err))
}

// notRunning says how it ended. n.mu is held.
func (n *devNode) notRunning() error {
	f := Failed("node %d isn't running: it is %s (%s)", n.site.ID, n.state, n.detail)
	return f.WithNext("`drystone dev start %d%s` starts it.", n.site.ID, n.app.dirFlag(n.dir))
}

// pause stops the process where it stands, or lets it go on.
func (n *devNode) pause(on bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	sig, state := syscall.SIGSTOP, devPaused
	if !on {
		sig, state = syscall.SIGCONT, devRunning
	}
	switch {
	case !n.running():
		return n.notRunning()
	case n.state == state:
		return Failed("node %d is %s already", n.site.ID, state)
	}
	if err := n.process.Signal(sig); err != nil {
		return n.signalled(err)
	}
	n.state = state
	return nil
}

// serves waits until the node answers over HTTP and has loaded its data, or has ended. It waits for
// at most stopPatience, even if the node still loads.
func (n *devNode) serves(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stopPatience)
	defer cancel()
	n.mu.Lock()
	ended := n.process.Done()
	n.mu.Unlock()
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for loads := false; ; {
		if s, err := httpclient.Status(ctx, "http://"+n.site.HTTP, ""); err == nil {
			if loads = s.Loads(); !loads {
				return nil
			}
		}
		select {
		case <-look.C:
		case <-ended:
			return n.endedAtStart()
		case <-ctx.Done():
			if loads {
				return nil
			}
			return Failed("node %d runs, but does not answer on %s", n.site.ID, n.site.HTTP).
				WithNext("Its log may say why: %s", n.site.Log)
		}
	}
}

// leaderPatience is how long a node that was started may look for a leader. It may be cut off.
const leaderPatience = 1500 * time.Millisecond

// catchesUp waits until a node that serves has executed the log, for at most stopPatience. A
// program that is too old for the log ends only then, and a loop of restarts must stop there.
func (n *devNode) catchesUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stopPatience)
	defer cancel()
	url := "http://" + n.site.HTTP
	for began, look := time.Now(), time.Tick(10*time.Millisecond); ctx.Err() == nil; <-look {
		if state := n.view().State; state == devEnded {
			return n.endedAtStart()
		} else if state != devRunning || answers(ctx, url+"/readyz") {
			break
		}
		s, err := httpclient.Status(ctx, url, "")
		if err == nil && s.LeaderID == 0 && s.Health != api.HealthNeedsUpgrade &&
			time.Since(began) > leaderPatience {
			break
		}
	}
	return nil
}

// endedAtStart returns an error with the last lines of a node, which may say how to repair it.
func (n *devNode) endedAtStart() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	f := Failed("node %d has ended at its start (%s)", n.site.ID, n.detail)
	words := ""
	for _, line := range n.said {
		if line != n.app.Name+": "+n.cause { // the detail has that
			words += strings.TrimPrefix(line, "  ") + "\n"
		}
	}
	return f.WithNext("%sIts log is %s", words, n.site.Log)
}

// answers says whether a URL answers 200.
func answers(ctx context.Context, url string) bool {
	reply, err := httpclient.Do(ctx, http.MethodGet, url, "", nil)
	if err != nil {
		return false
	}
	defer reply.Body.Close()
	io.Copy(io.Discard, io.LimitReader(reply.Body, 64<<10))
	return reply.StatusCode == http.StatusOK
}

// rotateLog opens a fresh log; the one before stays beside it.
func rotateLog(path string) (*os.File, error) {
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		// There may be none yet.
		_ = os.Rename(path, path+".1")
		var f *os.File
		if f, err = os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600); err == nil {
			return f, nil
		}
	}
	return nil, Failed("log %s: %s", path, words.File(err))
}

// copyLog writes a node's output to its log file, and shows its warnings and last lines to the
// user.
func (n *devNode) copyLog(log io.WriteCloser, from io.ReadCloser) {
	defer log.Close()
	defer from.Close()
	lines := bufio.NewReaderSize(from, 64<<10)
	unleveled := 0
	for {
		line, err := lines.ReadString('\n')
		if line != "" {
			// A log that can't be written must not stop the node that writes it.
			_, _ = io.WriteString(log, line)
			text, worth, leveled := logLine(line)
			if !leveled {
				unleveled++
				worth = unleveled <= 40 // a stack trace is in the log
				n.keep(text)
			}
			if worth {
				fmt.Fprintf(n.words, "node %d: %s\n", n.site.ID, text)
			}
		}
		if err != nil {
			return
		}
	}
}

// lastWords is how many lines are kept of those with which a node ends.
const lastWords = 20

// keep keeps the first words of those with which a node ends.
func (n *devNode) keep(words string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	cause, ok := strings.CutPrefix(words, n.app.Name+": ")
	if ok || strings.HasPrefix(words, "panic: ") {
		n.cause = cause
	}
	if words != "" && len(n.said) < lastWords {
		n.said = append(n.said, words)
	}
}

// logLine strips the time off a line of a node's log and says whether a person should see it.
// Lines without a level come from a node that ends.
func logLine(line string) (text string, worth, leveled bool) {
	line = strings.TrimRight(line, "\n")
	if strings.HasPrefix(line, "{") {
		return line, strings.Contains(line, `"level":"WARN"`) ||
			strings.Contains(line, `"level":"ERROR"`), true
	}
	if len(line) > len(logqueue.TimeFormat) {
		if _, err := time.Parse(logqueue.TimeFormat, line[:len(logqueue.TimeFormat)]); err == nil {
			text = line[len(logqueue.TimeFormat)+1:]
			return text, strings.HasPrefix(text, "WRN") || strings.HasPrefix(text, "ERR"), true
		}
	}
	return line, strings.TrimSpace(line) != "", false
}
