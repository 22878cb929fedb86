package languages

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// oneLongDelivery are settings with which no test outlasts a lease, or survives a counted delivery.
const oneLongDelivery = `{"lease_seconds":3600,"max_deliveries":1}`

// endlessPoll is Ruby code that lets a reserve with oneLongDelivery wait for longer than any test.
const endlessPoll = `
LeaseFetch.send(:remove_const, :MAX_POLL_SECONDS)
LeaseFetch::MAX_POLL_SECONDS = 600
LeaseFetch.send(:remove_const, :RESOLVE_SECONDS)
LeaseFetch::RESOLVE_SECONDS = 600`

// setProxy puts a proxy between the next Sidekiq process and the first node's HTTP port.
func (a *sidekiqApp) setProxy(handle func(exchange)) {
	a.setEndpoints(newQueue(a.t, a.cluster.Node(1)).startProxy(handle))
}

// A proxy loses the reply with the job, and then returns 404 for the retry and for the ack.
func TestSidekiqSlotLostReply(t *testing.T) {
	a := startPlainSidekiqApp(t)
	var reserves, acks atomic.Int32
	a.setProxy(func(e exchange) {
		switch {
		case e.operation == "reserve" && reserves.Add(1) == 1:
			e.forward(httptest.NewRecorder())
			http.Error(e, "bad gateway", http.StatusBadGateway)
		case e.operation == "reserve" && reserves.Load() == 2,
			e.operation == "ack" && acks.Add(1) == 1:
			http.Error(e, "no route", http.StatusNotFound)
		default:
			e.forward(e.ResponseWriter)
		}
	})
	a.enqueue("default", "job")
	a.startWorker(oneLongDelivery).awaitLog(finished("job"))
	a.awaitWaiting("default", 0)
}

// The signal arrives while a proxy holds the reply with the job.
func TestSidekiqSlotLostReplyAtSignal(t *testing.T) {
	t.Parallel()
	signals := map[string]syscall.Signal{"stop": syscall.SIGTERM, "quiet": syscall.SIGTSTP}
	for name, signal := range signals {
		t.Run(name, func(t *testing.T) {
			a := startPlainSidekiqApp(t)
			var reserves atomic.Int32
			a.setProxy(func(e exchange) {
				if e.operation != "reserve" || reserves.Add(1) > 1 {
					e.forward(e.ResponseWriter)
					return
				}
				e.forward(httptest.NewRecorder())
				<-t.Context().Done()
			})
			a.setGem(endlessPoll)
			a.enqueue("default", "job")
			w := a.startWorker(oneLongDelivery)
			poll.Eventually(t, "the job is reserved", func() bool {
				return a.stack("default").Reserved == 1
			})
			w.beginStop(signal)
			a.awaitWaiting("default", 1)
			w.rejectLog(started("job"))
		})
	}
}

func TestSidekiqSlotStopEndsWait(t *testing.T) {
	a := startPlainSidekiqApp(t)
	var reserves atomic.Int32
	a.setProxy(func(e exchange) {
		if e.operation == "reserve" {
			reserves.Add(1)
		}
		e.forward(e.ResponseWriter)
	})
	a.setGem(endlessPoll)
	w := a.startWorker(oneLongDelivery, "-c", "3", "-t", "600")
	poll.Eventually(t, "all threads wait", func() bool { return reserves.Load() >= 3 })
	w.stop()
	a.enqueue("default", "job")
	a.awaitWaiting("default", 1)
}

func TestSidekiqSlotWait(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	for _, c := range []struct {
		settings, gem string
		wantMS        int64
	}{
		{"{}", "", 10_000},
		{`{"lease_seconds":6}`, "", 2000},
		{"{}", "Sidekiq::BasicFetch.prepend(Module.new { def queues_cmd = super })", 1000},
	} {
		var waitMS atomic.Int64
		a.setProxy(func(e exchange) {
			var body struct {
				WaitMS int64 `json:"wait_ms"`
			}
			if json.Unmarshal(e.body, &body) == nil {
				waitMS.CompareAndSwap(0, body.WaitMS)
			}
			e.forward(e.ResponseWriter)
		})
		a.setGem(c.gem)
		w := a.startWorker(c.settings)
		poll.Eventually(t, "a reserve waits", func() bool { return waitMS.Load() != 0 })
		if got := waitMS.Load(); got != c.wantMS {
			t.Errorf("with %+v, a reserve waits for %d ms", c, got)
		}
		w.stop()
	}
}

