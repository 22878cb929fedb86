package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/child"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newWorkCommand(g *cli.Globals) *cobra.Command {
	var o client.WorkOptions
	var r jobRunner
	c := &cobra.Command{
		Use:   "work STACK... -- COMMAND...",
		Short: "Run a command for each job of some stacks",
		Long: `Run COMMAND once for each job, without a shell, oldest job first. A later STACK
is served only when the earlier ones are empty.

The job's value is on the command's standard input. Its environment has
DRYSTONE_JOB_ID, DRYSTONE_JOB_STACK, DRYSTONE_JOB_LEASE, DRYSTONE_JOB_DELIVERIES
and DRYSTONE_JOB_UNIQUE. Exit status 0 acknowledges the job; any other returns it
with backoff, and is recorded as its error. A job with --group-concurrency 1 has
no limit of deliveries, unless you give --max-deliveries.

If the command cannot be started, or the reader of the output is gone, the worker
exits with status 1, and the delivery is not counted. It retries after a
transient cause, such as "text file busy".

The lease is renewed while the command runs. If that fails, the command's
processes get SIGTERM and then SIGKILL before the lease can expire. The worker
itself outlives failovers and outages, but exits if the cluster is restored or
formed anew.

After the first SIGTERM or Ctrl-C, the worker takes no more jobs and lets the
running ones finish. The second, or the end of --drain-timeout, stops them and
returns their jobs uncounted.

--until-empty also waits for delayed and parked jobs, retries and the end of a
pause, so workers that cron starts can pile up. Run the worker as a service
instead.

` + childProcessesHelp + `

A job that fails because of such processes becomes a dead letter at once. It is
retried if it has no limit of deliveries.

A job can write to /dev/tty, but it fails if it reads from the terminal. So does
a dash script with "set -m", if the worker runs in a terminal.

` + childClusterHelp + ` A script that acknowledges its own job must
then pass --endpoints to "drystone ack".`,
		Example: `  drystone work urgent mails --concurrency 4 -- ./send.sh
  drystone work files --until-empty -- sh -c 'gzip -- "$(cat)"'`,
		Args: namesAndCommand(client.MaxReserveStacks),
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkWorkFlags(c, &o, r.deadStatuses); err != nil {
				return err
			}
			if !c.Flags().Changed("max-backoff") {
				o.MaxBackoff = 0 // selects the client's default, which is never below o.Backoff
			}
			// On the command line, 0 means no backoff, or no limit on deliveries. The client expects -1 for
			// that, because it reads 0 as its default.
			o.Backoff, o.MaxDeliveries = cmp.Or(o.Backoff, -1), cmp.Or(o.MaxDeliveries, -1)
			if !c.Flags().Changed("max-deliveries") {
				o.MaxDeliveries = 0 // selects the client's default, which spares ordered jobs
			}
			o.OnError = func(err error) { errorLine(err).print(c, g) }
			stacks, program := args[:c.ArgsLenAtDash()], args[c.ArgsLenAtDash():]
			if len(stacks) == 1 && strings.Contains(stacks[0], ",") {
				logLine{Message: fmt.Sprintf("warning: %q is one stack; separate several stacks by spaces",
					stacks[0])}.print(c, g)
			}
			if n := maxJobs(r.recordStderr); n < o.Concurrency {
				o.Concurrency = n
				logLine{Message: fmt.Sprintf("warning: --concurrency is lowered to %d by the limit of "+
					"open files; raise ulimit -n", n)}.print(c, g)
			}
			// Ctrl-C also ends a program that reads the log, such as tee. That must not kill the worker.
			notify(syscall.SIGPIPE)
			_, err := child.Find(program[0])
			if err == nil {
				err = g.Call(c, func(interrupted context.Context, cl *client.Client) error {
					ctx, stop := untilSecondSignal(c, g)
					defer stop()
					o.Drain = interrupted.Done()
					r.options = o
					r.program = program
					r.allowLeftovers = allowsLeftovers(c)
					r.env = commandEnvironment(c, g, cl)
					r.log = func(l logLine) { l.print(c, g) }
					if os.Getenv("NOTIFY_SOCKET") != "" {
						o.OnReady = sync.OnceFunc(func() { reportReady(r.log) })
						defer time.AfterFunc(readyTimeout, o.OnReady).Stop()
					}
					return cl.Work(ctx, stacks, r.run, o)
				})
			}
			if e, ok := errors.AsType[*child.StartError](err); ok {
				return cli.Errorf("%v", e).WithNext("No delivery was counted for this. %s", startAdvice)
			}
			return err
		},
	}
	f := c.Flags()
	f.IntVar(&o.Concurrency, "concurrency", 1, "run up to `N` jobs at once")
	f.DurationVar(&o.Lease, "lease", client.DefaultLease,
		"time until the job of a crashed worker returns; renewed while the command runs")
	f.DurationVar(&o.Backoff, "backoff", client.DefaultBackoff,
		"wait up to this time before a job's first retry; the time doubles with each "+
			"further failure, and 0 retries at once")
	f.DurationVar(&o.MaxBackoff, "max-backoff", client.DefaultMaxBackoff, "upper limit of the backoff")
	f.IntVar(&o.MaxDeliveries, "max-deliveries", client.DefaultMaxDeliveries,
		"move a job to the dead-letter stack STACK.dead after `N` failures; 0 for no limit")
	f.DurationVar(&o.JobTimeout, "job-timeout", 0,
		"stop a command after this time, and fail its job (default no limit)")
	f.DurationVar(&o.DrainTimeout, "drain-timeout", 0,
		"stop the running commands this long after SIGTERM or Ctrl-C (default no limit)")
	f.StringVar(&o.Worker, "worker", "", "show this `LABEL` with the running jobs (default HOST:PID)")
	f.DurationVar(&o.History, "history", 0,
		`keep a record of each run of a unique job for this time, for "drystone job --history"`)
	addGraceFlag(c, &r.grace)
	f.BoolVar(&r.recordStderr, "record-stderr", false,
		"add the end of the command's standard error to a failed job's error")
	f.IntSliceVar(&r.deadStatuses, "dead-status", nil,
		"move a job to the dead letters at once after exit status `N`; repeatable")
	f.BoolVar(&o.UntilEmpty, "until-empty", false,
		"exit when the stacks have no waiting, reserved or delayed job, and none is paused")
	return c
}

