package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/systemd"
)

// These paragraphs are in the help of both lock and work.
const (
	childProcessesHelp = `Processes that the command leaves behind are stopped after --grace. That is a
failure even if the command has exited with 0, unless you give --grace. End a
script with "wait" if they must finish, and start a daemon with setsid. If this
process is killed, the command's process group dies with it, but other groups
survive: in a script, use "timeout --foreground" instead of "timeout".`

	childClusterHelp = `If the command calls drystone, it reaches the same cluster, with the same token
and TLS files. To direct those calls to a second cluster, give the first in
--endpoints and the second in DRYSTONE_ENDPOINTS. The command then inherits that
variable, DRYSTONE_TOKEN, DRYSTONE_CA and DRYSTONE_CLIENT_CERT unchanged. The two
count as one cluster if they share an address, or if the cluster of --endpoints
advertises an address of each. Members do not advertise a tunnel or a load
balancer, so if you reach the cluster through one, put its address into both
lists.`
)

// This file holds the code that the commands work and lock share. Package child supervises the
// programs that they run.

// namesAndCommand validates arguments of the form NAME... -- COMMAND...
func namesAndCommand(maxNames int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch names := c.ArgsLenAtDash(); {
		case len(args) == 0 || names == 0:
			return cli.Usagef("missing %s", firstArgument(c))
		case names < 0 || names == len(args):
			return cli.Usagef("missing COMMAND: put it after --, as in `drystone %s`", c.Use)
		case names > maxNames:
			return cli.Usagef("unexpected argument %q: this command takes at most %s before --",
				args[maxNames], words.Plural(maxNames, "name"))
		case c.Flags().Changed("key"):
			return cli.Usagef("--key cannot be used with %s, which makes many writes", c.Name())
		}
		return nil
	}
}

func checkTTL(flag string, ttl time.Duration) error {
	if ttl < client.MinTTL {
		return cli.Usagef("invalid --%s %v: must be at least %v", flag, ttl, client.MinTTL)
	}
	return nil
}

func addGraceFlag(c *cobra.Command, grace *time.Duration) {
	c.Flags().DurationVar(grace, "grace", 3*time.Second,
		"how long child processes may keep running after the command exits; if given, stopping "+
			"them is not a failure; also the time between SIGTERM and SIGKILL")
}

// allowsLeftovers reports whether the user has accepted, by giving --grace, that a command's
// remaining processes are stopped.
func allowsLeftovers(c *cobra.Command) bool { return c.Flags().Changed("grace") }

const leftoversAdvice = `end the script with "wait", or give --grace if they need not finish`

func formatLeftovers(subject string, grace time.Duration) string {
	return fmt.Sprintf("warning: %s left processes running, which were ended (--grace %v); "+
		"let it wait for them, or raise --grace", subject, grace)
}

// notify catches the given signals, and returns the channel that receives them. It skips a signal
// that this process ignores, as it ignores SIGHUP under nohup.
func notify(signals ...os.Signal) chan os.Signal {
	caught := make(chan os.Signal, len(signals))
	for _, s := range signals {
		if !signal.Ignored(s) {
			signal.Notify(caught, s)
		}
	}
	return caught
}

const startAdvice = "Check the command's path, its permissions and its #! line. It runs without " +
	"a shell; for one, use: -- sh -c '...'"

// logLine is a line that work or lock logs to standard error.
type logLine struct {
	Time       string `json:"time"`
	Message    string `json:"message"`
	Stack      string `json:"stack,omitempty"`
	Job        uint64 `json:"job,omitempty"`
	Unique     string `json:"unique,omitempty"`
	Lease      uint64 `json:"lease,omitempty"`
	Deliveries uint64 `json:"deliveries,omitempty"`
	Dead       bool   `json:"dead,omitempty"`

	isRoutine bool // systemd's journal gets the line as info, not as a warning
}

func (l logLine) print(c *cobra.Command, g *cli.Globals) {
	level := slog.LevelWarn
	if l.isRoutine {
		level = slog.LevelInfo
	}
	stderr := systemd.AtLevel(c.ErrOrStderr(), level)
	l.Time = time.Now().Format(time.RFC3339)
	if g.JSON {
		_ = cli.PrintJSON(stderr, l)
		return
	}
	fmt.Fprintln(stderr, l.Time, strings.ReplaceAll(words.Escape(l.Message), "\n", `\n`))
}

func errorLine(err error) logLine {
	l := logLine{Message: err.Error()}
	if e, ok := errors.AsType[*client.JobError](err); ok {
		l.Stack, l.Lease, l.Deliveries, l.Dead = e.Job.Stack, e.Job.Lease, e.Job.Deliveries, e.Dead
		l.Job = e.Job.ID
		l.Unique = e.Job.Unique
	}
	return l
}
