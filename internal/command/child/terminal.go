package child

import (
	"os/signal"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// terminal is the controlling terminal. Only the foreground process group may read from it, so this
// process lends the foreground to an interactive command, and takes it back afterwards.
type terminal struct {
	fd   int
	lent bool
}

// openTerminal opens the controlling terminal, and returns nil if there is none. If this process is
// in the foreground, and its standard input and output are the terminal, openTerminal sets attr to
// start the command in the foreground. Otherwise another part of a pipeline, such as a pager, may
// need the terminal, and the command gets it only when it tries to use it.
func openTerminal(attr *syscall.SysProcAttr) *terminal {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	t := &terminal{fd: fd}
	if t.inForeground() && term.IsTerminal(unix.Stdin) && term.IsTerminal(unix.Stdout) {
		attr.Foreground, attr.Ctty, t.lent = true, fd, true
	}
	// If another member of this process's group reads from the terminal while it is lent, the whole
	// group gets SIGTTIN, which must not suspend this process.
	signal.Notify(discarded, syscall.SIGTTIN)
	return t
}

// allowBackgroundOutput lets all later commands write to the terminal from the background, even
// after `stty tostop`. It ignores SIGTTOU, and the commands inherit that setting.
var allowBackgroundOutput = sync.OnceFunc(func() {
	if fd, err := unix.Open("/dev/tty", unix.O_WRONLY|unix.O_CLOEXEC, 0); err == nil {
		unix.Close(fd)
		signal.Ignore(syscall.SIGTTOU)
	}
})

func (t *terminal) inForeground() bool {
	id, err := unix.IoctlGetInt(t.fd, unix.TIOCGPGRP)
	return err == nil && id == syscall.Getpgrp()
}

// lend puts a process group in the foreground, and reports whether it could.
func (t *terminal) lend(group int) bool {
	if !t.inForeground() || unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, group) != nil {
		return false
	}
	t.lent = true
	return true
}

// close closes the terminal. If the foreground was lent, close first takes it back, so that the
// script that called this program can use the terminal again.
func (t *terminal) close() {
	if t == nil {
		return
	}
	if t.lent {
		// Taking the foreground from the background raises SIGTTOU, which would suspend this process.
		signal.Ignore(syscall.SIGTTOU)
		_ = unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, syscall.Getpgrp())
	}
	unix.Close(t.fd)
}
