// Package process runs child processes. It starts, signals and ends them, and tells how they ended.
// No child outlives this process.
package process

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// Starter is one thread from which processes are started. On Linux the kernel kills a child when
// the thread that started it ends. An ordinary goroutine may lose its thread at any time, so the
// Starter keeps one for as long as this process lives.
type Starter chan<- func()

// NewStarter starts the thread. It never ends.
func NewStarter() Starter {
	work := make(chan func())
	go runThread(work)
	return work
}

func runThread(work <-chan func()) {
	runtime.LockOSThread()
	for f := range work {
		f()
	}
}

// Do runs f on the thread. What f changes about the thread, such as its mounts, holds for all
// processes that are started later.
func (s Starter) Do(f func() error) error {
	done := make(chan error)
	s <- func() { done <- f() }
	return <-done
}

// Process is a child process. Its methods may be called from any goroutine.
type Process struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // how it ended; set before done is closed
}

// Start starts a command. The process gets a process group of its own, so Ctrl-C reaches only its
// parent. When it has ended, ended is called with the error of exec.Cmd.Wait; it may be nil.
func (s Starter) Start(c *exec.Cmd, ended func(error)) (*Process, error) {
	c.SysProcAttr = attributes()
	release, err := startTied(func() (int, error) {
		if err := s.Do(c.Start); err != nil {
			return 0, err
		}
		return c.Process.Pid, nil
	})
	if err != nil {
		return nil, err
	}
	p := &Process{cmd: c, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.err = c.Wait()
		release()
		if ended != nil {
			ended(p.err)
		}
	}()
	return p, nil
}

// ID is the process ID.
func (p *Process) ID() int { return p.cmd.Process.Pid }

// Done is closed when the process has ended and the function given to Start has returned.
func (p *Process) Done() <-chan struct{} { return p.done }

// Running says whether the process has not ended yet. A paused process is running.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Wait waits until the process has ended, and returns the error of exec.Cmd.Wait.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// Signal sends a signal. It is no error if the process has ended.
func (p *Process) Signal(sig syscall.Signal) error {
	if err := p.cmd.Process.Signal(sig); !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	return nil
}

// Kill ends the process with SIGKILL, and waits until it has ended.
func (p *Process) Kill() error {
	if err := p.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	return nil
}

// Stop asks the process to end, with SIGTERM, and waits. A process that has not ended when patience
// is over is killed.
func (p *Process) Stop(patience time.Duration) (killed bool, err error) {
	// A paused process handles SIGTERM only when it runs again.
	if err := errors.Join(p.Signal(syscall.SIGTERM), p.Signal(syscall.SIGCONT)); err != nil {
		return false, err
	}
	over := time.NewTimer(patience)
	defer over.Stop()
	select {
	case <-p.done:
		return false, nil
	case <-over.C:
		return true, p.Kill()
	}
}

// Ending is how a process ended in words, such as "exit status 1" or "signal: killed". err comes
// from Wait.
func Ending(err error) string {
	if err == nil {
		return "exit status 0"
	}
	return err.Error()
}
