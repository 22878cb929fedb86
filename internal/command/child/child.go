// Package child supervises the commands of `drystone work` and `drystone lock`. Each command is the
// leader of a process group. That group is killed before the command's lease can expire, and when
// this process dies. On Linux, any other process groups that the command's descendants form in its
// session are also killed before the lease can expire.
//
// In this package, "this process" is the supervisor, and a group is a process group. A job is a
// command that is not Interactive; several jobs may run at once. An orphan is a process that
// descends from a command, and whose parent has exited. Leftovers are the processes that remain
// after the command itself has exited.
//
// From the first call of Run on, this package reaps all children of this process. The process must
// therefore not start children in any other way.
package child

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/base/words"
)

// Command is a program to run. It shares the standard output and error of this process.
type Command struct {
	Args  []string // the program and its arguments
	Env   []string // NAME=VALUE, in addition to the environment of this process
	Input []byte   // the command's standard input, unless Interactive is set
	// Mark is an entry of Env that no other running command has, or "". On Linux, it identifies the
	// command's orphans that have lost their tag (see untagged_linux.go).
	Mark string
	// Interactive gives the command the standard input and the terminal of this process, which must
	// then run no other command. Without it, the command can write to the terminal, but fails if it
	// tries to read from it.
	Interactive bool
	Signals     <-chan os.Signal // forwarded to the command's process group
	// Stderr, if not nil, receives a copy of the command's standard error until Run returns.
	Stderr io.Writer

	// Expiry returns the time at which the command's lease can expire. When Run stops the command, it
	// sends SIGKILL no later than a tenth of TTL before that time.
	Expiry func() time.Time
	TTL    time.Duration
	// Grace is how long the remaining processes may run after the command has exited, before they get
	// SIGTERM. It is also the longest time between any SIGTERM and SIGKILL.
	Grace time.Duration
	// AllowLeftovers lets a command succeed although Run had to stop its leftovers.
	AllowLeftovers bool
	// OnLeftovers is called if Run had to stop processes that remained after the command's exit,
	// unless Run reports that by returning ErrLeftovers.
	OnLeftovers func()
}

// ErrLeftovers means that the command exited with status 0, and Run had to stop its leftovers. A
// part of the command's work may therefore be unfinished.
var ErrLeftovers = errors.New(
	"the command exited with status 0, but left processes running, which were stopped")

// StartError means that the program could not be started.
type StartError struct {
	Program string
	Err     error
}

// NotFound reports whether the program, or its interpreter, does not exist.
func (e *StartError) NotFound() bool {
	return errors.Is(e.Err, exec.ErrNotFound) || errors.Is(e.Err, os.ErrNotExist)
}

// Transient reports whether the cause is usually temporary: the program's file is being written, or
// a resource is exhausted.
func (e *StartError) Transient() bool {
	errno, _ := errors.AsType[syscall.Errno](e.Err)
	return slices.Contains([]syscall.Errno{
		syscall.ETXTBSY, syscall.EMFILE, syscall.ENFILE, syscall.EAGAIN, syscall.ENOMEM, syscall.EINTR,
	}, errno)
}

// Error returns the program and the cause.
func (e *StartError) Error() string {
	cause := words.Cause(e.Err)
	switch {
	case errors.Is(e.Err, exec.ErrNotFound), errors.Is(e.Err, exec.ErrDot):
		cause = "it is not in PATH (a file in this directory needs ./ before its name)"
	case errors.Is(e.Err, syscall.ENOEXEC):
		cause = "it is neither a program for this machine nor a script with a #! line"
	case e.Err == syscall.ENOENT: // the file itself exists, because Find succeeded
		cause = "its interpreter does not exist"
	}
	return fmt.Sprintf("cannot start %q: %s", e.Program, cause)
}

// ExitError means that the program ended by itself, and failed.
type ExitError struct {
	wait        syscall.WaitStatus
	interrupted bool // this process has forwarded a SIGINT
	// foreground is set if the program was in the terminal's foreground. A Ctrl-C then reached the
	// program's process group, but not this process.
	foreground bool
}

// Status returns the exit status as a shell reports it: for a program that a signal has killed, 128
// plus the signal's number.
func (e *ExitError) Status() int {
	if e.wait.Signaled() {
		return 128 + int(e.wait.Signal())
	}
	return e.wait.ExitStatus()
}

// Error returns the exit status or the signal.
func (e *ExitError) Error() string {
	if e.wait.Signaled() {
		return "killed by " + unix.SignalName(e.wait.Signal())
	}
	return fmt.Sprint("exit status ", e.Status())
}

// errReadsTerminal is Run's error for a job that was suspended because it read from the terminal.
// Run stops such a job, which would otherwise stay suspended and keep its lease for ever.
var errReadsTerminal = errors.New("the command tried to read the terminal, which a job cannot do")

// Find returns the path of a program, or a *StartError.
func Find(program string) (string, error) {
	path, err := exec.LookPath(program)
	if e, ok := errors.AsType[*exec.Error](err); ok {
		return "", &StartError{program, e.Err}
	}
	return path, err
}

