package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// The follow-ups have no names, so nothing but the ack keeps them from being enqueued twice.
func TestFollowUpsAreEnqueuedOnce(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		r.loseReplies()
		first, next := r.queue("first"), r.queue("next")
		r.fill(first, pipeNames(1000)...)
		o := client.WorkOptions{Concurrency: 200, History: time.Hour}
		r.drain(first, o, func(v string, j *client.Job) error {
			err := errors.Join(j.SetResult(j.Deliveries), next.EnqueueOnAck(j, v, client.EnqueueOptions{}),
				next.EnqueueOnAck(j, v, client.EnqueueOptions{}))
			switch {
			case j.Deliveries > 1:
			case strings.HasSuffix(v, "1"):
				return errors.New("down")
			case strings.HasSuffix(v, "2"):
				panic("bug")
			case strings.HasSuffix(v, "3"): // the lease ends, and spoils the whole batch
				_, err = r.admin.Nack(r.Context(), j.Stack, j.Lease, client.WriteOptions{})
			}
			return err
		})
		r.expectSize("next", 2000)
		if h := r.expectHistory(first, "11", "done [] 2"); h.Runs[0].Error != "down" {
			r.Error(h)
		}
		r.expectHistory(first, "13", "done [] 1")
		var result int
		if err := first.Result(r.Context(), "13", &result); err != nil || result != 2 {
			r.Error("the result is not that of the acknowledged run:", result, err)
		}
		r.skip(2 * time.Hour)
		r.expectNoKeys()
	})
}

func TestFollowUpRefusalConcernsOneJob(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		_, err := r.c.Put(r.Context(), "key", nil, client.PutOptions{})
		r.check(err)
		first := r.queue("first")
		r.fill(first, pipeNames(100)...)
		var runs atomic.Int64
		o := client.WorkOptions{Concurrency: 20, History: time.Hour}
		r.drain(first, o, func(v string, j *client.Job) error {
			runs.Add(1)
			switch v {
			case "50":
				return r.queue("key").EnqueueOnAck(j, v, client.EnqueueOptions{})
			case "60":
				v = strings.Repeat("x", 1<<20)
			}
			return r.queue("next").EnqueueOnAck(j, v, client.EnqueueOptions{})
		})
		r.expectSize("next", 98)
		r.expectSize("first.dead", 2)
		if runs.Load() != 100 {
			r.Error(runs.Load(), "runs")
		}
		if h := r.expectHistory(first, "50", "dead [] 1"); !strings.Contains(h.Error, "wrong_type") ||
			h.Runs[0].Error != h.Error || r.reported(`it moves to "first.dead"`) != 2 {
			r.Error(h, r.reports)
		}
	})
}

func TestFollowUpsAtTheQuota(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		first, leaf, next := r.queue("first"), r.queue("leaf"), r.queue("next")
		r.fill(first, pipeNames(100)...)
		r.fill(leaf, pipeNames(100)...)
		r.reachQuota()
		var runs atomic.Int64
		var chaining sync.WaitGroup
		large := strings.Repeat("x", 8<<10)
		chaining.Go(func() {
			r.drain(first, client.WorkOptions{Concurrency: 8}, func(_ string, j *client.Job) error {
				runs.Add(1)
				return next.EnqueueOnAck(j, large, client.EnqueueOptions{})
			})
		})
		time.Sleep(5 * time.Minute) // ten leases
		if runs.Load() > 40 || r.reported("until there is space") == 0 {
			r.Error(runs.Load(), "runs", r.reports)
		}
		r.drain(leaf, client.WorkOptions{Concurrency: 8, History: time.Hour},
			func(_ string, j *client.Job) error { return j.SetResult(large) })
		if r.reported("not recorded") == 0 {
			r.Error("the quota was not reached")
		}
		r.setQuota(100 << 20)
		chaining.Wait()
		r.expectSize("next", 100)
		if runs.Load() != 100 {
			r.Error(runs.Load(), "runs")
		}
	})
}

