package drystone_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// A write that has waited to its end is not sent again for the last moment. That would go to the
// log, and on a busy machine its outcome would be unknown.
func TestNoAttemptAfterTheLastWait(t *testing.T) {
	t.Parallel()
	s := newJobs()
	n := newCluster(t, 1, s.start).node(0)
	if _, err := s.done.Call(t.Context(), n, 1); !errors.Is(err, drystone.ErrRefused) {
		t.Fatal(err)
	}
	var attempts atomic.Int64
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/take" {
			attempts.Add(1)
		}
		n.ServeHTTP(w, r)
	}))
	defer front.Close()
	c, err := client.New(client.Options{Endpoints: []string{front.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = s.take.Call(within(t, 3*time.Second), c, time.Minute)
	// The first attempt has a part of the time. If an answer was late, there may be more.
	if err == nil || errors.Is(err, drystone.ErrNotReady) && attempts.Load() > 2 {
		t.Errorf("after %d attempts: %v", attempts.Load(), err)
	}
}
