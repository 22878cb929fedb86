package languages

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// trialStack is the stack of all trials. Sidekiq's queue "default" has this name.
const trialStack = "queue:default"

// workerKind is one of the workers that keep the same promises. Its fields hold all differences
// that the tests allow between them.
type workerKind struct {
	name string
	// start starts a process that runs one job at a time, and prints the lines of testworker.py.
	start func(*trial) *worker
	// stopLine is a part of the line that the worker prints when it has received SIGTERM.
	stopLine string
	// backlogAck is the operation that acknowledges a job while more jobs wait.
	backlogAck string
	// isSidekiq is true if jobs have Sidekiq's format, and Sidekiq itself retries a failed job.
	isSidekiq bool
	// needsTableSpace is true if the worker sends no write without a key, and so waits while the
	// deduplication table is full.
	needsTableSpace bool
}

var workerKinds = []workerKind{
	{
		name: "go", start: startGoWorker, stopLine: "taking no more jobs", backlogAck: "txn",
		needsTableSpace: true,
	},
	{name: "package", start: startPythonWorker, stopLine: "stopping", backlogAck: "txn"},
	{name: "plain", start: startPythonWorker, stopLine: "stopping", backlogAck: "ack"},
	{
		name: "sidekiq", start: startSidekiqWorker, stopLine: "stopping", backlogAck: "ack",
		isSidekiq: true,
	},
}

// goHandler is the handler of testdata/faultworker.py, as a script for `drystone work`.
const goHandler = `job=$(cat); digest=$(printf %s "$job" | sha256sum)
echo "started ${digest%% *} "
case $job in
"fail once") [ "$DRYSTONE_JOB_DELIVERIES" -gt 1 ] || exit 1 ;;
"wait for "*) until [ -e "${job#wait for }" ]; do sleep 0.1; done ;;
esac
echo "finished ${digest%% *} "`

func startGoWorker(r *trial) *worker {
	slow.Needs(r.t, "sha256sum")
	command := exec.Command(proc.Binary(r.t), "work", trialStack, "--lease", r.lease.String(),
		"--max-deliveries", fmt.Sprint(r.maxDeliveries), "--", "sh", "-c", goHandler)
	command.Env = append(os.Environ(), r.environment()...)
	return startProcess(r.t, command)
}

func startPythonWorker(r *trial) *worker {
	env := append(r.environment(), "PYTHONPATH="+packageDir+":"+exampleDir)
	return startPython(r.t, env, "testdata/faultworker.py", r.kind.name,
		trialStack, fmt.Sprint(r.lease.Seconds()), fmt.Sprint(r.maxDeliveries))
}

func startSidekiqWorker(r *trial) *worker {
	slow.Needs(r.t, sidekiqProgram)
	var sentinels []map[string]any
	for _, n := range r.cluster.Nodes {
		host, port, err := net.SplitHostPort(n.RESP)
		must(r.t, err)
		sentinels = append(sentinels, map[string]any{"host": host, "port": port})
	}
	app := sidekiqApp{t: r.t, env: r.environment(), redis: map[string]any{
		"url": "redis://drystone/0", "network_timeout": 30, "sentinels": sentinels,
	}}
	settings := fmt.Sprintf(`{"lease_seconds":%v,"max_deliveries":%d}`,
		r.lease.Seconds(), r.maxDeliveries)
	w := app.startWorker(settings, "-t", fmt.Sprint(r.sidekiqStopTimeout.Seconds()))
	w.awaitLog("booted") // With any fetcher, Sidekiq can exit if its node dies during its start.
	return w
}

// trial is a cluster, and the workers of one kind on it.
type trial struct {
	t       *testing.T
	kind    workerKind
	cluster *proc.Cluster
	client  *client.Client // It bypasses any proxy.
	workers []*worker
	jobs    []string // all values that were pushed

	// The next worker starts with these settings.
	endpoints          []string
	lease              time.Duration
	maxDeliveries      int
	sidekiqStopTimeout time.Duration
}

