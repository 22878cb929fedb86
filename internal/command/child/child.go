// Package child supervises the commands of `drystone work` and `drystone lock`. Each command leads
// a process group, and the whole group ends with the command, before its lease, and on Linux with
// this process.
//
// The first Run takes over all children of this process, which must start none in another way.
package child

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/base/words"
)

const (
	// grace is the longest time between SIGTERM and SIGKILL.
	grace = 3 * time.Second
	// killTimeout limits the wait for a process that SIGKILL does not end: it hangs in the kernel, or
	// belongs to another user.
	killTimeout = time.Second
)

// Command is a program to run. It shares the standard output and error of this process.
type Command struct {
	Args  []string // the program and its arguments
	Env   []string // NAME=VALUE, in addition to the environment of this process
	Input []byte   // its standard input, unless it is Interactive
	// Interactive gives it the standard input and the terminal of this process.
	Interactive bool
	Signals     <-chan os.Signal // forwarded to its process group

	// Expiry returns when its lease can expire. SIGKILL comes a tenth of TTL earlier, at the latest.
	Expiry func() time.Time
	TTL    time.Duration
}

// StartError means that the program could not be started.
type StartError struct {
	Program string
	Err     error
}

// NotFound reports whether the program, or its interpreter, does not exist.
func (e *StartError) NotFound() bool {
	return errors.Is(e.Err, exec.ErrNotFound) || errors.Is(e.Err, os.ErrNotExist)
}

// Error returns the program and the cause.
func (e *StartError) Error() string {
	cause := words.Cause(e.Err)
	switch {
	case errors.Is(e.Err, exec.ErrNotFound), errors.Is(e.Err, exec.ErrDot):
		cause = "it is not in PATH (a file in this directory needs ./ before its name)"
	case errors.Is(e.Err, syscall.ENOEXEC):
		cause = "it is neither a program for this machine nor a script with a #! line"
	case e.Err == syscall.ENOENT: // Find has seen the file
		cause = "its interpreter does not exist"
	}
	return fmt.Sprintf("cannot start %q: %s", e.Program, cause)
}

// ExitError means that the program ended by itself, and failed.
type ExitError struct{ wait syscall.WaitStatus }

// Status returns the exit status as a shell does: after a signal, it is 128 plus its number.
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

var errNeedsTerminal = errors.New("the command tried to use the terminal, which a job cannot")

// Find returns the path of a program, or a *StartError.
func Find(program string) (string, error) {
	path, err := exec.LookPath(program)
	if e, ok := errors.AsType[*exec.Error](err); ok {
		return "", &StartError{program, e.Err}
	}
	return path, err
}

// Run runs the command, and returns when its whole process group has ended. The error is a
// *StartError or an *ExitError, or else the reason for which Run stopped the command: usually the
// context.Cause of ctx.
func (c *Command) Run(ctx context.Context) error {
	path, err := Find(c.Args[0])
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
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
		r, w, err := os.Pipe()
		if err != nil {
			return &StartError{c.Args[0], err}
		}
		defer r.Close()
		defer w.Close() // ends the write if the command has not read it all
		cmd.Stdin = r
		go func() {
			_, _ = w.Write(c.Input)
			w.Close()
		}()
	}
	g, untie, err := startTied(cmd)
	if err != nil {
		return &StartError{c.Args[0], err}
	}
	defer untie()
	err = c.wait(ctx, g, tty)
	g.end(min(grace, time.Until(c.Expiry())-c.TTL/10))
	return err
}

// wait returns when the group's leader has ended, or must be stopped.
func (c *Command) wait(ctx context.Context, g *group, tty *terminal) error {
	var lend <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case status := <-g.exited:
			if status.ExitStatus() == 0 {
				return nil
			}
			return &ExitError{status}
		case s := <-c.Signals:
			g.signal(s.(syscall.Signal))
			g.signal(syscall.SIGCONT)
		case s := <-g.stopped:
			switch {
			case s == syscall.SIGTSTP: // Ctrl-Z would hold the lock and the terminal for nothing
				g.signal(syscall.SIGCONT)
			case s == syscall.SIGSTOP:
			case tty == nil:
				return errNeedsTerminal
			default:
				lend = time.After(0)
			}
		case <-lend:
			if tty.lend(g.id) {
				g.signal(syscall.SIGCONT)
			} else { // this process is in the background, and no signal announces the shell's fg
				lend = time.After(200 * time.Millisecond)
			}
		}
	}
}
