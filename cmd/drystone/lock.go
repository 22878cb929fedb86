package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/child"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// The exit statuses that a shell uses for a command that it cannot start.
const (
	exitCannotExecute = 126
	exitNoSuchCommand = 127
)

func newLockCommand(g *cli.Globals) *cobra.Command {
	var o client.LockOptions
	var grace time.Duration
	c := &cobra.Command{
		Use:   "lock NAME -- COMMAND...",
		Short: "Run a command while holding a lock",
		Long: `Wait for the lock, run COMMAND without a shell, and release the lock. The lock
is the key NAME, with a TTL that is renewed while the command runs.

A lock only keeps runs from overlapping: each caller runs COMMAND in its turn.
To run a job once for several machines, push it to a queue with --unique and
--keep.

The command's environment has DRYSTONE_FENCING_TOKEN, a number that rises from
holder to holder, and DRYSTONE_LOCK_VALUE, the key's value, for the condition of
a transaction.

If the lock cannot be renewed, the command's processes get SIGTERM and then
SIGKILL before the lock can expire. A pause of this process or its machine
defeats that, and so does a daemon: let the protected resource check the token.

SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2 are forwarded to the
command's process group, and the lock is held until the command ends. If the
command dies of Ctrl-C, so does this process. Ctrl-Z has no effect.

` + childProcessesHelp + `

` + childClusterHelp + `

The exit status is the command's, or 128 plus the signal that killed it, or:
  1    the lock was not acquired, and the command did not run
  3    the lock was lost and the command was stopped, or the command exited with
       0 and left processes that had to be stopped
  126  the command cannot be started; 127 if it does not exist`,
		Example: `  drystone lock migrate -- ./migrate.sh
  drystone lock migrate --wait 0 -- ./migrate.sh
  drystone lock leader --label 10.0.0.7:8080 -- ./serve.sh`,
		Args: namesAndCommand(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := cmp.Or(checkTTL("ttl", o.TTL), checkNotNegative(c, "wait", "grace")); err != nil {
				return err
			}
			if c.Flags().Changed("wait") && o.Wait == 0 {
				o.Wait = -1
			}
			if _, err := child.Find(args[1]); err != nil {
				return lockedCommandFailure(args[0], err)
			}
			var lastNotice time.Time
			o.OnError = func(err error) {
				if time.Since(lastNotice) > 10*time.Second {
					lastNotice = time.Now()
					errorLine(fmt.Errorf("still trying to get the lock: %w", err)).print(c, g)
				}
			}
			if cli.Terminal(c.ErrOrStderr()) != nil {
				o.OnWait = func() {
					logLine{Message: fmt.Sprintf("waiting for lock %q", args[0]), isRoutine: true}.print(c, g)
				}
			}
			return g.Call(c, func(interrupted context.Context, cl *client.Client) error {
				// A signal cancels the wait for the lock. Once the command runs, signals are forwarded to the
				// command instead.
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()
				detach := context.AfterFunc(interrupted, cancel)
				ctrlC, ran := notify(os.Interrupt), false
				defer func() {
					if signal.Stop(ctrlC); len(ctrlC) > 0 && !ran {
						child.PropagateInterrupt()
					}
				}()
				// Catch SIGPIPE, or a warning that is written to a closed pipe would kill this process before
				// it releases the lock.
				notify(syscall.SIGPIPE)
				l, err := cl.Lock(ctx, args[0], o)
				if err != nil {
					return acquireFailure(args[0], err)
				}
				env := commandEnvironment(c, g, cl).Variables()
				signals := notify(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT,
					syscall.SIGUSR1, syscall.SIGUSR2)
				defer signal.Stop(signals)
				if err = context.Canceled; detach() {
					ran, err = true, runLocked(l, child.Command{
						Args: args[1:], Env: env, Signals: signals, TTL: o.TTL, Grace: grace,
						OnLeftovers: func() { logLine{Message: formatLeftovers("the command", grace)}.print(c, g) },

						AllowLeftovers: allowsLeftovers(c),
					})
				}
				if failed := l.Unlock(); failed != nil && !errors.Is(err, client.ErrLockLost) {
					logLine{Message: formatUnlockError(args[0], failed)}.print(c, g)
				}
				if e, ok := errors.AsType[*child.ExitError](err); ok {
					e.PropagateInterrupt()
				}
				return lockedCommandFailure(args[0], err)
			})
		},
	}
	c.Flags().DurationVar(&o.TTL, "ttl", client.DefaultLockTTL,
		"time until the lock of a crashed holder expires; renewed while the command runs")
	c.Flags().DurationVar(&o.Wait, "wait", 0,
		"give up after this time; 0 gives up at once (default no limit)")
	c.Flags().StringVar(&o.Label, "label", "",
		"describe the holder to other clients, for example by its address (at most 80 bytes)")
	addGraceFlag(c, &grace)
	return c
}