func TestFollowUpLimits(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		ctx, first, next, none := r.Context(), r.queue("first"), r.queue("next"), client.EnqueueOptions{}
		r.fill(first, "a", "b", "c")
		r.when(r.queue("last"), "7", "a", "b", "c")
		refuses := func(what string, err error) {
			if !errors.Is(err, client.ErrNotApplied) {
				r.Error(what, "is not refused:", err)
			}
		}
		var ended atomic.Pointer[client.Job]
		r.drain(first, client.WorkOptions{Concurrency: 3}, func(v string, j *client.Job) error {
			for range client.MaxEnqueuesOnAck {
				if err := next.EnqueueOnAck(j, v, none); err != nil {
					return err
				}
			}
			refuses("one more job", next.EnqueueOnAck(j, v, none))
			refuses("a result without History", j.SetResult(1))
			err := r.queue("last").Arrive(j, "7", v)
			refuses("a second part", next.Arrive(j, "7", v))
			ended.Store(j)
			return err
		})
		r.expectSize("next", 300)
		r.expectSize("last", 1)
		refuses("a late call", next.EnqueueOnAck(ended.Load(), "", none))
		refuses("no job", next.EnqueueOnAck(nil, "", none))
		refuses("invalid options", next.EnqueueOnAck(new(client.Job), "", client.EnqueueOptions{Keep: 1}))
		refuses("no stack", r.queue("").EnqueueOnAck(new(client.Job), "", none))
		kept := client.EnqueueOptions{Unique: "x", Keep: time.Hour}
		for _, parts := range [][]string{
			{"a", "b", "a"}, {""}, {strings.Repeat("a", 484)}, pipeNames(client.MaxParts + 1),
		} {
			_, err := next.EnqueueWhen(ctx, parts, "", kept)
			refuses(fmt.Sprintf("%.20s", parts[:1]), err)
		}
		_, err := next.EnqueueWhen(ctx, []string{"a"}, "", client.EnqueueOptions{Unique: "x"})
		refuses("a wait without Keep", err)
		kept.Group = "g"
		kept.First = true
		_, err = next.EnqueueWhen(ctx, []string{"a"}, "", kept)
		refuses("First with Group", err)
		r.when(next, "x", strings.Repeat("a", 483))
		for _, count := range []int{0, 124, 125, 128, 129, 1001} { // around the limit of steps
			q := r.queue(fmt.Sprint("q", count))
			r.when(q, "x", pipeNames(count)...)
			if h, err := q.History(ctx, "x"); err != nil || len(h.Missing) != count {
				r.Error(count, len(h.Missing), err)
			}
		}
		r.expectSize("q0", 1)
	})
}

func TestFirstInEachKindOfEnqueue(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		ctx, q, urgent := r.Context(), r.queue("q"), client.EnqueueOptions{First: true}
		r.fill(q, "old")
		_, err := q.Enqueue(ctx, "one", urgent)
		r.check(err)
		_, err = q.EnqueueMany(ctx, []string{"many"},
			func(string) client.EnqueueOptions { return urgent })
		r.check(err)
		_, err = q.EnqueueWhen(ctx, []string{"a"}, "when",
			client.EnqueueOptions{First: true, Unique: "when", Keep: time.Hour})
		r.check(err)
		r.fill(r.queue("members"), "a")
		r.drain(r.queue("members"), client.WorkOptions{}, func(v string, j *client.Job) error {
			return errors.Join(q.EnqueueOnAck(j, "ack", urgent), q.Arrive(j, "when", v))
		})
		var order []string
		r.drain(q, client.WorkOptions{}, func(v string, _ *client.Job) error {
			order = append(order, v)
			return nil
		})
		if fmt.Sprint(order) != "[when ack many one old]" {
			r.Error(order)
		}
	})
}

// responder answers the first requests whose path has a prefix in place of the node.
type responder struct {
	http.RoundTripper
	prefix string
	status int
	code   string
	left   atomic.Int64
}

func (s *responder) RoundTrip(q *http.Request) (*http.Response, error) {
	if !strings.HasPrefix(q.URL.Path, s.prefix) || s.left.Add(-1) < 0 {
		return s.RoundTripper.RoundTrip(q)
	}
	if q.Body != nil {
		q.Body.Close()
	}
	response := httptest.NewRecorder()
	response.Header().Set("Content-Type", "application/problem+json")
	response.WriteHeader(s.status)
	fmt.Fprintf(response, `{"code":%q,"status":%d,"outcome":"not_applied"}`, s.code, s.status)
	return response.Result(), nil
}

func (r *pipeRig) refuseOnce(prefix string, status int, code string) {
	s := &responder{RoundTripper: r.newHTTP().Transport, prefix: prefix, status: status, code: code}
	s.left.Store(1)
	r.reconnect(client.Options{HTTP: &http.Client{Transport: s}})
}

func TestFollowUpWithRevokedTokenStopsWorker(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		r.fill(r.queue("first"), "a")
		r.refuseOnce("/v1/txn", http.StatusUnauthorized, "unauthenticated")
		err := r.queue("first").Work(r.Context(), func(_ context.Context, v string, j *client.Job) error {
			return r.queue("next").EnqueueOnAck(j, v, client.EnqueueOptions{})
		}, client.WorkOptions{Concurrency: 2, UntilEmpty: true})
		if !errors.Is(err, client.ErrUnauthenticated) {
			r.Error(err)
		}
		r.expectSize("first.dead", 0)
	})
}

func TestFollowUpsKeepBytesAndOptions(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		const stack, value = "next\xff", "\"\xfe<\""
		first, next := r.queue("first"), client.NewJobs[json.RawMessage](r.c, stack)
		r.fill(first, "a")
		r.drain(first, client.WorkOptions{}, func(_ string, j *client.Job) error {
			o := client.EnqueueOptions{Delay: time.Hour, Unique: "u", Group: "g", GroupConcurrency: 1}
			return next.EnqueueOnAck(j, json.RawMessage(value), o)
		})
		page, err := r.c.ListDelayed(r.Context(), stack, client.ListDelayedOptions{})
		r.check(err)
		if len(page.Items) != 1 || string(page.Items[0].Value) != value || page.Items[0].Unique != "u" ||
			page.Items[0].Group != "g" {
			r.Errorf("%+v %q", page.Items, r.reports)
		}
	})
}

