package languages

import (
	"fmt"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestSidekiqTLSAndToken(t *testing.T) {
	t.Parallel()
	a := startSidekiqApp(t, proc.Options{Nodes: 1}, true)
	a.enqueue("default", "fork", "enqueue") // A child's exit must not end the parent's TLS sessions.
	w := a.startWorker("{}")
	w.awaitLog(finished("fork"))
	w.awaitLog(finished("enqueued"))
	w.stop()
	a.awaitWaiting("default", 0)
}

// startPlainSidekiqApp marks a test as parallel, and starts one node without TLS.
func startPlainSidekiqApp(t *testing.T) *sidekiqApp {
	t.Parallel()
	return startSidekiqApp(t, proc.Options{Nodes: 1}, false)
}

func TestSidekiqRefusals(t *testing.T) {
	slow.Nightly(t)
	plain := startPlainSidekiqApp(t).cluster.Node(1)
	a := startSidekiqApp(t, proc.Options{Nodes: 1}, true)
	env := a.env
	for mistake, want := range map[string]string{
		"DRYSTONE_TOKEN=s3cret":                    "unauthenticated",
		"DRYSTONE_TOKEN=s3cret\nmore":              "DRYSTONE_TOKEN has several lines",
		"DRYSTONE_CA=":                             "tls_required",
		"DRYSTONE_CA=missing.pem":                  "cannot load DRYSTONE_CA from missing.pem",
		"DRYSTONE_CA=" + otherCA(t):                "Check DRYSTONE_CA",
		"DRYSTONE_ENDPOINTS=" + plain.HTTP:         "does not use TLS",
		"DRYSTONE_ENDPOINTS=127.0.0.1:port":        "is neither host:port nor a URL",
		"DRYSTONE_ENDPOINTS=redis://" + plain.HTTP: "is neither host:port nor a URL",
		`TEST_SETTINGS={"lease_seconds":0}`:        "must be at least 1",
	} {
		a.env = append(slices.Clone(env), mistake)
		w := a.startWorker("{}")
		w.wantExit(1)
		w.awaitLog(want)
		w.rejectLog("s3cret")
	}
}

func TestSidekiqOtherDatabase(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.redis["url"] = "redis://drystone/2"
	w := a.startWorker("{}")
	w.wantExit(1)
	w.awaitLog("LeaseFetch needs database 0, but Sidekiq uses database 2")
}

func TestSidekiqStrictQueues(t *testing.T) {
	a := startPlainSidekiqApp(t)
	const urgent = "très urgent/a+b?"
	a.enqueue("default", "4", "5", "6")
	a.enqueue(urgent, "é", "2", "3")
	w := a.startWorker("{}", "-q", "missing", "-q", urgent, "-q", "default")
	a.awaitWaiting("default", 0)
	a.awaitWaiting(urgent, 0)
	rest := w.log()
	for _, job := range []string{"é", "2", "3", "4", "5", "6"} {
		var isFound bool
		_, rest, isFound = strings.Cut(rest, finished(job))
		if !isFound {
			t.Fatalf("job %s did not run in its turn", job)
		}
	}
}

func TestSidekiqWeightedQueues(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	const sample = 200
	a.enqueue("light", slices.Repeat([]string{"job"}, sample)...)
	a.enqueue("heavy", slices.Repeat([]string{"job"}, sample)...)
	w := a.startWorker("{}", "-q", "light,1", "-q", "heavy,4")
	var runs []string
	poll.Eventually(t, "enough jobs have run", func() bool {
		runs = regexp.MustCompile(`finished .*\n`).FindAllString(w.log(), sample)
		return len(runs) == sample
	}, poll.Every(50*time.Millisecond))
	// The bounds are over five standard deviations from the mean.
	if light := strings.Count(strings.Join(runs, ""), "light"); light < 10 || light > 75 {
		t.Errorf("%d of %d jobs came from the light queue, want about 40", light, sample)
	}
}

// A quiet worker takes no job, but renews the lease of a job that runs for longer than that lease.
func TestSidekiqLongJobWhileQuiet(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	job, finish := newLongJob(t)
	a.enqueue("default", job)
	w := a.startWorker(`{"lease_seconds":5}`, "-c", "2")
	w.awaitLog(started(job))
	w.beginStop(syscall.SIGTSTP)
	a.enqueue("default", "next")
	poll.Eventually(t, "the job outlasts its first lease", func() bool {
		return a.oldestLease().Running > 7*time.Second
	}, poll.Every(100*time.Millisecond))
	finish()
	w.awaitLog(finished(job))
	w.stop()
	a.awaitWaiting("default", 1)
	w.rejectLog(started("next"))
}

// At the shutdown timeout, a running job returns at once, and its delivery does not count.
func TestSidekiqStopReturnsJob(t *testing.T) {
	a := startPlainSidekiqApp(t)
	job, _ := newLongJob(t)
	a.enqueue("default", job)
	w := a.startWorker(`{"lease_seconds":3600,"max_deliveries":1}`, "-t", "1")
	w.awaitLog(started(job))
	w.stop()
	a.awaitWaiting("default", 1)
}

func TestSidekiqStopInOutage(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	job, _ := newLongJob(t)
	a.enqueue("default", job)
	// With any fetcher, Sidekiq 7 and 8 fail to stop if an outage hits their scheduler's first wait.
	a.setGem("Sidekiq::Scheduled::Poller.prepend(Module.new { def initial_wait = nil })")
	w := a.startWorker("{}", "-t", "1", "-c", "2")
	w.awaitLog(started(job))
	a.cluster.Node(1).Kill()
	w.stop()
	w.awaitLog("no node confirmed the nack")
}

func TestSidekiqLostLease(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	job, finish := newLongJob(t)
	a.enqueue("default", job)
	w := a.startWorker(`{"lease_seconds":5}`)
	w.awaitLog(started(job))
	_, err := a.client.DeleteStack(t.Context(), "queue:default", client.WriteOptions{})
	must(t, err)
	w.awaitLog("so its job may run twice")
	finish()
	a.enqueue("default", "next")
	w.awaitLog(finished("next"))
}

// The worker's node, which is the leader, dies or hangs while a job runs.
func TestSidekiqFailover(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	faults := map[string]func(*proc.Node){"kill": (*proc.Node).Kill, "hang": (*proc.Node).Pause}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := proc.Options{Flags: []string{"--election", proc.DefaultElection}}
			a := startSidekiqApp(t, o, false)
			leader := a.cluster.WaitLeader()
			a.setEndpoints(leader.HTTP, a.cluster.Node(leader.ID%3+1).HTTP)
			job, finish := newLongJob(t)
			a.enqueue("default", job, "next")
			w := a.startWorker("{}")
			w.awaitLog(started(job))
			fault(leader)
			finish()
			w.awaitLog(finished("next"))
			a.awaitWaiting("default", 0)
			if runs := strings.Count(w.log(), started(job)); runs != 1 {
				t.Errorf("the job ran %d times", runs)
			}
		})
	}
}

