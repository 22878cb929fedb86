package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// RefillSlots is for the test with a real node, which is in the external test package.
func RefillSlots(item ReservedItem, label string) int {
	w := worker{WorkOptions: WorkOptions{Worker: label}, fetchLimit: new(fetchLimit)}
	w.observeReserve(1, []ReservedItem{item}, 0)
	return int(w.refillSlots.Load())
}

// workerRequest is the body of a worker's reserve or transaction.
type workerRequest struct {
	Count int
	Then  []struct {
		Do    string
		Lease int
		Count any // a number in a reserve, and false in an uncounted nack
	}
}

// readWorkerRequest returns a request's steps, such as "ack1+reserve", and how many jobs it wants.
func readWorkerRequest(r *http.Request) (steps string, count int) {
	var in workerRequest
	json.NewDecoder(r.Body).Decode(&in)
	if r.URL.Path != "/v1/txn" {
		return path.Base(r.URL.Path), in.Count
	}
	var names []string
	for _, step := range in.Then {
		switch n := step.Count.(type) {
		case float64:
			count = int(n)
			names = append(names, step.Do)
		case bool:
			names = append(names, fmt.Sprint("return", step.Lease))
		default:
			names = append(names, fmt.Sprint(step.Do, step.Lease))
		}
	}
	return strings.Join(names, "+"), count
}

// itemsResponse returns the response to a reserve or a refill.
func itemsResponse(r *http.Request, items []string) *http.Response {
	result := `{"items":[` + strings.Join(items, ",") + `]}`
	if r.URL.Path == "/v1/txn" {
		result = `{"results":[{"size":0},` + result + `]}`
	}
	return told(200, result)
}

const alreadyAcked = `{"code":"lease_lost","outcome":"not_applied","acknowledged":true}`

// refillTrial is a worker with two jobs. Job N takes N seconds.
type refillTrial struct {
	slots, valueBytes int
	maxDeliveries     int
	lease             time.Duration
	err               error         // of each job
	delay             time.Duration // of the reply to the first job's result
	drainsAfter       time.Duration
	isCancelled       bool // at that time, instead of drained
	status            int  // of the problem with which the node answers the first job's refill
	problem           string
	failsFor          time.Duration // if not 0, that refill was applied, and a later retry succeeds
}

// run returns the transactions, the starts of jobs, and the errors, each with its rounded time.
func (s refillTrial) run(t *testing.T) string {
	var mu sync.Mutex
	var began time.Time
	var events []string
	seen := map[string]bool{}
	record := func(event, key string) {
		mu.Lock()
		defer mu.Unlock()
		if !seen[event+key] {
			events = append(events, fmt.Sprintf("%s@%.0f", event, time.Since(began).Seconds()))
		}
		seen[event+key] = true
	}
	var lastLease atomic.Int32
	node := met(healthyNode, func(r *http.Request) *http.Response {
		steps, count := readWorkerRequest(r)
		if r.URL.Path == "/v1/txn" {
			record(steps, r.Header.Get("Idempotency-Key"))
		}
		if steps == "ack1+reserve" && s.status != 0 && time.Since(began) < cmp.Or(s.failsFor, time.Hour) {
			return told(s.status, s.problem)
		}
		if steps == "ack1" && s.failsFor > 0 {
			return told(409, alreadyAcked)
		}
		if strings.Contains(steps, "ack1") {
			ctxtime.Sleep(r.Context(), s.delay)
			if r.Context().Err() != nil {
				return nil
			}
		}
		if count > 0 && lastLease.Load() < 2 {
			return itemsResponse(r, []string{fmt.Sprintf(`{"stack":"a","lease":%d,"job":%[1]d,"value":%q}`,
				lastLease.Add(1), strings.Repeat("x", s.valueBytes))})
		}
		if steps == "reserve" {
			ctxtime.Sleep(r.Context(), time.Second)
		}
		return itemsResponse(r, nil)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		began = time.Now()
		draining, cancel := context.WithTimeout(t.Context(), cmp.Or(s.drainsAfter, time.Minute))
		defer cancel()
		o := WorkOptions{
			Concurrency: s.slots, Lease: s.lease, MaxDeliveries: s.maxDeliveries, Drain: draining.Done(),
		}
		o.OnError = func(error) { record("error", "") }
		ctx := t.Context()
		if s.isCancelled {
			ctx = draining
		}
		err := c.Work(ctx, []string{"a"}, func(_ context.Context, j *Job) error {
			if s.slots == 0 && j.ID == 2 {
				record("start2", "")
			}
			time.Sleep(time.Duration(j.ID) * time.Second)
			return s.err
		}, o)
		if err != nil {
			t.Error(err)
		}
	})
	return strings.Join(events, " ")
}