// Run runs the command, and returns when all its processes have ended. The error is a
// *StartError, an *ExitError or ErrLeftovers, or else the reason for which Run stopped the command:
// usually the context.Cause of ctx.
func (c *Command) Run(ctx context.Context) error {
	path, err := Find(c.Args[0])
	if err != nil {
		return err
	}
	cmd := &exec.Cmd{
		Path: path, Args: c.Args, Env: append(os.Environ(), c.Env...),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	var tty *terminal
	if c.Interactive {
		tty = openTerminal(cmd.SysProcAttr)
		defer tty.close()
	} else {
		allowBackgroundOutput()
	}
	g, err := c.start(ctx, cmd)
	if err != nil {
		return err
	}
	defer g.close()
	exited, err := c.wait(ctx, g, tty)
	if exited {
		if c.awaitLeftovers(ctx, g) {
			return err
		}
		// If ctx was cancelled while the leftovers ran, report that. Do not report an expired deadline,
		// because the command itself exited in time.
		if ctx.Err() == context.Canceled {
			err = context.Cause(ctx)
		}
		switch {
		case g.hasOnlyZombies(): // all leftovers have finished by themselves
		case err == nil && !c.AllowLeftovers:
			err = ErrLeftovers
		default:
			defer c.OnLeftovers() // deferred until after g.end, because logging can block
		}
	}
	began := time.Now()
	g.end(func() time.Duration { // a function, because a lease renewal may still move the expiry
		return min(c.Grace-time.Since(began), time.Until(c.Expiry())-c.TTL/10)
	})
	return err
}

// starting is a semaphore that limits how many commands start at once, because each start needs
// extra file descriptors and threads.
var starting = make(chan struct{}, 2*runtime.GOMAXPROCS(0))

// start starts the command, and feeds it its input.
func (c *Command) start(ctx context.Context, cmd *exec.Cmd) (*group, error) {
	starting <- struct{}{}
	defer func() { <-starting }()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	g := &group{exited: make(chan syscall.WaitStatus, 1), stopped: make(chan syscall.Signal, 1)}
	g.mark = c.Mark
	var input *os.File
	if !c.Interactive {
		r, w, err := os.Pipe()
		if err != nil {
			return nil, &StartError{c.Args[0], err}
		}
		defer r.Close()
		// If the command does not read all of its input, the write below blocks until g.close closes w.
		input, g.files = r, []*os.File{w}
		go func() {
			_, _ = w.Write(c.Input)
			w.Close()
		}()
	}
	var stderr *os.File
	if c.Stderr != nil {
		r, w, err := os.Pipe()
		if err != nil {
			g.close()
			return nil, &StartError{c.Args[0], err}
		}
		defer w.Close()
		stderr, g.flush = w, teeStderr(r, c.Stderr)
	}
	if err := g.track(cmd.SysProcAttr, c.Interactive); err != nil {
		g.close()
		return nil, &StartError{c.Args[0], err}
	}
	if err := g.startTied(cmd, input, stderr); err != nil {
		g.close()
		return nil, &StartError{c.Args[0], err}
	}
	return g, nil
}

// awaitLeftovers waits up to Grace for the processes that remain after a command has exited, and
// reports whether they all ended. Such processes may be legitimate: a shell does not wait for a
// process substitution, which may still be writing.
func (c *Command) awaitLeftovers(ctx context.Context, g *group) bool {
	for began := time.Now(); g.alive(); {
		waited := time.Since(began)
		if waited >= c.Grace || ctx.Err() != nil {
			return false
		}
		select {
		case <-ctx.Done():
		case s := <-c.Signals:
			g.signalAll(s.(syscall.Signal))
		case <-time.After(pollInterval(waited)):
		}
	}
	return true
}

// wait blocks until the leader of the process group exits, or until the command must be stopped,
// and reports in exited which happened. Meanwhile it forwards signals, and gives the terminal to an
// interactive command that needs it.
func (c *Command) wait(ctx context.Context, g *group, tty *terminal) (exited bool, err error) {
	interrupted := false
	var lend <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return false, context.Cause(ctx)
		case status := <-g.exited:
			if status.ExitStatus() == 0 {
				return true, nil
			}
			return true, &ExitError{status, interrupted, tty != nil && tty.lent}
		case s := <-c.Signals:
			interrupted = interrupted || s == os.Interrupt
			g.signal(s.(syscall.Signal))
			g.signal(syscall.SIGCONT)
		case s := <-g.stopped:
			switch {
			case s == syscall.SIGTSTP:
				// Undo Ctrl-Z: a suspended command would hold the lock and the terminal, and do nothing.
				g.signal(syscall.SIGCONT)
			case s == syscall.SIGSTOP:
			case !c.Interactive:
				return false, errReadsTerminal
			case tty != nil:
				lend = time.After(0)
			}
		case <-lend:
			if tty.lend(g.id) {
				g.signal(syscall.SIGCONT)
			} else {
				// This process is in the background. Poll, because no signal announces that the shell's
				// fg has moved it to the foreground.
				lend = time.After(200 * time.Millisecond)
			}
		}
	}
}

// OutputLost reports whether the standard output or error, which commands share, is a pipe, socket
// or terminal whose other end is gone. Each command that writes to it would fail.
func OutputLost() bool {
	fds := []unix.PollFd{{Fd: 1, Events: unix.POLLOUT}, {Fd: 2, Events: unix.POLLOUT}}
	_, _ = unix.Poll(fds, 0)
	return (fds[0].Revents|fds[1].Revents)&(unix.POLLERR|unix.POLLHUP) != 0
}
