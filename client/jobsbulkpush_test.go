package client_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// txnLink is a transport that counts transactions.
type txnLink struct {
	losesReply atomic.Bool // of the next transaction
	sent       atomic.Int64
}

func (l *txnLink) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(r)
	if r.URL.Path != "/v1/txn" {
		return response, err
	}
	l.sent.Add(1)
	if err == nil && l.losesReply.Swap(false) {
		response.Body.Close()
		return nil, io.ErrUnexpectedEOF
	}
	return response, err
}

func clientWithTxnLink(t *testing.T) (*client.Client, *txnLink) {
	slow.Long(t)
	address, stop := oneNode()
	t.Cleanup(stop)
	link := new(txnLink)
	c, err := client.New(client.Options{
		Endpoints: []string{address}, HTTP: &http.Client{Transport: link}, Timeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c, link
}

func namedByValue(n int) client.EnqueueOptions {
	return client.EnqueueOptions{Unique: fmt.Sprint(n), Keep: time.Hour}
}

func TestEnqueueManyReportsEachUniqueJob(t *testing.T) {
	t.Parallel()
	values := numbersBelow(1000)
	for n := 7; n < len(values); n += 7 {
		values[n] = n / 2 // a duplicate, from this request or an earlier one, unless it was replaced
	}
	c, link := clientWithTxnLink(t)
	for stack, delay := range map[string]time.Duration{"now": 0, "later": time.Hour} {
		jobs := client.NewJobs[int](c, stack)
		results, err := jobs.EnqueueMany(t.Context(), values, func(n int) client.EnqueueOptions {
			o := namedByValue(n)
			o.Delay = delay
			return o
		})
		if err != nil || len(results) != len(values) {
			t.Fatalf("%d results: %v", len(results), err)
		}
		for i, r := range results {
			status, err := jobs.Get(t.Context(), fmt.Sprint(values[i]))
			if r.Job != status.Job || r.Duplicate != slices.Contains(values[:i], values[i]) {
				t.Fatalf("job %d has the result %+v, and the state %+v, %v", i, r, status, err)
			}
		}
	}
	// One step for each name would take 16 requests. A retry on a busy machine may add a request.
	if sent := link.sent.Load(); sent >= 16 {
		t.Errorf("%d transactions were sent", sent)
	}
}

func TestEnqueueManyChecksAllUniqueJobsFirst(t *testing.T) {
	t.Parallel()
	c, _ := clientWithTxnLink(t)
	setSetting(t, c, "max_value_bytes", 1024)
	values := append(slices.Repeat([]string{"small"}, 600), strings.Repeat("x", 2000))
	results, err := client.NewJobs[string](c, "jobs").EnqueueMany(t.Context(), values,
		func(string) client.EnqueueOptions { return client.EnqueueOptions{Unique: client.NewKey()[:8]} })
	e, _ := errors.AsType[*client.Error](err)
	if !errors.Is(err, client.ErrNotApplied) || e.Step != len(values) || len(results) > 0 ||
		len(popAll(t, c, "jobs")) > 0 {
		t.Errorf("%d results: %v", len(results), err)
	}
}

func TestEnqueueManyReportsNoDuplicateAfterALostReply(t *testing.T) {
	t.Parallel()
	c, link := clientWithTxnLink(t)
	link.losesReply.Store(true)
	results, err := client.NewJobs[int](c, "jobs").EnqueueMany(t.Context(), numbersBelow(200),
		namedByValue)
	isDuplicate := func(r client.Enqueued) bool { return r.Duplicate }
	if err != nil || len(results) != 200 || slices.ContainsFunc(results, isDuplicate) ||
		len(popAll(t, c, "jobs")) != 200 {
		t.Errorf("%d results: %v", len(results), err)
	}
}

// Each byte of these names takes six in JSON, so the names alone fill a request.
func TestEnqueueManyCountsNamesInTheSizeOfARequest(t *testing.T) {
	t.Parallel()
	c, _ := clientWithTxnLink(t)
	setSetting(t, c, "max_value_bytes", 1024)
	jobs := client.NewJobs[int](c, strings.Repeat("<", 500))
	named := func(n int) client.EnqueueOptions {
		return client.EnqueueOptions{Unique: fmt.Sprint(strings.Repeat("<", 253), n)}
	}
	results, err := jobs.EnqueueMany(t.Context(), numbersBelow(300), named)
	if err != nil || len(results) != 300 {
		t.Errorf("%d results: %v", len(results), err)
	}
}

func TestEnqueueManyJoinsInterleavedGroups(t *testing.T) {
	t.Parallel()
	c, link := clientWithTxnLink(t)
	options := func(n int) client.EnqueueOptions {
		return client.EnqueueOptions{Group: fmt.Sprint(n % 100)}
	}
	_, err := client.NewJobs[int](c, "jobs").EnqueueMany(t.Context(), numbersBelow(4000), options)
	// One step for each job would take 32 requests. A retry on a busy machine may add a request.
	if sent := link.sent.Load(); sent > 8 || err != nil {
		t.Errorf("%d transactions were sent: %v", sent, err)
	}
}

// Jobs that share a push leave their stack in the same order as jobs that are enqueued one by one.
func TestEnqueueManyKeepsTheTurnsOfGroups(t *testing.T) {
	options := func(value string) (o client.EnqueueOptions) {
		n, _ := strconv.Atoi(value)
		o.Group = []string{"a", "b", "a", "", "c", "b", "a"}[n%7]
		switch {
		case n%11 == 0:
			o.Unique = fmt.Sprint(n % 33)
		case n%13 == 0:
			o.Delay = time.Hour
		case n%17 == 0 && o.Group != "":
			o.GroupConcurrency = 1000
		}
		return o
	}
	for _, suffix := range []string{"", ".dead"} {
		check := func(r *pipeRig) {
			many, single := r.queue("many"+suffix), r.queue("single"+suffix)
			values := pipeNames(300)
			results, err := many.EnqueueMany(r.Context(), values, options)
			r.check(err)
			for i, value := range values {
				want, err := single.Enqueue(r.Context(), value, options(value))
				r.check(err)
				if got := results[i]; got.Duplicate != want.Duplicate || (got.Job == 0) != (want.Job == 0) {
					r.Errorf("job %d has the result %+v, want %+v", i, got, want)
				}
			}
			got := popAll(r.T, r.c, many.Stack())
			want := popAll(r.T, r.c, single.Stack())
			if !slices.Equal(got, want) || len(got) < 200 {
				r.Errorf("the jobs leave in the order %v, want %v", got, want)
			}
		}
		t.Run("jobs"+suffix, func(t *testing.T) { withPipeRig(t, check) })
	}
}
