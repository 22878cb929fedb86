package languages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// An unchanged worker takes text and binary jobs, over TLS and with a token. It reports in words
// each mistake that a retry cannot fix.
func TestPythonConfiguration(t *testing.T) {
	t.Parallel()
	certs := proc.NewCerts(t)
	secure := proc.StartSecure(t, proc.Options{Nodes: 1}, certs).Node(1)
	plain := startQueue(t).node
	c := e2e.SecureClient(t, secure, certs.TLS, certs.Token)
	for _, job := range [][2]string{{"jobs", "é"}, {"jobs", "\xff\x00"}, {"jobs/a b?", ""}} {
		_, err := e2e.PushValue(c, job[0], job[1], client.WriteOptions{})
		must(t, err)
	}
	env := []string{"DRYSTONE_ENDPOINTS=" + secure.HTTP, "DRYSTONE_TOKEN=" + certs.Token,
		"DRYSTONE_CA=" + filepath.Join(certs.Dir, "ca.pem")}
	printed := map[string]string{
		"jobs/a b?": `jobs/a b?: b''` + "\n",
		"jobs":      `jobs: b'\xc3\xa9'` + "\n" + `jobs: b'\xff\x00'` + "\n",
	}
	const program = "testdata/printer.py"
	for stack, want := range printed {
		w := startPython(t, env, program, stack)
		w.awaitLog(want)
		w.stop()
		w.rejectLog("lost lease")
	}
	queue{t, secure, c}.awaitCounts(counts{Done: 2})

	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	missing := filepath.Join(t.TempDir(), "missing.pem")
	type message struct{ prefix, detail string }
	refused := func(detail string) message {
		return message{"drystone._errors.RefusedError: ", detail}
	}
	invalid := func(detail string) message { return message{"ValueError: ", detail} }
	wants := map[*worker]message{}
	for mistake, want := range map[string]message{
		"DRYSTONE_TOKEN=wrong":                     refused("unauthenticated: "),
		"DRYSTONE_CA=":                             refused("tls_required: "),
		"DRYSTONE_CA=" + missing:                   invalid("cannot load DRYSTONE_CA from " + missing),
		"DRYSTONE_CA=" + otherCA(t):                refused("Check DRYSTONE_CA"),
		"DRYSTONE_ENDPOINTS=" + plain.HTTP:         refused("does not use TLS"),
		"DRYSTONE_ENDPOINTS=" + other.URL:          refused("unexpected reply with status 404"),
		"DRYSTONE_ENDPOINTS=127.0.0.1:port":        invalid("DRYSTONE_ENDPOINTS is invalid"),
		"DRYSTONE_ENDPOINTS=redis://" + plain.HTTP: invalid("DRYSTONE_ENDPOINTS is invalid"),
	} {
		wants[startPython(t, append(slices.Clone(env), mistake), program, "jobs")] = want
	}
	e2e.MustCall(t, "PUT", plain.URL()+"/v1/kv/color", "put", `{"value":"red"}`)
	w := startPython(t, []string{"DRYSTONE_ENDPOINTS=" + plain.HTTP}, program, "color")
	wants[w] = refused("wrong_type: ") // which has the status 409, like outcome_unknown
	for w, want := range wants {
		w.wantExit(1)
		log := strings.TrimSpace(w.log())
		last := log[strings.LastIndex(log, "\n")+1:]
		if !strings.HasPrefix(last, want.prefix) || !strings.Contains(last, want.detail) {
			t.Errorf("the last line is %q, want %q and then %q", last, want.prefix, want.detail)
		}
		if got := strings.Count(log, "Traceback"); got != 1 {
			t.Errorf("the message %q comes with %d tracebacks", last, got)
		}
	}
}

func otherCA(t *testing.T) string { return filepath.Join(proc.NewCerts(t).Dir, "ca.pem") }

// A failed job is retried after a backoff, and its last failure is recorded.
func TestPythonFailedJob(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	q.push("fail once")
	w := startTestWorker(t, `{"BACKOFF_SECONDS":0.01}`, q.node.HTTP)
	w.awaitLog(finished("fail once") + "2")
	w.stop()

	q.push("fail once")
	startTestWorker(t, `{"MAX_DELIVERIES":1}`, q.node.HTTP)
	q.awaitCounts(counts{Done: 1, Failed: 2, Dead: 1})
	q.wantDeadError("ValueError: no mailbox")
}

