package languages

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestFaults runs one table of faults against all workers. Each job must run once, no fault may
// cost a delivery, and the worker must stay alive. Each row also checks that its fault has
// occurred. TestFaultsKilledNodes is the row that needs three nodes.
func TestFaults(t *testing.T) {
	t.Parallel()
	for _, fault := range []struct {
		name string
		run  func(*trial)
	}{
		{"lost reply to extend", loseExtendReply}, // This row takes longest, so it starts first.
		{"lost reply to reserve", loseReserveReply},
		{"lost reply to reserve at a stop", loseReserveReplyAtStop},
		{"lost reply to txn or ack in a backlog", loseBacklogReply},
		{"lost reply to ack at a stop", loseAckReply},
		{"lost reply to nack", loseNackReply},
		{"full table", fillTable},
		{"quota", reachQuota},
		{"proxy 404", func(r *trial) { reloadProxy(r, http.StatusNotFound) }},
		{"proxy 502", func(r *trial) { reloadProxy(r, http.StatusBadGateway) }},
		{"bad certificate", presentBadCertificate},
		{"refused connection", refuseConnection},
	} {
		for _, kind := range workerKinds {
			t.Run(fault.name+"/"+kind.name, func(t *testing.T) {
				t.Parallel()
				fault.run(newTrial(t, kind, proc.Options{Nodes: 1}))
			})
		}
	}
}

// finishJobs waits for all jobs, stops the workers, and checks the result as wantAllDone does.
func (r *trial) finishJobs(failures int) {
	r.t.Helper()
	r.awaitIdle()
	r.stopWorkers()
	r.wantAllDone(failures)
}

// wantAllDone fails the test unless each job has run to its end once, and was acknowledged.
// failures is the number of deliveries that the handler itself has failed.
func (r *trial) wantAllDone(failures int) {
	r.t.Helper()
	for job, runs := range r.completedRuns() {
		if runs != 1 {
			r.t.Errorf("the job %q has run %d times, want once", job, runs)
		}
	}
	r.wantCounts(counts{Done: len(r.jobs), Failed: failures})
}

func (r *trial) wantCounts(want counts) {
	r.t.Helper()
	if got := r.counts(); got != want {
		r.t.Errorf("the queue has %+v, want %+v", got, want)
	}
}

// startBehindProxy starts the node behind a proxy. The node advertises the proxy's address, so
// that Go's client discovers no way around it.
func (r *trial) startBehindProxy(handle func(exchange)) {
	proxy := queue{t: r.t, node: r.cluster.Node(1)}.startProxy(handle)
	r.endpoints = []string{proxy}
	r.startNodes("--advertise-http", proxy)
}

// purpose returns the request's operation. A transaction of one step, which is how Go's worker
// sends an ack or a nack, counts as that step.
func (e exchange) purpose() string {
	var txn struct{ Then []struct{ Do string } }
	if json.Unmarshal(e.body, &txn) == nil && len(txn.Then) == 1 {
		return txn.Then[0].Do
	}
	return e.operation
}

// lostReply is a successful reply that a proxy drops.
type lostReply struct {
	isTaken  atomic.Bool
	executed chan struct{} // closed when the node has replied
	drop     chan struct{} // The proxy holds the reply until this is closed.
}

// holdReply starts the node behind a proxy that holds, and then drops, the first successful reply
// to an operation. It ignores a reserve without a job.
func (r *trial) holdReply(operation string) *lostReply {
	lost := &lostReply{executed: make(chan struct{}), drop: make(chan struct{})}
	r.startBehindProxy(func(e exchange) {
		if e.purpose() != operation {
			e.forward(e.ResponseWriter)
			return
		}
		reply := httptest.NewRecorder()
		e.forward(reply)
		isEmpty := operation == "reserve" && !bytes.Contains(reply.Body.Bytes(), []byte(`"lease"`))
		if reply.Code != http.StatusOK || isEmpty || lost.isTaken.Swap(true) {
			maps.Copy(e.Header(), reply.Header())
			e.WriteHeader(reply.Code)
			_, _ = reply.Body.WriteTo(e) // The worker may have left.
			return
		}
		close(lost.executed)
		select {
		case <-lost.drop:
		case <-r.t.Context().Done():
		}
		panic(http.ErrAbortHandler)
	})
	r.t.Cleanup(func() {
		if !lost.hasOccurred() {
			r.t.Errorf("no reply to %s was lost", operation)
		}
	})
	return lost
}

// loseReply is like holdReply, but drops the reply at once.
func (r *trial) loseReply(operation string) *lostReply {
	lost := r.holdReply(operation)
	close(lost.drop)
	return lost
}

func (l *lostReply) hasOccurred() bool { return e2e.IsClosed(l.executed) }

func loseReserveReply(r *trial) {
	r.loseReply("reserve")
	r.push("1", "2", "3")
	r.startWorker()
	r.finishJobs(0)
}

