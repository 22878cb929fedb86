package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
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

// refillTrial is a worker with two jobs. Job N takes N seconds.
type refillTrial struct {
	slots, valueBytes int
	err               error         // of each job
	delay             time.Duration // of the reply to the first job's result
	drainsAfter       time.Duration
	status            int // of the problem with which the node answers the first job's refill
	problem           string
	failsFor          time.Duration // after which that refill succeeds; 0 means never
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
		if strings.Contains(steps, "ack1") {
			sleep(r.Context(), s.delay)
		}
		if count > 0 && lastLease.Load() < 2 {
			return itemsResponse(r, []string{fmt.Sprintf(`{"stack":"a","lease":%d,"job":%[1]d,"value":%q}`,
				lastLease.Add(1), strings.Repeat("x", s.valueBytes))})
		}
		if steps == "reserve" {
			sleep(r.Context(), time.Second)
		}
		return itemsResponse(r, nil)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		began = time.Now()
		draining, cancel := context.WithTimeout(t.Context(), cmp.Or(s.drainsAfter, time.Minute))
		defer cancel()
		o := WorkOptions{Concurrency: s.slots, Drain: draining.Done()}
		o.OnError = func(error) { record("error", "") }
		err := c.Work(t.Context(), []string{"a"}, func(_ context.Context, j *Job) error {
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
	for name, c := range map[string]struct {
		refillTrial
		want string
	}{
		"the next job starts with the reply": {
			refillTrial{delay: 2 * s}, "ack1+reserve@1 start2@3 ack2+reserve@5",
		},
		"a nack goes alone": {
			refillTrial{delay: 2 * s, err: errors.New("no")}, "error@1 nack1@1 start2@3 nack2@5",
		},
		"large jobs": {refillTrial{delay: 2 * s, valueBytes: 17_000}, "ack1@1 start2@3 ack2@5"},
		"no backlog": {refillTrial{slots: 3}, "ack1@1 ack2@2"},

		"a drain before the refill": {refillTrial{drainsAfter: s / 2}, "ack1@1"},
		"a drain during the refill": {
			refillTrial{delay: 2 * s, drainsAfter: 2 * s}, "ack1+reserve@1 return2@3",
		},
		"a slow refill holds no result back": {
			refillTrial{slots: 2, delay: 5 * s}, "ack1+reserve@1 ack2@2",
		},
		"the job has acknowledged itself": {
			refillTrial{
				status: 409, problem: `{"code":"lease_lost","outcome":"not_applied","acknowledged":true}`,
			},
			"ack1+reserve@1 start2@1 ack2+reserve@3",
		},
		"the reserve is refused": {
			refillTrial{status: 409, problem: `{"code":"wrong_type","outcome":"not_applied"}`},
			"ack1+reserve@1 ack1@1 start2@1 ack2+reserve@3",
		},
		"the node has no memory for the reply": {
			refillTrial{status: 503, problem: `{"code":"overload","outcome":"not_applied"}`},
			"ack1+reserve@1 error@11 ack1@11 start2@11 ack2+reserve@13",
		},
		"an unknown outcome keeps its key": {
			refillTrial{
				status: 504, problem: `{"code":"timeout","outcome":"unknown"}`, failsFor: 13*s + s/2,
			},
			"ack1+reserve@1 error@11 start2@14 ack2+reserve@16",
		},
	} {
		if got := c.run(t); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// Before cluster version 6 a job has no ID, and the worker moves it to the dead letters itself.
func TestWorkKeepsItsSlotAfterAMove(t *testing.T) {
	node := met(healthyNode, func(*http.Request) *http.Response {
		return told(200, `{"items":[{"stack":"jobs","lease":1}]}`)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		runs := 0
		err := c.Work(ctx, []string{"jobs"}, func(context.Context, *Job) error {
			runs++
			time.Sleep(time.Second)
			return GiveUp(nil)
		}, WorkOptions{OnError: func(error) {}})
		if err != nil || runs != 3 {
			t.Errorf("%d jobs have run: %v", runs, err)
		}
	})
}