// The worker leaves a node that hangs, and then a node that dies during a job.
func TestPythonFailover(t *testing.T) {
	t.Parallel()
	cluster := e2e.StartUpgraded(t, proc.Options{})
	q := newQueue(t, cluster.WaitLeader())
	followers := cluster.Followers()
	job, finish := newLongJob(t)
	q.push(job)

	followers[0].Pause()
	const settings = `{"TIMEOUT_SECONDS":1,"POLL_SECONDS":0.1}`
	w := startTestWorker(t, settings, followers[0].HTTP, followers[1].HTTP, q.node.HTTP)
	w.awaitLog(followers[0].URL() + ": timed out")
	w.awaitLog(started(job))

	followers[0].Resume()
	followers[1].Kill()
	finish()
	w.awaitLog("failed: " + followers[1].URL())
	q.awaitCounts(counts{Done: 1})
}

// Each kind of request loses a reply, and then gets each status that allows a retry. A request's
// retries keep its idempotency key. A reserve without a key leaves the first job leased.
func TestPythonRetries(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	statuses := []int{408, 429, 502, 409}
	var mu sync.Mutex
	keys := map[string][]string{} // of each attempt, by operation
	proxy := q.startProxy(func(x exchange) {
		mu.Lock()
		attempt := len(keys[x.operation])
		keys[x.operation] = append(keys[x.operation], x.key)
		mu.Unlock()
		switch {
		case attempt == 0:
			x.forward(httptest.NewRecorder())
			panic(http.ErrAbortHandler)
		case attempt > len(statuses):
			x.forward(x)
		case statuses[attempt-1] == http.StatusConflict:
			http.Error(x, `{"code":"outcome_unknown","outcome":"unknown"}`, http.StatusConflict)
		default:
			http.Error(x, "<html>", statuses[attempt-1])
		}
	})
	keysOf := func(operation string) []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(keys[operation])
	}
	attempts := len(statuses) + 2

	job, finish := newLongJob(t)
	q.push("first", job, "fail once")
	const settings = `{"RENEWAL_SECONDS":0.05,"LEASE_SECONDS":600,"BACKOFF_SECONDS":0}`
	w := startTestWorker(t, settings, proxy)
	poll.Eventually(t, "a renewal succeeds", func() bool { return len(keysOf("extend")) > attempts })
	finish()
	q.awaitCounts(counts{Done: 3, Failed: 1})
	got := keysOf("reserve")[:attempts]
	if !strings.HasPrefix(got[0], "slot:") || len(slices.Compact(slices.Clone(got))) != 1 {
		t.Errorf("the first reserve had the keys %q, want one slot key", got)
	}
	w.stop()
	w.rejectLog("lost lease")

	if got := keysOf("extend"); strings.Join(got, "") != "" {
		t.Errorf("extend had the keys %q, want none", got)
	}
	keyed := map[string]int{"txn": 3, "nack": 1} // the number of requests, by operation
	for operation, requests := range keyed {
		got := keysOf(operation)
		distinct := slices.Compact(slices.Clone(got))
		if len(got) < attempts || len(distinct) != requests || slices.Contains(got, "") {
			t.Errorf("%s had the keys %q, want one key for each of %d requests", operation, got, requests)
		}
	}
}

// A job that runs for longer than its lease is delivered once.
func TestPythonRenewal(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	job, finish := newLongJob(t)
	q.push(job)
	w := startTestWorker(t, `{"LEASE_SECONDS":3,"RENEWAL_SECONDS":0.1}`, q.node.HTTP)
	w.awaitLog(started(job))
	pid := fmt.Sprint(":", w.command.Process.Pid)
	if got := q.lease().Worker; !strings.HasSuffix(got, pid) {
		t.Errorf("the lease has the worker %q, want HOST%s", got, pid)
	}
	poll.Eventually(t, "the job outlasts its first lease", func() bool {
		return q.lease().Running > 3500*time.Millisecond
	}, poll.Every(50*time.Millisecond))
	finish()
	w.awaitLog(finished(job) + "1")
	q.awaitCounts(counts{Done: 1})
}