// The worker may run the job or return it, but must not leave it reserved.
func loseReserveReplyAtStop(r *trial) {
	lost := r.holdReply("reserve")
	w := r.startWorker()
	r.push("1")
	r.await("the node reserves the job", lost.hasOccurred)
	r.beginStop(w)
	close(lost.drop)
	w.wantExit(0)
	runs := r.completedRuns()["1"]
	r.wantCounts(counts{Waiting: 1 - runs, Done: runs})
}

func loseBacklogReply(r *trial) {
	r.loseReply(r.kind.backlogAck)
	r.maxDeliveries = 2 // With 1, Go's worker does not reserve in a transaction.
	r.push("1", "2", "3", "4")
	r.startWorker()
	r.finishJobs(0)
}

// The job outlasts its first lease, so a later renewal must have succeeded.
func loseExtendReply(r *trial) {
	r.loseReply("extend")
	r.lease = 15 * time.Second
	job, finish := newLongJob(r.t)
	r.push(job, "next")
	r.startWorker().awaitLog(started(job))
	time.Sleep(r.lease)
	finish()
	r.finishJobs(0)
}

// A worker that stops reserves no further job, so it sends its ack alone.
func loseAckReply(r *trial) {
	r.loseReply("ack")
	job, finish := newLongJob(r.t)
	r.push(job)
	w := r.startWorker()
	w.awaitLog(started(job))
	r.beginStop(w)
	finish()
	w.wantExit(0)
	r.wantAllDone(0)
	w.rejectLog("lease_lost") // An ack that is executed twice would get this error.
	w.rejectLog("lost lease")
}

func loseNackReply(r *trial) {
	r.loseReply("nack")
	if !r.kind.isSidekiq {
		r.maxDeliveries = 2
		r.push("fail once", "next")
		r.startWorker()
		r.finishJobs(1)
		return
	}
	// The fetcher sends a nack for a job that outlasts the stop.
	r.sidekiqStopTimeout = time.Second
	job, _ := newLongJob(r.t)
	r.push(job)
	r.startWorker().awaitLog(started(job))
	r.stopWorkers()
	r.wantCounts(counts{Waiting: 1})
}

func fillTable(r *trial) {
	exhaust(r, "max_requests_bytes", "table_full")
	w := r.startWorker()
	if r.kind.needsTableSpace {
		w.awaitLog("max_requests_bytes")
		r.changeSetting("max_requests_bytes", 1<<20)
	}
	r.finishJobs(0)
}

func reachQuota(r *trial) {
	exhaust(r, "max_data_bytes", "no_space")
	r.startWorker()
	r.finishJobs(0)
}

// exhaust pushes jobs, and then lowers a limit so far that the node refuses a push with code.
func exhaust(r *trial, setting, code string) {
	r.startNodes()
	r.maxDeliveries = 2 // With 1, Go's worker does not reserve in a transaction.
	r.push("1", "2", "3", "4")
	r.changeSetting(setting, 1)
	_, reply, _ := e2e.Post(e2e.Route(r.cluster.Node(1), "stacks", "other")+"/push", "key", "value")
	if !strings.Contains(reply, code) {
		r.t.Fatalf("a push gets %q, want %s", reply, code)
	}
}

func (r *trial) changeSetting(name string, value uint64) {
	change := client.Settings{name: value}
	_, _, err := r.client.ChangeSettings(r.t.Context(), change, client.WriteOptions{})
	must(r.t, err)
}

// reloadProxy lets a proxy that has worked answer the next two requests of each operation itself.
func reloadProxy(r *trial, status int) {
	const refusals = 2
	var isReloading atomic.Bool
	var mu sync.Mutex
	attempts := map[string]int{} // by operation, since the reload began
	count := func(operation string, more int) int {
		mu.Lock()
		defer mu.Unlock()
		attempts[operation] += more
		return attempts[operation]
	}
	r.startBehindProxy(func(e exchange) {
		if isReloading.Load() && count(e.operation, 1) <= refusals {
			http.Error(e, "<html>no route</html>", status)
			return
		}
		e.forward(e.ResponseWriter)
	})
	job, finish := newLongJob(r.t)
	r.push(job, "next")
	r.startWorker().awaitLog(started(job))
	isReloading.Store(true)
	finish()
	r.await("a reserve passes the proxy", func() bool { return count("reserve", 0) > refusals })
	r.push("last")
	r.finishJobs(0)
}

func presentBadCertificate(r *trial) {
	var connections atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		r.t.Error("the worker has accepted a certificate of an unknown CA")
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Config.ConnState = func(net.Conn, http.ConnState) { connections.Add(1) }
	server.StartTLS()
	r.t.Cleanup(server.Close)
	runBesideBadEndpoint(r, server.URL)
	if connections.Load() == 0 {
		r.t.Error("the worker has not tried the bad endpoint")
	}
}

func refuseConnection(r *trial) {
	runBesideBadEndpoint(r, "http://"+proc.Loopback(proc.FreePorts(r.t, 1)[0]))
}

// runBesideBadEndpoint runs jobs with a bad endpoint at the head of the worker's list.
func runBesideBadEndpoint(r *trial, bad string) {
	r.startNodes()
	r.endpoints = []string{bad, r.cluster.Node(1).URL()}
	r.push("1", "2", "3")
	r.startWorker()
	r.finishJobs(0)
}
