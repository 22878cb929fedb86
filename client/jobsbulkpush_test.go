package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// uniquesLink is a transport that counts transactions, and can act like an older cluster.
type uniquesLink struct {
	isOld        atomic.Bool
	losesReply   atomic.Bool // of the next transaction; the cluster is old from then on
	sent, denied atomic.Int64
	onFence      func() // if it is set, it is called in place of a fence
}

func (l *uniquesLink) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/fence") && l.onFence != nil {
		l.onFence()
		return nil, io.ErrUnexpectedEOF
	}
	if r.URL.Path != "/v1/txn" {
		return http.DefaultTransport.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	if l.isOld.Load() && bytes.Contains(body, []byte(`"uniques":`)) {
		l.denied.Add(1)
		if l.losesReply.Swap(false) {
			return nil, io.ErrUnexpectedEOF
		}
		w := httptest.NewRecorder()
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusBadRequest)
		w.WriteString(`{"code":"unknown_field","status":400,"outcome":"not_applied","step":1}`)
		return w.Result(), nil
	}
	l.sent.Add(1)
	r = r.Clone(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	response, err := http.DefaultTransport.RoundTrip(r)
	if err == nil && l.losesReply.Swap(false) {
		l.isOld.Store(true)
		response.Body.Close()
		return nil, io.ErrUnexpectedEOF
	}
	return response, err
}

func clientWithUniquesLink(t *testing.T, isOld bool) (*client.Client, *uniquesLink) {
	slow.Long(t)
	address, stop := oneNode()
	t.Cleanup(stop)
	link := new(uniquesLink)
	link.isOld.Store(isOld)
	c, err := client.New(client.Options{
		Endpoints: []string{address}, HTTP: &http.Client{Transport: link}, Timeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	// A new cluster has the previous version for a moment.
	_, err = c.SetLimit(t.Context(), "other", client.QueueLimit{}, client.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return c, link
}

func namedByValue(n int) client.EnqueueOptions {
	return client.EnqueueOptions{Unique: fmt.Sprint(n), Keep: time.Hour}
}

func TestEnqueueManyHasTheSameResultsWithoutUniques(t *testing.T) {
	t.Parallel()
	values := numbersBelow(1000)
	for n := 7; n < len(values); n += 7 {
		values[n] = n / 2 // a duplicate, from this request or an earlier one, unless it was replaced
	}
	for _, isOld := range []bool{false, true} {
		c, link := clientWithUniquesLink(t, isOld)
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
					t.Fatalf("old=%t: job %d has the result %+v, and the state %+v, %v", isOld, i, r,
						status, err)
				}
			}
		}
		// A retry on a busy machine may add a request.
		sent, denied := link.sent.Load(), link.denied.Load()
		if isOld && (sent < 16 || denied != 1) || !isOld && (sent >= 16 || denied > 0) {
			t.Errorf("old=%t: %d transactions were sent, and %d denied", isOld, sent, denied)
		}
	}
}

// These jobs fit into one request only with the field uniques.
func TestEnqueueManyChecksAllJobsFirstWithoutUniques(t *testing.T) {
	t.Parallel()
	c, _ := clientWithUniquesLink(t, true)
	setSetting(t, c, "max_value_bytes", 1024)
	values := append(slices.Repeat([]string{"small"}, 300), strings.Repeat("x", 2000))
	results, err := client.NewJobs[string](c, "jobs").EnqueueMany(t.Context(), values,
		func(string) client.EnqueueOptions { return client.EnqueueOptions{Unique: client.NewKey()[:8]} })
	e, _ := errors.AsType[*client.Error](err)
	if !errors.Is(err, client.ErrNotApplied) || e.Step != len(values) || len(results) > 0 ||
		len(popAll(t, c, "jobs")) > 0 {
		t.Errorf("%d results: %v", len(results), err)
	}
}

// The retry reaches a node that has yet to learn of the cluster's version.
func TestEnqueueManySendsNoStepsAfterAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	c, link := clientWithUniquesLink(t, false)
	link.losesReply.Store(true)
	results, err := client.NewJobs[int](c, "jobs").EnqueueMany(t.Context(), numbersBelow(200),
		namedByValue)
	e, _ := errors.AsType[*client.Error](err)
	if !errors.Is(err, client.ErrUnknown) || e.Unconfirmed != 200 || len(results) > 0 ||
		link.sent.Load() != 1 {
		t.Errorf("%d results after %d transactions: %v", len(results), link.sent.Load(), err)
	}
}

func TestEnqueueManyOutlastsALostRefusalOfUniques(t *testing.T) {
	t.Parallel()
	c, link := clientWithUniquesLink(t, true)
	link.losesReply.Store(true)
	results, err := client.NewJobs[int](c, "jobs").EnqueueMany(t.Context(), numbersBelow(200),
		namedByValue)
	isDuplicate := func(r client.Enqueued) bool { return r.Duplicate }
	if err != nil || len(results) != 200 || slices.ContainsFunc(results, isDuplicate) ||
		len(popAll(t, c, "jobs")) != 200 {
		t.Errorf("%d results: %v", len(results), err)
	}
}

func TestEnqueueManyReportsACancellationDuringItsFence(t *testing.T) {
	t.Parallel()
	c, link := clientWithUniquesLink(t, true)
	link.losesReply.Store(true)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	link.onFence = cancel
	_, err := client.NewJobs[int](c, "jobs").EnqueueMany(ctx, numbersBelow(200), namedByValue)
	if !errors.Is(err, context.Canceled) || !errors.Is(err, client.ErrUnknown) {
		t.Errorf("the error is %v", err)
	}
}

// Each byte of these names takes six in JSON, so the names alone fill a request.
func TestEnqueueManyCountsNamesInTheSizeOfARequest(t *testing.T) {
	t.Parallel()
	for _, isOld := range []bool{false, true} {
		c, _ := clientWithUniquesLink(t, isOld)
		setSetting(t, c, "max_value_bytes", 1024)
		jobs := client.NewJobs[int](c, strings.Repeat("<", 500))
		named := func(n int) client.EnqueueOptions {
			return client.EnqueueOptions{Unique: fmt.Sprint(strings.Repeat("<", 253), n)}
		}
		results, err := jobs.EnqueueMany(t.Context(), numbersBelow(300), named)
		if err != nil || len(results) != 300 {
			t.Errorf("old=%t: %d results: %v", isOld, len(results), err)
		}
	}
}