// However a lease is lost, the worker reports it and takes the next job.
func TestPythonLostLease(t *testing.T) {
	t.Parallel()
	giveUp := func(q queue) {
		_, err := q.client.NackWith(q.t.Context(), "jobs", q.lease().ID, client.NackOptions{Dead: true})
		must(q.t, err)
	}
	t.Run("a renewal is refused", func(t *testing.T) {
		t.Parallel()
		q := startQueue(t)
		job, _ := newLongJob(t)
		q.push(job, "next")
		w := startTestWorker(t, `{"LEASE_SECONDS":600,"RENEWAL_SECONDS":0.05}`, q.node.HTTP)
		w.awaitLog(started(job))
		giveUp(q)
		w.awaitLog("lost lease")
		w.awaitLog(finished("next"))
	})
	t.Run("the ack is refused", func(t *testing.T) {
		t.Parallel()
		q := startQueue(t)
		job, finish := newLongJob(t)
		q.push(job, "next")
		w := startTestWorker(t, `{"LEASE_SECONDS":600,"RENEWAL_SECONDS":300}`, q.node.HTTP)
		w.awaitLog(started(job))
		giveUp(q)
		finish()
		w.awaitLog("lost lease")
		w.awaitLog(finished("next"))
	})
	t.Run("no node is reachable", func(t *testing.T) {
		t.Parallel()
		q := startQueue(t)
		job, _ := newLongJob(t)
		q.push(job)
		w := startTestWorker(t, `{"LEASE_SECONDS":1,"RENEWAL_SECONDS":0.05}`, q.node.HTTP)
		w.awaitLog(started(job))
		q.node.Kill()
		w.awaitLog("lost lease")
		q.node.Restart()
		hasRestarted := func() bool { return strings.Count(w.log(), "started ") > 1 }
		poll.Eventually(t, "the worker takes another job", hasRestarted)
	})
}

func TestPythonStop(t *testing.T) {
	t.Parallel()
	t.Run("the running job finishes", func(t *testing.T) {
		t.Parallel()
		q := startQueue(t)
		job, finish := newLongJob(t)
		q.push(job, "next")
		w := startTestWorker(t, "{}", q.node.HTTP)
		w.awaitLog(started(job))
		w.beginStop(syscall.SIGINT)
		finish()
		w.wantExit(0)
		q.awaitCounts(counts{Waiting: 1, Done: 1})
	})
	t.Run("a second signal kills the worker", func(t *testing.T) {
		t.Parallel()
		q := startQueue(t)
		job, _ := newLongJob(t)
		q.push(job)
		w := startTestWorker(t, "{}", q.node.HTTP)
		w.awaitLog(started(job))
		w.beginStop(syscall.SIGTERM)
		must(t, w.command.Process.Signal(syscall.SIGTERM))
		w.wantExit(-1)
		q.awaitCounts(counts{Reserved: 1})
	})
	t.Run("the job of the last poll returns uncounted", func(t *testing.T) {
		t.Parallel()
		q := startQueue(t)
		q.push("late")
		var hasPolled atomic.Bool
		release := make(chan struct{})
		proxy := q.startProxy(func(x exchange) {
			if x.operation == "reserve" {
				hasPolled.Store(true)
				select {
				case <-release:
				case <-t.Context().Done():
				}
			}
			x.forward(x)
		})
		w := startTestWorker(t, `{"TIMEOUT_SECONDS":60}`, proxy)
		poll.Eventually(t, "the worker polls", hasPolled.Load)
		w.beginStop(syscall.SIGTERM)
		close(release)
		w.wantExit(0)
		w.rejectLog("started")
		q.awaitCounts(counts{Waiting: 1})
	})
	t.Run("an outage does not prevent the stop", func(t *testing.T) {
		t.Parallel()
		q := startQueue(t)
		proxy := q.startProxy(func(x exchange) {
			if x.operation == "ack" || x.operation == "txn" {
				panic(http.ErrAbortHandler)
			}
			x.forward(x)
		})
		q.push("job")
		w := startTestWorker(t, `{"LEASE_SECONDS":1}`, proxy)
		w.awaitLog("txn failed")
		w.stop()
		w.awaitLog("the job may run again")

		q.node.Kill()
		w = startTestWorker(t, "{}", q.node.HTTP)
		w.awaitLog("reserve failed")
		w.stop()
	})
}

func TestPythonLeavesCutOffNode(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	q.push("job")
	startTestWorker(t, "{}", q.startStickyBalancer()).awaitLog(finished("job"))
}

// An exception that is not an Exception, such as that of sys.exit, fails only its job.
func TestPythonJobExits(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	q.push("exit", "cancel", "next")
	w := startTestWorker(t, `{"MAX_DELIVERIES":1}`, q.node.URL())
	w.awaitLog(finished("next"))
	w.awaitLog("SystemExit: 0")
	q.awaitCounts(counts{Done: 1, Failed: 2, Dead: 2})
}

// A job's child dies of SIGTERM, and does not turn into a second worker when it exits or fails.
func TestPythonJobForks(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	q.push("terminate children", "let children exit")
	w := startTestWorker(t, "{}", q.node.URL())
	q.awaitCounts(counts{Done: 2})
	w.rejectLog("stopping")
	w.stop()
}