func runLocked(l *client.Lock, cmd child.Command) error {
	cmd.Interactive, cmd.Expiry = true, l.Expiry
	cmd.Env = append(cmd.Env, fmt.Sprint("DRYSTONE_FENCING_TOKEN=", l.Token),
		"DRYSTONE_LOCK_VALUE="+l.Value)
	err := cmd.Run(l.Context())
	if !errors.Is(err, client.ErrLockLost) && time.Now().After(l.Expiry()) {
		return fmt.Errorf("%w: this process was paused past the TTL", client.ErrLockLost)
	}
	return err
}

func formatUnlockError(name string, err error) string {
	if errors.Is(err, client.ErrLockLost) {
		return fmt.Sprintf("warning: lock %q was deleted or overwritten before its release", name)
	}
	return fmt.Sprintf("warning: lock %q may stay until its TTL ends: %v", name, err)
}

// acquireFailure converts an error from acquiring the lock into the error to report. It never uses
// the exit status for an unknown outcome, because the command certainly did not run.
func acquireFailure(name string, err error) error {
	switch e, _ := errors.AsType[*client.Error](err); {
	case errors.Is(err, client.ErrLocked):
		return cli.Errorf("lock %q is held by another process", name).WithNext(
			"The command did not run. Retry later, or use a longer --wait. `drystone kv get --json " +
				"NAME` shows the holder's host and process, and when the lock expires.")
	case errors.Is(err, context.Canceled):
		return cli.Errorf("interrupted while waiting for lock %q", name).WithNext(
			"The command did not run.")
	case errors.Is(err, client.ErrUnknown):
		return cli.Errorf("lock %q was not acquired: %s", name, strings.TrimSuffix(e.Detail, ".")).
			WithNext("The command did not run. Retry when the cluster is available.")
	case e != nil && e.Code == "bad_request" && e.Status == 0: // the client has refused --label
		return cli.Usagef("invalid --label: %s", strings.TrimSuffix(e.Detail, "."))
	}
	return err
}

func lockedCommandFailure(name string, err error) error {
	if e, ok := errors.AsType[*child.ExitError](err); ok {
		return &cli.Failure{Status: e.Status()}
	}
	if e, ok := errors.AsType[*child.StartError](err); ok {
		f := &cli.Failure{Status: exitCannotExecute, Text: e.Error(), Next: startAdvice}
		if e.NotFound() {
			f.Status = exitNoSuchCommand
		}
		return f
	}
	if err == nil || err == context.Canceled {
		return acquireFailure(name, err)
	}
	if err == child.ErrLeftovers {
		return &cli.Failure{
			Status: cli.ExitUnknown, Text: fmt.Sprintf("lock %q: %v", name, err),
			Next: "They may have done part of their work. Check that before you run the command again. " +
				words.Capitalize(leftoversAdvice) + ".",
		}
	}
	return &cli.Failure{
		Status: cli.ExitUnknown, Text: fmt.Sprintf("lock %q: %v", name, err),
		Next: "The command was stopped, and may have done part of its work. Check that before you " +
			"run it again. A longer --ttl outlasts longer outages.",
	}
}