// A reply that arrives after its lease has ended must not start the job.
func TestSidekiqSlotLateReply(t *testing.T) {
	slow.Nightly(t)
	a := startPlainSidekiqApp(t)
	release := make(chan struct{})
	var reserves atomic.Int32
	a.setProxy(func(e exchange) {
		if e.operation != "reserve" || e2e.IsClosed(release) {
			if e.operation == "reserve" {
				reserves.Add(1)
			}
			e.forward(e.ResponseWriter)
			return
		}
		reply := httptest.NewRecorder()
		e.forward(reply)
		select {
		case <-release:
			_, _ = reply.Body.WriteTo(e) // the worker may have given up and retried
		case <-t.Context().Done():
		}
	})
	a.enqueue("default", "job")
	w := a.startWorker(`{"lease_seconds":1,"max_deliveries":1}`)
	a.awaitWaiting("default.dead", 1)
	close(release)
	poll.Eventually(t, "the worker polls again", func() bool { return reserves.Load() >= 2 })
	w.rejectLog(started("job"))
}

func TestSidekiqSlotFullTable(t *testing.T) {
	a := startPlainSidekiqApp(t)
	a.setProxy(func(e exchange) {
		if e.key != "" {
			http.Error(e, `{"code":"table_full","outcome":"not_applied"}`, http.StatusTooManyRequests)
			return
		}
		e.forward(e.ResponseWriter)
	})
	a.enqueue("default", "first", "second")
	a.startWorker("{}").awaitLog(finished("second"))
	a.awaitWaiting("default", 0)
}

// One thread uses one row, also after Sidekiq has replaced it, and a large job does not stay there.
func TestSidekiqSlotKeepsOneSmallReply(t *testing.T) {
	a := startPlainSidekiqApp(t)
	var mu sync.Mutex
	rows := map[string]string{} // the operation of the last write in each row
	a.setProxy(func(e exchange) {
		if e.key != "" {
			mu.Lock()
			rows[strings.Split(e.key, ":")[1]] = e.operation
			mu.Unlock()
		}
		e.forward(e.ResponseWriter)
	})
	job, _ := newLongJob(t)
	a.enqueue("default", "raise")
	large, err := json.Marshal(map[string]any{
		"class": "Job", "args": []string{job, "default"}, "padding": strings.Repeat("x", 300_000),
	})
	must(t, err)
	a.runRedis("LPUSH", "queue:default", string(large))
	a.startWorker(oneLongDelivery).awaitLog(started(job))
	mu.Lock()
	defer mu.Unlock()
	for name, operation := range rows {
		if len(name) != 26 || operation != "extend" {
			t.Errorf("the row %s has the reply to %s", name, operation)
		}
	}
	if len(rows) != 1 {
		t.Errorf("the worker has used %d rows, want 1", len(rows))
	}
}

func TestSidekiqBadEndpoints(t *testing.T) {
	t.Parallel()
	a := startSidekiqApp(t, proc.Options{Nodes: 1}, true)
	untrusted := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(untrusted.Close)
	notFound := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(notFound.Close)
	badGateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	}))
	t.Cleanup(badGateway.Close)

	a.setEndpoints(untrusted.URL, notFound.URL)
	w := a.startWorker("{}")
	w.wantExit(1)
	w.awaitLog("Check DRYSTONE_CA")
	w.awaitLog("status 404")

	// An endpoint that is down must not hide the mistake.
	a.setEndpoints(notFound.URL, badGateway.URL)
	a.startWorker("{}").wantExit(1)

	a.setEndpoints(untrusted.URL, notFound.URL, badGateway.URL, a.cluster.Node(1).HTTP)
	a.enqueue("default", "job")
	w = a.startWorker("{}")
	w.awaitLog(finished("job"))
	w.rejectLog("ERROR")
}