// requestSizer records the largest request.
type requestSizer struct {
	http.RoundTripper
	mu      sync.Mutex
	largest int64
}

func (s *requestSizer) RoundTrip(q *http.Request) (*http.Response, error) {
	s.mu.Lock()
	s.largest = max(s.largest, q.ContentLength)
	s.mu.Unlock()
	return s.RoundTripper.RoundTrip(q)
}

// A transaction with too many steps would be refused, and its batch split.
func TestFollowUpsFitTheirTransactions(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		refusals := &refusalCounter{RoundTripper: r.newHTTP().Transport}
		r.reconnect(client.Options{HTTP: &http.Client{Transport: refusals}})
		first, sum := r.queue("first"), r.queue("sum")
		r.fill(first, pipeNames(400)...)
		r.when(sum, "all", pipeNames(200)...)
		o := client.WorkOptions{Concurrency: 130, History: time.Hour}
		r.drain(first, o, func(v string, j *client.Job) error {
			time.Sleep(time.Second)
			if number, _ := strconv.Atoi(v); number < 200 {
				r.check(sum.Arrive(j, "all", v))
			}
			return r.queue("next").EnqueueOnAck(j, v, client.EnqueueOptions{})
		})
		r.expectSize("sum", 1)
		r.expectSize("next", 400)
		if refusals.count.Load() > 0 {
			r.Error(refusals.count.Load(), "transactions were refused")
		}
	})
}

func TestFollowUpAfterJobHasEnded(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		var ended *client.Job
		r.fill(r.queue("first"), "a")
		r.drain(r.queue("first"), client.WorkOptions{}, func(_ string, j *client.Job) error {
			ended = j
			return nil
		})
		err := r.queue("next").EnqueueOnAck(ended, "", client.EnqueueOptions{})
		if !client.IsGiveUp(err) {
			r.Error("the follow-up is lost in silence:", err)
		}
	})
}

// A job whose lease ends while it waits for space commits nothing, and its next delivery does.
func TestFollowUpLosesLeaseAtTheQuota(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		first := r.queue("first")
		r.fill(first, "a")
		r.reachQuota()
		r.drain(first, client.WorkOptions{}, func(_ string, j *client.Job) error {
			if j.Deliveries == 1 {
				time.AfterFunc(10*time.Second, func() {
					_, err := r.admin.Nack(r.Context(), j.Stack, j.Lease, client.WriteOptions{})
					r.check(err)
					r.setQuota(100 << 20)
				})
			}
			return r.queue("next").EnqueueOnAck(j, strings.Repeat("x", 500<<10), client.EnqueueOptions{})
		})
		r.expectSize("next", 1)
		if r.reported("may run again") != 1 {
			r.Error(r.reports)
		}
	})
}

// One node without space must not cost a result.
func TestFollowUpRecordPassesOneFullNode(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		first := r.queue("first")
		r.fill(first, "a")
		full := &responder{
			RoundTripper: r.newHTTP().Transport, prefix: "/v1/txn", status: http.StatusTooManyRequests,
			code: "no_space",
		}
		full.left.Store(math.MaxInt64)
		sound := r.newHTTP().Transport
		route := roundTripFunc(func(q *http.Request) (*http.Response, error) {
			if path, isFull := strings.CutPrefix(q.URL.Path, "/full"); isFull {
				q = q.Clone(q.Context())
				q.URL.Path = path
				return full.RoundTrip(q)
			}
			return sound.RoundTrip(q)
		})
		r.reconnect(client.Options{
			Endpoints: []string{rigAddress + "/full", rigAddress}, HTTP: &http.Client{Transport: route},
		})
		o := client.WorkOptions{History: time.Hour}
		r.drain(r.queue("first"), o, func(v string, j *client.Job) error { return j.SetResult(v) })
		r.expectResult(first, "a", "a")
		if full.left.Load() == math.MaxInt64 {
			r.Error("the full node was not asked")
		}
	})
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(q *http.Request) (*http.Response, error) { return f(q) }

func TestFollowUpsShareRequestsOfBoundedSize(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		sizes := &requestSizer{RoundTripper: r.newHTTP().Transport}
		r.reconnect(client.Options{HTTP: &http.Client{Transport: sizes}})
		r.fill(r.queue("first"), pipeNames(40)...)
		o := client.WorkOptions{Concurrency: 40}
		r.drain(r.queue("first"), o, func(_ string, j *client.Job) error {
			time.Sleep(time.Second)
			return r.queue("next").EnqueueOnAck(j, strings.Repeat("x", 100<<10), client.EnqueueOptions{})
		})
		r.expectSize("next", 40)
		if sizes.largest > 300<<10 {
			r.Error("a request had", sizes.largest, "bytes")
		}
	})
}