// readyTimeout is how long a worker waits for the cluster to accept its first request for jobs.
// After that, it notifies systemd of its start anyway, because a worker must be able to start
// during an outage.
const readyTimeout = 3 * time.Second

// reportReady notifies systemd that the worker has started. It also removes NOTIFY_SOCKET from the
// environment, so that no job sends notifications as if it were the service. So it must have
// returned before the first job starts.
func reportReady(log func(logLine)) {
	if _, err := daemon.SdNotify(true, daemon.SdNotifyReady); err != nil {
		log(logLine{Message: fmt.Sprintf("warning: cannot notify systemd of the start, so it may stop "+
			"this worker after its timeout: %s; let the worker write to NOTIFY_SOCKET, or give its unit "+
			"Type=exec", words.Cause(err))})
	}
}

// commandEnvironment returns the Environment whose variables point a supervised command to the
// cluster of cl. The Environment logs a warning if the command inherits the endpoints of another
// cluster instead.
func commandEnvironment(c *cobra.Command, g *cli.Globals, cl *client.Client) *cli.Environment {
	return g.NewEnvironment(cl, func(warning string) { logLine{Message: warning}.print(c, g) })
}

func checkWorkFlags(c *cobra.Command, o *client.WorkOptions, deadStatuses []int) error {
	for _, status := range deadStatuses {
		if status < 1 || status > 255 {
			return cli.Usagef("invalid --dead-status %d: must be between 1 and 255", status)
		}
	}
	switch {
	case o.Concurrency < 1 || o.Concurrency > client.MaxConcurrency:
		return cli.Usagef("invalid --concurrency %d: must be between 1 and %d", o.Concurrency,
			client.MaxConcurrency)
	case o.MaxBackoff <= 0:
		return cli.Usagef("invalid --max-backoff %v: must be greater than 0", o.MaxBackoff)
	}
	return cmp.Or(checkTTL("lease", o.Lease),
		checkNotNegative(c, "backoff", "max-deliveries", "job-timeout", "drain-timeout", "grace",
			"history"))
}

// maxJobs returns how many jobs can run at once within the limit on open files, so that enough file
// descriptors remain to renew their leases.
func maxJobs(recordStderr bool) int {
	const reserved = 24
	perJob := 3 // descriptors per job: both ends of a pipe, and a connection
	if recordStderr {
		perJob++
	}
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) != nil {
		return client.MaxConcurrency
	}
	return max(1, (int(min(files.Cur, 1<<30))-reserved)/perJob)
}

// untilSecondSignal returns a context that the second SIGINT, SIGTERM or SIGHUP cancels.
func untilSecondSignal(c *cobra.Command, g *cli.Globals) (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := notify(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	go func() {
		if _, ok := <-signals; !ok {
			return
		}
		first := time.Now()
		logLine{
			Message: "taking no more jobs; a second signal stops the running ones", isRoutine: true,
		}.print(c, g)
		for range signals {
			if time.Since(first) > duplicateSignal {
				cancel()
			}
		}
	}()
	return ctx, func() {
		cancel()
		signal.Stop(signals)
		close(signals)
	}
}

// duplicateSignal is the interval within which a second signal counts as a duplicate of the first.
// timeout(1) sends two: one to the process, and then one to its process group.
const duplicateSignal = 30 * time.Millisecond