func TestRefill(t *testing.T) {
	const s = time.Second
	const overload = `{"code":"overload","outcome":"not_applied"}`
	const unknown = `{"code":"timeout","outcome":"unknown"}`
	for name, c := range map[string]struct {
		refillTrial
		want string
	}{
		"the next job starts with the reply": {
			refillTrial{delay: 2 * s}, "ack1+reserve@1 start2@3 ack2+reserve@5",
		},
		"the next job does not wait for the fallback": {
			refillTrial{lease: 8 * s, delay: 3 * s},
			"ack1+reserve@1 ack1@3 start2@4 ack2+reserve@6",
		},
		"a nack goes alone": {
			refillTrial{delay: 2 * s, err: errors.New("no")}, "error@1 nack1@1 start2@3 nack2@5",
		},
		"large jobs": {refillTrial{delay: 2 * s, valueBytes: 17_000}, "ack1@1 start2@3 ack2@5"},
		"no backlog": {refillTrial{slots: 3}, "ack1@1 ack2@2"},

		"a drain before the refill": {refillTrial{drainsAfter: s / 2}, "ack1@1"},
		"a limit of one delivery":   {refillTrial{maxDeliveries: 1}, "ack1@1 start2@1 ack2@3"},
		"a drain during the refill": {
			refillTrial{delay: 2 * s, drainsAfter: 2*s + s/2}, "ack1+reserve@1 return2@3",
		},
		"a drain while the outcome is unknown": {
			refillTrial{status: 504, problem: unknown, drainsAfter: 2 * s, failsFor: 3*s + 1},
			"ack1+reserve@1 ack1@3 return2@3",
		},
		"a drain during a long outage": {
			refillTrial{status: 504, problem: unknown, drainsAfter: 2 * s, failsFor: 13*s + s/2},
			"ack1+reserve@1 ack1@3 error@11 return2@14",
		},
		"a drain during a slow refill": {
			refillTrial{delay: 5 * s, drainsAfter: 2 * s}, "ack1+reserve@1 ack1@3 return2@6",
		},
		"a stop during a slow refill": {
			refillTrial{delay: 2 * s, drainsAfter: s + s/4, isCancelled: true},
			"ack1+reserve@1 ack1@2 return2@3",
		},
		"a stop while the node has no memory": {
			refillTrial{status: 503, problem: overload, drainsAfter: s + s/10, isCancelled: true},
			"ack1+reserve@1 ack1@2",
		},
		"the lease has expired": {
			refillTrial{status: 409, problem: `{"code":"lease_lost","outcome":"not_applied"}`},
			"ack1+reserve@1 error@1 start2@1 ack2+reserve@3",
		},
		"a slow refill holds no result back": {
			refillTrial{slots: 2, delay: 5 * s}, "ack1+reserve@1 ack2@2 ack1@4",
		},
		"the job has acknowledged itself": {
			refillTrial{status: 409, problem: alreadyAcked},
			"ack1+reserve@1 start2@1 ack2+reserve@3",
		},
		"the reserve is refused": {
			refillTrial{status: 409, problem: `{"code":"wrong_type","outcome":"not_applied"}`},
			"ack1+reserve@1 ack1@1 start2@1 ack2+reserve@3",
		},
		"the node has no memory for the reply": {
			refillTrial{lease: 8 * s, status: 503, problem: overload},
			"ack1+reserve@1 ack1@3 start2@3 ack2+reserve@5",
		},
		"an unknown outcome keeps its key": {
			refillTrial{status: 504, problem: unknown, failsFor: 13*s + s/2},
			"ack1+reserve@1 ack1@4 error@11 start2@14 ack2+reserve@16",
		},
	} {
		if got := c.run(t); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestRefillReservesLikeAReserve(t *testing.T) {
	o := WorkOptions{Lease: time.Minute, MaxDeliveries: 3, Worker: "anna"}
	w, _ := new(Client).newWorker([]string{"urgent", "bulk"},
		func(context.Context, *Job) error { return nil }, o)
	k := w.refillCall([]jobResult{{stack: "bulk", lease: 7}})
	const want = `{"then":[{"do":"ack","stack":"bulk","lease":7},{"do":"reserve",` +
		`"stacks":["urgent","bulk"],"count":1,"lease_ms":60000,"max_deliveries":3,` +
		`"backoff_ms":1000,"max_backoff_ms":600000}]}` + "\n"
	if string(k.body) != want || k.headers["Drystone-Worker"] != "anna" {
		t.Errorf("the refill is %s with %v", k.body, k.headers)
	}
}

func TestRefillsKeepTheFetchLimit(t *testing.T) {
	w := worker{taking: t.Context(), fetchLimit: newFetchLimit(8*time.Second, DefaultTimeout)}
	w.observeReserve(6, make([]ReservedItem, 6), 2*time.Second) // three jobs in its budget of 1 s
	refills, others := w.planRefills(make([]jobResult, 10))
	if len(refills) != 1 || len(refills[0]) != 3 || len(others) != 7 {
		t.Errorf("the refills are %v, beside %d other results", refills, len(others))
	}
}

// Each request of a batch needs a connection of its own.
func TestRefillsOfLargerJobsStayFew(t *testing.T) {
	for _, c := range []struct{ jobBytes, results, refills int }{
		{100, 40, 1}, {100, 256, 3}, {500, 256, 0}, {2000, 7, 1}, {2000, 8, 0}, {9000, 1, 1},
		{9000, 40, 0}, {17_000, 1, 0},
	} {
		w := worker{taking: t.Context(), fetchLimit: newFetchLimit(DefaultLease, DefaultTimeout)}
		w.observeReserve(1, []ReservedItem{{Value: make([]byte, c.jobBytes)}}, 0)
		refills, others := w.planRefills(make([]jobResult, c.results))
		if len(refills) != c.refills || len(slices.Concat(refills...))+len(others) != c.results {
			t.Errorf("%+v: %d refills, and %d other results", c, len(refills), len(others))
		}
	}
}

// A worker that has seen small jobs sends a refill for four slots, and gets larger jobs.
func TestRefillOnANarrowLink(t *testing.T) {
	for name, c := range map[string]struct {
		jobBytes   int
		stopsAfter time.Duration
		want       string
	}{
		"in time":  {90_000, time.Hour, "limit 5, then 5; 4 jobs after 1s"},
		"slow":     {190_000, time.Hour, "limit 1, then 2; 4 jobs after 2s"},
		"too slow": {1_000_000, time.Hour, "limit 1, then 1; 0 jobs after 10s"},
		"a drain":  {1_000_000, time.Second, "limit 1, then 1; 0 jobs after 10s"},
	} {
		node := met(healthyNode, func(r *http.Request) *http.Response {
			if r.Header.Get("Drystone-Worker") == "" { // the acknowledgements alone
				return told(409, alreadyAcked)
			}
			q := &slowQueue{sizes: slices.Repeat([]int{c.jobBytes}, 4), leasedUntil: make([]time.Time, 4)}
			return q.respond(r)
		})
		inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, client *Client) {
			began := time.Now()
			w, _ := client.newWorker([]string{"a"}, func(_ context.Context, j *Job) error {
				if lease := j.Expiry().Sub(began); lease.Round(time.Second) != DefaultLease {
					t.Errorf("%s: the lease ends %v after the refill was sent", name, lease)
				}
				return nil
			}, WorkOptions{Concurrency: 4, OnError: func(error) {}})
			w.working = t.Context()
			w.taking, w.stopTaking = context.WithTimeout(t.Context(), c.stopsAfter)
			w.fetchLimit.observe(4, 0)
			var group sync.WaitGroup
			wait := w.startRefills(t.Context(), &group, [][]jobResult{make([]jobResult, 4)})
			wait()
			limit := w.fetchLimit.get()
			group.Wait()
			w.running.Wait()
			got := fmt.Sprintf("limit %d, then %d; %d jobs after %v", limit, w.fetchLimit.get(),
				len(w.results), time.Since(began).Round(time.Second))
			if got != c.want {
				t.Errorf("%s: got %s, want %s", name, got, c.want)
			}
		})
	}
}

