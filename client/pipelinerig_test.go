package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

const pipeDay = 24 * time.Hour

type pipeJobs = *client.Jobs[string]

// pipeRig adds queues of strings to a storeRig, and collects the workers' reports.
type pipeRig struct {
	*storeRig
	c       *client.Client
	mu      sync.Mutex
	reports []string
}

func withPipeRig(t *testing.T, test func(*pipeRig)) {
	withStoreRig(t, func(r *storeRig) { test(&pipeRig{storeRig: r, c: r.admin}) })
}

func (r *pipeRig) queue(name string) pipeJobs { return client.NewJobs[string](r.c, name) }

func (r *pipeRig) reconnect(o client.Options) {
	if o.Endpoints == nil {
		o.Endpoints = []string{rigAddress}
	}
	o.Fixed = true
	if o.HTTP == nil {
		o.HTTP = r.newHTTP()
	}
	c, err := client.New(o)
	r.check(err)
	r.Cleanup(c.Close)
	r.c = c
}

// drain works until the queue is empty.
func (r *pipeRig) drain(q pipeJobs, o client.WorkOptions, do func(string, *client.Job) error) {
	r.drainWithContext(q, o, func(_ context.Context, v string, j *client.Job) error {
		return do(v, j)
	})
}

func succeed(string, *client.Job) error { return nil }

func (r *pipeRig) drainWithContext(
	q pipeJobs, o client.WorkOptions, do func(context.Context, string, *client.Job) error,
) {
	o.UntilEmpty = true
	o.OnError = func(err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.reports = append(r.reports, err.Error())
	}
	if err := q.Work(r.Context(), do, o); err != nil {
		r.Error(err)
	}
}

func (r *pipeRig) reported(text string) (count int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, report := range r.reports {
		if strings.Contains(report, text) {
			count++
		}
	}
	return count
}

func (r *pipeRig) fill(q pipeJobs, values ...string) {
	_, err := q.EnqueueMany(r.Context(), values, func(v string) client.EnqueueOptions {
		return client.EnqueueOptions{Unique: v}
	})
	r.check(err)
}

func (r *pipeRig) expectSize(stack string, want int) {
	r.Helper()
	got, err := r.admin.Size(r.Context(), stack, client.ReadOptions{})
	if err != nil && !errors.Is(err, client.ErrNoSuchStack) || int(got) != want {
		r.Fatalf("%s has %d jobs, want %d: %v; reports: %.5q", stack, got, want, err, r.reports)
	}
}

func (r *pipeRig) expectHistory(q pipeJobs, name, want string) client.History {
	r.Helper()
	h, err := q.History(r.Context(), name)
	r.check(err)
	if got := fmt.Sprint(h.State, " ", h.Missing, " ", len(h.Runs)); got != want {
		r.Fatalf("the history of %s %s is %q, want %q", q.Stack(), name, got, want)
	}
	return h
}

func (r *pipeRig) expectResult(q pipeJobs, name, want string) {
	r.Helper()
	var got string
	if err := q.Result(r.Context(), name, &got); err != nil || got != want {
		r.Errorf("the result of %.20s is %.20q, want %.20q: %v", name, got, want, err)
	}
}

// reachQuota fills the store with the key "ballast", and sets the quota below its size.
func (r *pipeRig) reachQuota() {
	_, err := r.c.Put(r.Context(), "ballast", make([]byte, 1<<20), client.PutOptions{})
	r.check(err)
	r.setQuota(1 << 20)
}

func (r *pipeRig) setQuota(bytes uint64) {
	quota := client.Settings{"max_data_bytes": bytes}
	_, _, err := r.c.ChangeSettings(r.Context(), quota, client.WriteOptions{})
	r.check(err)
}

func (r *pipeRig) expectNoKeys() {
	r.Helper()
	list, err := r.admin.ListKeys(r.Context(), client.ListOptions{})
	if err != nil || len(list.Keys) > 0 {
		r.Fatal("keys are left:", list.Keys, err)
	}
}

func (r *pipeRig) when(q pipeJobs, name string, parts ...string) client.Enqueued {
	e, err := q.EnqueueWhen(r.Context(), parts, name,
		client.EnqueueOptions{Unique: name, Keep: 7 * pipeDay})
	r.check(err)
	return e
}

func pipeNames(count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprint(i))
	}
	return all
}

// replyLoser loses the reply to every third transaction, after the node has executed it.
type replyLoser struct {
	http.RoundTripper
	sent atomic.Int64
}

func (l *replyLoser) RoundTrip(q *http.Request) (*http.Response, error) {
	response, err := l.RoundTripper.RoundTrip(q)
	if err == nil && q.URL.Path == "/v1/txn" && l.sent.Add(1)%3 == 0 {
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
		return nil, io.ErrUnexpectedEOF
	}
	return response, err
}

func (r *pipeRig) loseReplies() {
	r.reconnect(client.Options{
		HTTP: &http.Client{Transport: &replyLoser{RoundTripper: r.newHTTP().Transport}},
	})
}
