package languages

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

const (
	loadLimit = 6  // the queue's concurrency limit
	loadSlots = 10 // the jobs that loadWorkers could run at once
)

// loadWorkers has the arguments of loadworker.py for each process.
var loadWorkers = []struct {
	handler string
	threads int
}{{"plain", 0}, {"async", 0}, {"plain", 3}, {"async", 3}, {"plain", 0}, {"async", 0}}

// loadJob is the value of a job for loadworker.py.
type loadJob struct {
	Number int    `json:"number"`
	Gate   string `json:"gate,omitempty"` // The job runs until this file exists.
}

// Workers of the package lose no job and obey a concurrency limit, while they and the leader are
// killed. Half of the jobs come from Python, and each of them is enqueued once.
func TestPackageKills(t *testing.T) {
	t.Parallel()
	runKills(t, 2, 100)
}

func TestPackageKillsAtLength(t *testing.T) {
	slow.Nightly(t)
	runKills(t, 20, 250)
}

// runKills kills one worker and the leader in each round, under TLS and with a token.
func runKills(t *testing.T, rounds, jobsPerRound int) {
	l := startLoad(t)
	start := time.Now()
	l.startWorkers()
	for round := range rounds {
		first := max(round*jobsPerRound, 2*loadSlots) // for startWorkers and saturate
		end := (round + 1) * jobsPerRound
		middle := end - jobsPerRound/2

		gate := filepath.Join(t.TempDir(), "gate")
		l.enqueue(first, first+1, gate)
		l.enqueue(first+1, middle, "")
		l.killWorkerOf(first)
		must(t, os.WriteFile(gate, nil, 0o600))

		// The kill is likely to hit an enqueue, and the last enqueue is certain to follow it.
		leader := l.cluster.WaitLeader()
		l.enqueueFromPython(middle, end-1)
		l.producer.awaitLog(fmt.Sprintf("enqueued %d.", middle))
		leader.Kill()
		l.enqueueFromPython(end-1, end)
		leader.Start()
		leader.WaitReady()
		l.producer.awaitLog(fmt.Sprintf("enqueued %d.", end-1))
		poll.Eventually(t, "the workers catch up", func() bool {
			return l.queue.counts().Done >= middle
		}, poll.Every(50*time.Millisecond), poll.Report(func() any { return l.queue.counts() }))
	}
	jobs := rounds * jobsPerRound
	l.awaitIdle(jobs - loadSlots)
	l.saturate(loadSlots)
	l.awaitIdle(jobs)
	elapsed := time.Since(start)

	for _, w := range l.workers {
		if e2e.IsClosed(w.exited) {
			t.Errorf("a worker has exited by itself:\n%s", w.logTail())
		}
		w.rejectLog("Exception in thread")
	}
	runs, held, peak := checkJournal(t, l.readJournal(), jobs)
	t.Logf("%d jobs in %v, with %d kills of the leader and %d of workers: %d runs, %d of them "+
		"complete under their lease, at most %d at once, %d failed deliveries, %d retried enqueues",
		jobs, elapsed.Round(time.Second), rounds, rounds, runs, held, peak,
		l.queue.counts().Failed, strings.Count(l.producer.log(), " failed: "))
}

// checkJournal checks the runs of all jobs, without any count of the cluster.
//
// The limit counts leases. So the peak omits a run that was killed or has outlasted its lease, and
// each job must have another run then.
func checkJournal(t *testing.T, events []loadEvent, jobs int) (runs, heldRuns, peak int) {
	isHeld := map[uint64]bool{} // by lease
	isComplete := map[int]bool{}
	ids := map[int]uint64{}
	for _, e := range events {
		if id, ok := ids[e.number]; ok && id != e.job {
			t.Errorf("number %d was enqueued twice, as the jobs %d and %d", e.number, id, e.job)
		}
		ids[e.number] = e.job
		if e.kind == "start" {
			runs++
		}
		if e.kind == "held" {
			isHeld[e.lease] = true
			isComplete[e.number] = true
		}
	}
	for number := range jobs {
		if !isComplete[number] {
			t.Errorf("job number %d has not run to its end", number)
		}
	}
	running := 0
	for _, e := range events {
		if isHeld[e.lease] && e.kind == "start" {
			running++
		}
		if isHeld[e.lease] && e.kind == "end" {
			running--
		}
		peak = max(peak, running)
	}
	if peak != loadLimit {
		t.Errorf("at most %d jobs ran at once, want the limit of %d", peak, loadLimit)
	}
	return runs, len(isHeld), peak
}

// load is a secure cluster with the processes of runKills.
type load struct {
	t        *testing.T
	cluster  *proc.Cluster
	queue    queue
	env      []string
	journal  string    // the file to which all workers append their events
	workers  []*worker // in the order of loadWorkers
	producer *worker
	orders   *os.File // the producer's input
}