// These jobs fail, so their results are in no refill. The worker is stopped at 2 s, and the reply
// to its next reserve is held up from 1 s on. In an endless stall, so are the results.
func TestStopDuringTheReserveOfABacklog(t *testing.T) {
	const s, endless = time.Second, time.Hour
	for _, x := range []struct {
		stopTimeout, stallEnd time.Duration
		want                  string
	}{
		{time.Minute, 7 * s, "returned: true, after 7s"},
		{time.Minute, 25 * s, "returned: true, after 25s"},
		{time.Hour, endless, "returned: false, after 34s"},
		{0, 7 * s, "returned: false, after 4s"},
	} {
		var began time.Time
		var isReturned atomic.Bool
		var lastLease atomic.Int32
		node := met(healthyNode, func(r *http.Request) *http.Response {
			steps, count := readWorkerRequest(r)
			isReturned.CompareAndSwap(false, strings.HasPrefix(steps, "return"))
			isHeldUp := steps == "reserve" || x.stallEnd == endless && steps == "nack2"
			if isHeldUp && time.Since(began) >= time.Second {
				ctxtime.Sleep(r.Context(), x.stallEnd-time.Since(began))
			}
			if r.Context().Err() != nil {
				return nil
			}
			var items []string
			for range count {
				items = append(items, fmt.Sprintf(`{"stack":"a","lease":%d,"job":%[1]d}`, lastLease.Add(1)))
			}
			return itemsResponse(r, items)
		})
		inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
			began = time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			o := WorkOptions{Concurrency: 4, StopTimeout: x.stopTimeout, OnError: func(error) {}}
			err := c.Work(ctx, []string{"a"}, func(_ context.Context, j *Job) error {
				time.Sleep(time.Second + time.Duration(j.ID)*100*time.Millisecond)
				return errors.New("no")
			}, o)
			took := time.Since(began).Round(time.Second)
			if got := fmt.Sprintf("returned: %t, after %v", isReturned.Load(), took); got != x.want {
				t.Errorf("got %s, want %s: %v", got, x.want, err)
			}
		})
	}
}
