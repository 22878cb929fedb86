package httpclient

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestPace(t *testing.T) {
	for name, c := range map[string]struct {
		pace     *Pace
		answerAt time.Duration // of another node; 0 for none
		want     time.Duration
	}{
		"without a pace":  {nil, 0, StatusTimeout},
		"without a limit": {&Pace{}, 0, StatusTimeout},
		"all are slow":    {&Pace{Limit: time.Minute}, 0, time.Minute},
		"one is quick":    {&Pace{Limit: time.Minute}, time.Millisecond, StatusTimeout},
		"one is slow":     {&Pace{Limit: time.Minute}, 5 * time.Second, 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ctx, cancel := c.pace.withTimeout(t.Context())
			defer cancel()
			if c.answerAt > 0 {
				time.Sleep(c.answerAt)
				c.pace.observe(0, c.answerAt)
			}
			<-ctx.Done()
			if took := time.Since(began); took != c.want || !IsTimeout(context.Cause(ctx)) {
				t.Errorf("%s: the request ended after %v with %v", name, took, context.Cause(ctx))
			}
		})
	}
}

// The name is in no DNS, so a dial by the name would fail. The lookup has more than StatusTimeout.
func TestStatusLooksUpOnce(t *testing.T) {
	original := lookupHost
	t.Cleanup(func() { lookupHost = original })
	lookupHost = func(ctx context.Context, _ string) ([]string, error) {
		if deadline, _ := ctx.Deadline(); time.Until(deadline) < 5*time.Second {
			return nil, context.DeadlineExceeded
		}
		return []string{"127.0.0.1"}, nil
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"node_id":2,"leader_id":2}`)
	}))
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	c := Credentials{NoProxy: true, Pace: &Pace{Limit: time.Minute}}
	if s, err := Status(t.Context(), "http://store.invalid:"+port, c); err != nil || s.NodeID != 2 {
		t.Errorf("%+v, %v", s, err)
	}
}