// startLoad starts the cluster, and the producer, which sets the limit.
func startLoad(t *testing.T) *load {
	certs := proc.NewCerts(t)
	cluster := proc.StartSecure(t, proc.Options{}, certs)
	for _, n := range cluster.Nodes {
		n.WaitStatus("the cluster version", func(s api.Status) bool {
			return s.ClusterVersion == api.ClusterVersion
		})
	}
	n := cluster.Node(1)
	l := &load{
		t: t, cluster: cluster, journal: filepath.Join(t.TempDir(), "journal"),
		queue: queue{t, n, e2e.SecureClient(t, n, certs.TLS, certs.Token)},
	}
	must(t, os.WriteFile(l.journal, nil, 0o600))
	urls := cluster.URLs() // The leader comes first, so that its kill breaks connections.
	leader := cluster.WaitLeader().ID - 1
	urls[0], urls[leader] = urls[leader], urls[0]
	l.env = []string{
		"DRYSTONE_ENDPOINTS=" + strings.Join(urls, ","), "DRYSTONE_TOKEN=" + certs.Token,
		"DRYSTONE_CA=" + filepath.Join(certs.Dir, "ca.pem"), "TEST_JOURNAL=" + l.journal,
	}

	input, orders, err := os.Pipe()
	must(t, err)
	defer input.Close()
	t.Cleanup(func() { orders.Close() })
	const script = "testdata/loadproducer.py"
	command := pythonCommand(t, l.env, script, fmt.Sprint(loadLimit))
	command.Stdin = input
	l.orders = orders
	l.producer = startProcess(t, command, script)
	l.producer.awaitLog("the limit is set")
	return l
}

// startWorkers starts the workers in turn on the first loadSlots jobs, which wait at a gate.
// So each kind of worker runs a job, and the limit is reached, however slow the machine is.
func (l *load) startWorkers() {
	gate := filepath.Join(l.t.TempDir(), "gate")
	l.enqueue(0, loadSlots, gate)
	running := 0
	for i, w := range loadWorkers {
		l.workers = append(l.workers, l.startWorker(i))
		running = min(running+max(1, w.threads), loadLimit)
		l.awaitStart(running - 1)
	}
	must(l.t, os.WriteFile(gate, nil, 0o600))
}

// saturate offers each worker a job that waits at a gate. During the kills, the leases of dead
// workers take places, and would hide a limit that is slightly too high.
func (l *load) saturate(first int) {
	gate := filepath.Join(l.t.TempDir(), "gate")
	l.enqueue(first, first+loadSlots, gate)
	l.awaitStart(first + loadLimit - 1)
	time.Sleep(200 * time.Millisecond) // for a job beyond the limit to start
	must(l.t, os.WriteFile(gate, nil, 0o600))
}

// awaitIdle waits until the queue is empty, and exactly this many jobs are done.
func (l *load) awaitIdle(done int) {
	poll.Eventually(l.t, fmt.Sprint(done, " jobs are done, and none is left"), func() bool {
		got := l.queue.counts()
		return got == counts{Done: done, Failed: got.Failed}
	}, poll.Every(50*time.Millisecond), poll.Report(func() any { return l.queue.counts() }))
}

func (l *load) startWorker(i int) *worker {
	w := loadWorkers[i]
	return startPython(l.t, l.env, "testdata/loadworker.py", w.handler, fmt.Sprint(w.threads))
}

// killWorkerOf waits until a job runs, and then kills and replaces its worker.
func (l *load) killWorkerOf(number int) {
	pid := l.awaitStart(number).pid
	i := slices.IndexFunc(l.workers, func(w *worker) bool { return w.command.Process.Pid == pid })
	must(l.t, l.workers[i].command.Process.Kill())
	l.workers[i].wantExit(-1)
	l.workers[i].rejectLog("Exception in thread")
	l.workers[i] = l.startWorker(i)
}

// enqueue enqueues the jobs from first to end-1 from Go.
func (l *load) enqueue(first, end int, gate string) {
	jobs := client.NewJobs[loadJob](l.queue.client, "jobs")
	for number := first; number < end; number++ {
		_, err := jobs.Enqueue(l.t.Context(), loadJob{number, gate}, client.EnqueueOptions{})
		must(l.t, err)
	}
}

// enqueueFromPython is like enqueue, but returns while the producer is working.
func (l *load) enqueueFromPython(first, end int) {
	_, err := fmt.Fprintln(l.orders, first, end)
	must(l.t, err)
}

// loadEvent is a line of the journal. loadworker.py describes the kinds.
type loadEvent struct {
	kind        string
	number, pid int
	job, lease  uint64
}

func (l *load) readJournal() (events []loadEvent) {
	text, err := os.ReadFile(l.journal)
	must(l.t, err)
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") { // A worker is writing this line.
			break
		}
		var e loadEvent
		_, err := fmt.Sscan(line, &e.kind, &e.number, &e.job, &e.lease, &e.pid)
		must(l.t, err)
		events = append(events, e)
	}
	return events
}

// awaitStart returns the first event of a job.
func (l *load) awaitStart(number int) (start loadEvent) {
	poll.Eventually(l.t, fmt.Sprint("job number ", number, " starts"), func() bool {
		events := l.readJournal()
		i := slices.IndexFunc(events, func(e loadEvent) bool { return e.number == number })
		if i >= 0 {
			start = events[i]
		}
		return i >= 0
	}, poll.Every(50*time.Millisecond))
	return start
}