// The first reply to each operation is truncated, after the node has executed the request.
func TestSidekiqLostReplies(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	var seen sync.Map
	a.setEndpoints(newQueue(t, a.cluster.Node(1)).startProxy(func(e exchange) {
		if _, isSeen := seen.LoadOrStore(e.operation, true); isSeen {
			e.forward(e.ResponseWriter)
			return
		}
		e.forward(httptest.NewRecorder())
		e.Header().Set("Content-Length", "100")
		fmt.Fprint(e, "{")
	}))
	a.enqueue("default", "first", "second")
	w := a.startWorker(`{"lease_seconds":3}`)
	w.awaitLog(finished("first"))
	w.awaitLog(finished("second"))
	a.awaitWaiting("default", 0)
	w.rejectLog("ERROR")
}

func TestSidekiqLeavesCutOffNode(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.setEndpoints(newQueue(t, a.cluster.Node(1)).startStickyBalancer())
	a.enqueue("default", "job")
	a.startWorker("{}").awaitLog(finished("job"))
}

func TestSidekiqJobKillsWorker(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	const settings = `{"lease_seconds":1,"max_deliveries":2}`
	a.enqueue("default", "kill the worker")
	a.startWorker(settings).wantExit(-1)
	a.startWorker(settings).wantExit(-1)
	a.awaitWaiting("default.dead", 1)
	a.awaitWaiting("default", 0)
	endpoints := "--endpoints=" + a.cluster.Node(1).URL()
	dead := run(t, ".", proc.Binary(t), "dead", "queue:default", endpoints)
	if !strings.Contains(dead, "kill the worker") {
		t.Errorf("drystone dead prints %q", dead)
	}
	run(t, ".", proc.Binary(t), "requeue", "queue:default", endpoints)
	a.awaitWaiting("default", 1)
}

// Failures go to Sidekiq's own sets, and the worker goes on.
func TestSidekiqFailingJobs(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.runRedis("LPUSH", "queue:default", "\xff is not JSON")
	a.enqueue("default", "raise", "exit", "end a child")
	w := a.startWorker("{}")
	w.awaitLog(finished("end a child"))
	a.awaitWaiting("default", 0)
	poll.Eventually(t, "Sidekiq has two retries and a dead job", func() bool {
		return a.runRedis("ZCARD", "retry") == "2" &&
			a.runRedis("ZRANK", "dead", "\xff is not JSON") == "0"
	}, poll.Every(50*time.Millisecond))
	w.rejectLog("stopping")
}

// If Sidekiq cannot store a retry, its thread ends without an ack, and the lease must expire.
func TestSidekiqRetryNotStored(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	a.runRedis("SET", "retry", "not a sorted set")
	a.enqueue("default", "raise")
	a.startWorker(`{"lease_seconds":1,"max_deliveries":1}`).awaitLog("WRONGTYPE")
	a.awaitWaiting("default.dead", 1)
}