// newTrial prepares a cluster without starting it. The default lease outlasts every wait of a
// test, so a job whose delivery was lost does not return in time.
func newTrial(t *testing.T, kind workerKind, o proc.Options) *trial {
	o.RESP = true
	cluster := proc.New(t, o)
	return &trial{
		t: t, kind: kind, cluster: cluster, client: e2e.NewClient(t, time.Minute, cluster.URLs()...),
		endpoints: cluster.URLs(), lease: 10 * time.Minute, maxDeliveries: 1,
		sidekiqStopTimeout: proc.Timeout,
	}
}

func (r *trial) startNodes(flags ...string) {
	for _, n := range r.cluster.Nodes {
		n.Start(flags...)
	}
	r.cluster.WaitReady()
	for _, n := range r.cluster.Nodes {
		n.WaitStatus("the cluster version", func(s api.Status) bool {
			return s.ClusterVersion == api.ClusterVersion
		})
	}
}

func (r *trial) environment() []string {
	return []string{"DRYSTONE_ENDPOINTS=" + strings.Join(r.endpoints, ","), "DRYSTONE_TOKEN=",
		"DRYSTONE_CA=", "DRYSTONE_CLIENT_CERT="}
}

func (r *trial) startWorker() *worker {
	w := r.kind.start(r)
	r.workers = append(r.workers, w)
	return w
}

// push enqueues jobs, whose values must differ.
func (r *trial) push(values ...string) {
	r.t.Helper()
	r.jobs = append(r.jobs, values...)
	if r.kind.isSidekiq {
		app := sidekiqApp{t: r.t, client: r.client}
		app.enqueue("default", values...)
		return
	}
	var jobs [][]byte
	for _, value := range values {
		jobs = append(jobs, []byte(value))
	}
	_, err := r.client.Push(r.t.Context(), trialStack, jobs, client.PushOptions{})
	must(r.t, err)
}

// stack returns a stack. A missing stack is empty.
func (r *trial) stack(name string) client.Stack {
	stack, _, err := r.client.GetStack(r.t.Context(), name, client.ReadOptions{})
	if !errors.Is(err, client.ErrNoSuchStack) {
		must(r.t, err)
	}
	return stack
}

func (r *trial) counts() counts {
	return queue{node: r.cluster.WaitLeader()}.countsOf(trialStack)
}

// await waits for a condition, and fails the test at once if a worker exits.
func (r *trial) await(condition string, done func() bool) {
	r.t.Helper()
	poll.Eventually(r.t, condition, func() bool {
		for _, w := range r.workers {
			if e2e.IsClosed(w.exited) {
				r.t.Fatalf("a worker has exited before %s", condition)
			}
		}
		return done()
	}, poll.Every(20*time.Millisecond), poll.Report(func() any { return r.counts() }))
}

// awaitIdle waits until no job is waiting, reserved or delayed.
func (r *trial) awaitIdle() {
	r.t.Helper()
	r.await("the queue is empty", func() bool {
		stack := r.stack(trialStack)
		return stack.Size+stack.Reserved+stack.Delayed == 0
	})
}

// beginStop sends SIGTERM, and waits until the worker has handled it.
func (r *trial) beginStop(w *worker) {
	r.t.Helper()
	must(r.t, w.command.Process.Signal(syscall.SIGTERM))
	w.awaitLog(r.kind.stopLine)
}

// stopWorkers stops all workers gracefully. It fails the test if one has exited earlier.
func (r *trial) stopWorkers() {
	r.t.Helper()
	for _, w := range r.workers {
		r.beginStop(w)
	}
	for _, w := range r.workers {
		w.wantExit(0)
	}
}

// completedRuns returns how often each job has run to its end.
func (r *trial) completedRuns() map[string]int {
	lines := map[string]int{}
	for _, w := range r.workers {
		for line := range strings.Lines(w.log()) {
			lines[line[:min(len(line), len(finished("")))]]++
		}
	}
	runs := map[string]int{}
	for _, job := range r.jobs {
		runs[job] = lines[finished(job)]
	}
	return runs
}
